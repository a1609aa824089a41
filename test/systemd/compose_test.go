package systemd_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/internal/engine"
)

// postgresImage makes the host's PostgreSQL behave like the usual image.
const postgresImage = `bin=$(ls -d /usr/lib/postgresql/*/bin | tail -1)
for program in initdb postgres psql; do ln -s $bin/$program bin/; set -- "$@" $bin/$program; done
cp --parents -L "$@" $(ldd "$@" | grep -o '/[^ ]*\.so[^ ]*' | sort -u) ${bin%bin}lib/plpgsql.so ${bin%bin}lib/dict_snowball.so .
cp --parents -rL /usr/share/postgresql/*/postgres.bki /usr/share/postgresql/*/*.sql /usr/share/postgresql/*/*.sample /usr/share/postgresql/*/*.txt \
  /usr/share/postgresql/*/extension/plpgsql* /usr/share/postgresql/*/timezonesets /usr/share/zoneinfo/UTC .
echo postgres:x:999:999::/tmp:/bin/sh >etc/passwd
mkdir -p var/run/postgresql var/lib/postgresql/data
chown 999:999 var/run/postgresql var/lib/postgresql/data
cat >start <<'END'
if [ ! -e "$PGDATA/PG_VERSION" ]; then
  echo "$POSTGRES_PASSWORD" >/tmp/password
  initdb --auth=scram-sha-256 --pwfile=/tmp/password || exit
  echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
fi
exec postgres -c 'listen_addresses=*'
END`

const composeLimit = 5 * time.Minute // for each step; it measures nothing

// TestCompose runs the five commands of `honeyant help docker` on bare machines, and pulls the plug
// of the one with the database. The packages come from apt's cache and the image from a registry
// of the test. The containers use the machines' own network, since not every kernel has IPVS.
func TestCompose(t *testing.T) {
	root := engine.Root(t, "compose")
	needContainers(t)
	group := engine.Group(t)
	f := newFleet(t, 3)
	registry := strings.TrimPrefix(f.person.Colony.Serve(engine.Registry(t, engine.Image(t, root, postgresImage), map[string]any{
		"User": "999:999", "Cmd": []string{"sh", "/start"}, "Env": []string{"PATH=/bin", "TZ=UTC", "PGDATA=/var/lib/postgresql/data"},
	})), "http://")
	packages := dockerPackages(t)
	for i := range 3 {
		f.addBareForDocker(packages, registry, fmt.Sprint("/", group, "-", i))
	}
	hosts := strings.Join(f.hosts, ",")
	blocks := recipe(t, "docker", 3, "10.0.0.", subnet+".", "honeyant up", "honeyant up --capacity 1GiB", // their disks are memory
		"image: ", "image: "+registry+"/", "PGHOST: db", "PGCONNECT_TIMEOUT: 2, PGHOST: '"+hosts+"'")
	file, commands := blocks[1], blocks[2]
	if count := strings.Count(commands, "\n") - strings.Count(commands, "\\\n"); count != 5 {
		t.Fatalf("the page has %d commands", count)
	}
	check(t, os.WriteFile(filepath.Join(filepath.Dir(f.config), "compose.yaml"), []byte(file+"networks:\n  default: {name: host, external: true}\n"), 0o644))
	f.shell(commands)

	t.Cleanup(func() {
		for _, c := range f.machines {
			if t.Failed() {
				out, _ := c.try("sh", "-c", "timeout 10 docker stack ps --no-trunc app; docker ps -aq | xargs -n1 docker logs --tail 10; journalctl -n 20 -u docker -u honeyant")
				t.Log(out)
			}
		}
	})
	until := func(what string, ready func() bool) time.Duration {
		return f.machines[0].until(composeLimit, what, ready)
	}
	count := func(table string) int {
		out, _ := f.sql(hosts, "select count(*) from "+table)
		n, _ := strconv.Atoi(out) // 0 while nobody answers
		return n
	}
	until("the application's first row", func() bool { return count("visits") > 0 })
	if out, err := f.sql(hosts, "create table acknowledged (n int primary key)"); err != nil {
		t.Fatal(out)
	}
	w := f.writeRows(hosts)
	until("100 rows", func() bool { return w.count.Load() >= 100 })

	first := slices.IndexFunc(f.hosts, func(host string) bool { _, err := f.sql(host, "select 1"); return err == nil })
	if first < 0 {
		t.Fatal("no machine runs the database")
	}
	dead := f.machines[first]
	f.places[first].Cut(true)
	check(t, syscall.Kill(dead.init, syscall.SIGKILL))
	dead.halt()
	before := w.count.Load()
	took := until("rows on another machine", func() bool { return w.count.Load() >= before+2 })
	t.Logf("box%d lost power after %d rows; the database took new ones %.0f s later", first+1, before, took.Seconds())
	visits := count("visits")
	until("the application to go on", func() bool { return count("visits") > visits && w.count.Load() >= before+100 })

	// The machine comes back, and disturbs nothing.
	f.places[first].Cut(false)
	dead.start()
	if after := dead.property("docker", "After"); !strings.Contains(after, "honeyant.service") {
		t.Errorf("the engine starts after %s", after)
	}
	until("the volume on the first machine", func() bool { _, err := dead.try("docker", "volume", "inspect", "app_db"); return err == nil })
	acknowledged := w.stop()
	out, err := f.sql(hosts, "select n from acknowledged")
	check(t, err)
	stored := strings.Fields(out)
	if lost := slices.DeleteFunc(slices.Clone(acknowledged), func(n string) bool { return slices.Contains(stored, n) }); len(lost) > 0 {
		t.Errorf("of %d acknowledged rows, these are lost: %v", len(acknowledged), lost)
	}
	t.Logf("%d rows are acknowledged, and %d stored", len(acknowledged), len(stored))
}

// dockerPackages downloads what apt-get would install for docker.io.
func dockerPackages(t *testing.T) (dir string) {
	dir = t.TempDir()
	check(t, os.Mkdir(filepath.Join(dir, "partial"), 0o755))
	run(t, "apt-get", "install", "-qq", "--download-only", "--no-install-recommends", "-o", "Dir::Cache::archives="+dir,
		"-o", "Debug::NoLocking=true", "-o", "APT::Sandbox::User=root", "docker.io")
	return dir
}

// addBareForDocker boots a machine without Docker. Its settings keep a later engine in the test's
// own control groups.
func (f *fleet) addBareForDocker(packages, registry, group string) {
	c := f.addSystem("/", "--boot", "--capability=CAP_NET_ADMIN", "--system-call-filter=@keyring bpf", "--bind-ro="+packages+":/packages")
	c.write("/etc/apt/apt.conf.d/99test", `APT::Install-Recommends "false"; APT::Get::Download "false";`+"\n")
	c.write("/etc/systemd/system/docker.service.d/test.conf", `[Service]
Environment=container=test
ExecStartPre=sh -c 'findmnt -nt cgroup,cgroup2 -o target -l | xargs -n1 mount -o remount,bind,rw'
ExecStart=
ExecStart=/usr/sbin/dockerd -H fd:// --containerd=/run/containerd/containerd.sock --insecure-registry=`+registry+" "+strings.Join(engine.Flags(group), " ")+"\n")
	c.do("sh", "-ec", `cp /packages/*.deb /var/cache/apt/archives/
		rm -f /usr/sbin/policy-rc.d /usr/local/bin/docker /etc/apt/apt.conf.d/*needrestart
		systemctl start ssh`)
}

// sql asks the first of the hosts that has the database, from the person's machine.
func (f *fleet) sql(hosts, query string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	programs, _ := filepath.Glob("/usr/lib/postgresql/*/bin/psql") // the image has needed it too
	out, err := f.person.Command(ctx, slices.Max(programs), "-XAtqc", query,
		"user=postgres password=change-me connect_timeout=2 tcp_user_timeout=3000 keepalives_idle=1 host="+hosts).Output()
	if failed, ok := err.(*exec.ExitError); ok {
		out = failed.Stderr
	}
	return strings.TrimSpace(string(out)), err
}

// rowWriter commits rows one by one, and keeps those that the database has acknowledged.
type rowWriter struct {
	count atomic.Int64
	stop  func() (acknowledged []string)
}

func (f *fleet) writeRows(hosts string) *rowWriter {
	var rows []string
	var writing sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	w := &rowWriter{stop: func() []string { cancel(); writing.Wait(); return rows }}
	f.t.Cleanup(func() { w.stop() })
	writing.Go(func() {
		for n := 1; ctx.Err() == nil; n++ {
			if _, err := f.sql(hosts, fmt.Sprintf("insert into acknowledged values (%d)", n)); err == nil {
				rows = append(rows, strconv.Itoa(n))
				w.count.Add(1)
			}
		}
	})
	return w
}
