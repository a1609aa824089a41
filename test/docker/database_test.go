package docker_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// everyCommand asks for the whole tour of the database, which takes minutes:
// make suite NAME=compose.
var everyCommand = os.Getenv("HONEYANT_DOCKER_TOUR") != ""

// sqlite adds the host's SQLite to an image. /commit keeps one connection open, commits row after
// row, and writes their numbers and all errors to /out/log.
const sqlite = `
cp --parents -L /usr/bin/sqlite3 $(ldd /usr/bin/sqlite3 | grep -o '/[^ ]*\.so[^ ]*') .
cat >commit <<'END'
trap exit TERM INT
trap : HUP
{
  printf '.timeout 60000\n.output /dev/null\npragma journal_mode=wal;\n.output\n'
  echo 'pragma synchronous=full; create table if not exists t (b);'
  while echo 'insert into t values (randomblob(500)); select max(rowid) from t;'; do sleep 0.1; done
} | /usr/bin/sqlite3 /d/db >>/out/log 2>&1 &
while ! wait $! && kill -0 $!; do :; done
echo the database has ended >>/out/log
END`

// step is a command line for the shell. It succeeds, unless refusal is set.
type step struct {
	on      *machine
	line    string
	refusal string
	quick   bool // part of every run
}

// tour is a database whose machine must keep its volume, and which must never get an error.
type tour struct {
	*site
	volume, dir string
}

// rows fails the test if the database has said anything but row numbers.
func (t tour) rows(when string) []string {
	t.Helper()
	log, _ := os.ReadFile(filepath.Join(t.dir, "log"))
	if said := regexp.MustCompile(`.*[^\d\n].*`).Find(log); said != nil {
		t.Fatalf("%s, the database says: %s", when, said)
	}
	return strings.Fields(string(log[:strings.LastIndexByte(string(log), '\n')+1]))
}

func (t tour) walk(steps []step) {
	t.Helper()
	for _, s := range steps {
		if !s.quick && !everyCommand {
			continue
		}
		when := fmt.Sprintf("after `%s` on %s", s.line, s.on.Name)
		out, err := s.on.try("sh", "-ec", "cd "+t.dir+"; "+s.line)
		if (err != nil) != (s.refusal != "") || !strings.Contains(out, s.refusal) {
			t.Fatalf("%s: %v: %s; want the refusal %q", when, err, out, s.refusal)
		}
		before := len(t.rows(when))
		t.colony.Until(limit, "more rows "+when, func() bool { return len(t.rows(when)) >= before+2 })
		t.want("the owner "+when, t.owner(t.volume), t.one.Name)
	}
}

// end finds every acknowledged row on another machine, once the database has stopped.
func (t tour) end() {
	rows := t.rows("at the end")
	t.want("the owner at the end", t.owner(t.volume), "")
	query := fmt.Sprintf(`/usr/bin/sqlite3 /d/db "pragma integrity_check; select count(*) from t where rowid <= %s"`, rows[len(rows)-1])
	t.want("the rows on another machine", t.two.docker("run --rm -v "+t.volume+":/d", query), "ok\n"+rows[len(rows)-1])
	for i := 1; i < len(rows); i++ {
		if len(rows[i]) <= len(rows[i-1]) && rows[i] <= rows[i-1] {
			t.Fatalf("row %s follows row %s", rows[i], rows[i-1])
		}
	}
}

func (s *site) database() {
	t, here, there := tour{s, "db", s.TempDir()}, s.one, s.two
	const run, inUse = "docker run --network host ", "in use on n1"
	here.docker("volume create -d honeyant db")
	t.walk([]step{
		{on: here, quick: true, line: run + "-d --name db -v db:/d -v $PWD:/out box sh /commit"},
		{on: here, quick: true, line: "docker cp db:/commit outside"},
		{on: here, quick: true, line: "docker cp outside db:/d/inside"},
		{on: here, line: "docker cp db:/d/inside back; cmp outside back; docker cp outside db:/tmp/; docker cp db:/d - >/dev/null"},
		{on: here, line: "for i in 1 2 3 4; do docker cp db:/commit c$i & done; wait"},
		{on: here, line: "docker cp db:/nothing .", refusal: "/nothing"},
		{on: here, line: `docker exec db /usr/bin/sqlite3 -cmd '.timeout 60000' /d/db 'vacuum into "/d/dump"'`},
		{on: here, line: "docker commit db copy; docker commit --pause=false db copy; docker rmi copy"},
		{on: here, line: "docker export db >/dev/null"},
		{on: here, line: "docker diff db; docker logs db; docker top db; docker port db; docker stats --no-stream db"},
		{on: here, line: "docker inspect --size db; docker ps --size --filter volume=db; docker events --since 1m --until 0s"},
		{on: here, line: "timeout --foreground 1 docker attach --no-stdin --sig-proxy=false db || [ $? = 124 ]"},
		{on: here, line: "docker pause db; docker cp db:/d/inside paused; docker unpause db"},
		{on: here, line: "docker rename db other; docker update --restart unless-stopped --cpu-shares 512 other; docker rename other db"},
		{on: here, line: "docker kill -s HUP db; docker start db"},
		{on: here, quick: true, line: "docker restart db"},
		{on: here, line: "docker stop db; docker wait db; docker cp db:/d/inside stopped; docker cp outside db:/d/; docker start db"},
		{on: here, line: "docker kill db; docker wait db; docker start db"},
		{on: here, line: run + "--rm --volumes-from db box cat /d/inside"},
		{on: here, line: run + "--rm --volumes-from db:ro box cat /d/inside"},
		{on: here, line: run + "--rm -v db:/a --mount src=db,dst=/b,readonly box cmp /a/inside /b/inside"},
		{on: here, line: run + "--rm -v db:/d box /nothing", refusal: "/nothing"},
		{on: here, line: "docker create --name made -v db:/d box true; docker cp made:/d/inside made; docker rm -v made"},
		{on: here, line: "docker rm db", refusal: "running container"},
		{on: here, line: "docker volume rm -f db", refusal: "in use"},
		{on: there, quick: true, line: "docker volume rm db", refusal: inUse},
		{on: there, line: "docker volume rm $(docker volume ls -qf dangling=true -f name=^db$)", refusal: inUse},
		{on: there, line: "docker volume rm -f db || true"}, // the engine may hide the refusal
		{on: there, line: run + "--rm -v db:/d box rm /d/db", refusal: inUse},
		{on: there, line: run + "--rm -v " + there.volume("db") + ":/d:ro box cat /d/inside"},
	})
	for _, m := range []*machine{here, there} {
		t.walk([]step{
			{on: m, line: "docker volume ls; docker volume inspect db; docker volume create -d honeyant db; docker system df -v"},
			{on: m, line: "docker container prune -f; docker volume prune -f; docker system prune -f --volumes"},
		})
	}
	here.docker("rm -fv db")
	t.end()
}

// composeTour starts the database, and takes it through the commands that every Compose has.
func (s *site) composeTour(project, program string) (t tour, c string) {
	t, c = tour{s, project + "_db", s.TempDir()}, program+" -p "+project+" "
	s.colony.Must(os.WriteFile(filepath.Join(t.dir, "docker-compose.yaml"), []byte(`version: "3.8"
volumes:
  db: {driver: honeyant}
services:
  db:
    image: box
    command: [sh, /commit]
    network_mode: host
    volumes: ["db:/d", ".:/out"]
  tool: {image: box, profiles: [tools], network_mode: host, volumes: ["db:/d"]}
  backup: {image: box, profiles: [tools], network_mode: host, volumes: ["db:/d:ro"]}
`), 0o644))
	t.compose(c, "up -d", "ps", "top", "logs", "images", "exec -T db ls /d/db", "run --rm -T tool ls /d/db",
		"pause; unpause", "rm -fv", "restart", "stop; start", "kill; up -d", "up -d --force-recreate --renew-anon-volumes", "down; up -d")
	t.walk([]step{{on: s.two, line: c + "run --rm -T backup ls /d/db"}})
	return t, c
}

// compose walks through lines of commands on the database's machine. c comes before each command.
func (t tour) compose(c string, lines ...string) {
	t.Helper()
	for _, commands := range lines {
		t.walk([]step{{on: t.one, line: c + strings.ReplaceAll(commands, "; ", "; "+c)}})
	}
}

// endCompose tries to remove the volume on another machine, before and after the database stops.
func (t tour) endCompose(c string) {
	t.walk([]step{{on: t.two, line: c + "up -d", refusal: "in use on n1"}, {on: t.two, line: c + "down -v", refusal: "in use on n1"}})
	t.one.do("sh", "-ec", "cd "+t.dir+"; "+c+"down")
	t.end()
	t.two.do("sh", "-ec", "cd "+t.dir+"; "+c+"down -v")
	t.one.refuses("No such volume", "volume inspect "+t.volume)
}

func (s *site) databaseInCompose() {
	t, c := s.composeTour("tour", "docker-compose")
	t.walk([]step{{on: s.one, line: "docker cp tour_db_1:/commit copied"}}) // as `compose cp` does
	t.endCompose(c)
}

// databaseInComposePlugin uses `docker compose`, which replaces Debian's docker-compose.
func (s *site) databaseInComposePlugin() {
	for _, m := range []*machine{s.one, s.two} {
		m.addComposePlugin()
	}
	t, c := s.composeTour("plugin", "docker compose -f docker-compose.yaml") // with -p alone, down ignores the file
	t.compose(c, "cp db:/commit copied; cp copied db:/d/inside; cp db:/d/inside back", "export -o files.tar db", "commit db copy",
		"create; scale db=1; up -d --wait", "ls; volumes; stats --no-stream", "--dry-run down -v", "stop; create --force-recreate; start")
	t.endCompose(c)
}

// A container whose only process has changed its root shows one of its two volumes. Once its
// engine is dead, the kernel's mounts are the only sign of the other.
func (s *site) confined() {
	m := s.three
	for _, name := range []string{"jail", "beside", "other"} {
		m.docker("volume create -d honeyant " + name)
	}
	m.docker("run -d --name confined -v jail:/jail -v beside:/d", "cp -a /bin /jail; until [ -e /d/go ]; do sleep 0.2; done; exec chroot /jail sleep 9999")
	m.docker("run -d --name witness -v other:/d", "exec sleep 9999")
	s.colony.Until(limit, "the daemon to see the containers", func() bool { return m.hasSeen("beside") && m.hasSeen("other") })
	m.do("touch", m.volume("beside/go"))
	s.colony.Until(limit, "the change of root", func() bool { return !strings.Contains(m.docker("top confined"), "chroot") })
	pid := m.docker("inspect -f {{.State.Pid}} confined")
	m.killEngineAnd("witness")
	s.colony.Until(limit, "the release of the witness's volume", func() bool { return s.owner("other") == "" })
	s.want("the owner of the hidden volume", s.owner("beside"), m.Name)
	m.do("sh", "-c", "kill -9 "+pid)
	s.colony.Until(limit, "its release", func() bool { return s.owner("beside") == "" })
}
