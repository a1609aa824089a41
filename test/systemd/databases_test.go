package systemd_test

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/lifetime"
)

// database is a recipe of doc/reference/run-one.md. The requests replace the example at
// the end of the page's line for its client.
type database struct {
	heading, name, port string
	example             string
	create, add, list   string
	wait                string // gets no answer for long

	each, once, start, client string // from the page
	password                  string
	writer                    *lifetime.Ledger
}

const databaseLimit = 5 * time.Minute // for each step; it measures nothing

var shellBlock = regexp.MustCompile("(?ms)^```sh\n(.*?)^```")

// databasePage returns the commands under a heading, with the addresses of a fleet.
func databasePage(t *testing.T, heading string, count int) []string {
	t.Helper()
	return commandsOf(t, "reference/run-one.md", heading, count)
}

func commandsOf(t *testing.T, page, heading string, count int) (blocks []string) {
	t.Helper()
	text, err := os.ReadFile("../../doc/" + page)
	check(t, err)
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, block := range shellBlock.FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, strings.ReplaceAll(block[1], "10.0.0.", subnet+"."))
	}
	if len(blocks) != count {
		t.Fatalf("%q has %d blocks, and the test runs %d", heading, len(blocks), count)
	}
	return blocks
}

// site is what the page speaks of.
type site struct {
	*fleet
	servers   []*container // may run the databases
	app       *container
	databases []*database

	begin, proxy, administer string // from the page
}

func readDatabasePage(t *testing.T) *site {
	t.Helper()
	const create, add, list = "'create table t (n int primary key)'", "'insert into t values (%s)'", "'select n from t'"
	application := databasePage(t, "The application's machine", 2)
	s := &site{begin: databasePage(t, "Databases by hand", 1)[0], proxy: application[0], administer: databasePage(t, "Running it", 1)[0], databases: []*database{
		{heading: "PostgreSQL", name: "postgres", port: "5432", example: "'select 1'", create: create, add: add, list: list, wait: "'select pg_sleep(3600)'"},
		{heading: "MariaDB", name: "mariadb", port: "3306", example: "'select 1'", create: create, add: add, list: list, wait: "'select sleep(3600)'"},
		{heading: "Redis", name: "redis", port: "6379", example: "ping", add: "rpush t %s", list: "lrange t 0 -1", wait: "blpop nothing 0"},
		{heading: "SQLite", name: "sqlite", port: "8080", example: "-d hello", add: "-d %s"},
	}}
	clients := strings.Split(strings.TrimSpace(application[1]), "\n")
	if len(clients) != len(s.databases) {
		t.Fatalf("the page has these clients: %q", clients)
	}
	for i, d := range s.databases {
		blocks := databasePage(t, d.heading, 3)
		d.each, d.once, d.start = blocks[0], blocks[1], blocks[2]
		var found bool
		if d.client, found = strings.CutSuffix(clients[i], d.example); !found {
			t.Fatalf("%q does not end with %s", clients[i], d.example)
		}
	}
	return s
}

// It needs no container, so the page cannot leave its test behind unnoticed.
func TestTheDatabasePageFitsItsTest(t *testing.T) { readDatabasePage(t) }

// TestDatabases follows the page on box1 and box2. box3 only votes and stores, and box4 is the
// application's machine, outside the colony. Both servers lose power, one after the other. In
// the end, the recipes of `service add` take the directories over.
func TestDatabases(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "databases" {
		t.Skip("installs database servers in containers: run make suite NAME=databases")
	}
	s := readDatabasePage(t)
	s.boot(t)
	s.follow()
	s.isClosed()
	for _, d := range s.databases {
		if d.create != "" {
			s.answer(d, d.create)
		}
		// Four clients without a pause would starve the servers.
		d.writer = &lifetime.Ledger{Pace: 250 * time.Millisecond, Commit: func(row int) error {
			_, err := s.ask(d, d.password, fmt.Sprintf(d.add, strconv.Itoa(row)))
			return err
		}}
		d.writer.Resume()
		defer d.writer.Pause()
	}
	s.rows(20)
	s.onServers(func(int) string {
		return "apt-get install -y --reinstall postgresql-common postgresql-15 mariadb-server redis-server" // runs the scripts of an upgrade
	})
	s.noLocalServer()
	for i := range s.servers {
		s.pullPlug(i)
	}
	s.noLocalServer()
	s.moveTo(1)
	s.rows(5)
	for _, d := range s.databases {
		d.writer.Pause()
		lifetime.Compare(t, d.name, d.writer.Rows(), s.answer(d, d.list))
	}
	for _, c := range s.servers {
		for _, d := range s.databases {
			c.do("systemctl", "stop", "db-"+d.name)
			if result := c.property("db-"+d.name, "Result"); result != "success" {
				t.Errorf("db-%s stops with %s", d.name, result)
			}
		}
	}
	s.adopt()
}

// boot makes the colony. box1 has no PostgreSQL. box2 already runs Debian's, and has another ID
// for the user redis.
func (s *site) boot(t *testing.T) {
	packages := repository(t, "postgresql-15", "postgresql-common", "mariadb-server", "redis-server", "haproxy", "python3", "sqlite3", "curl")
	s.fleet = newFleet(t, 4)
	for i := range 4 {
		s.addForServices()
		s.machines[i].useRepository(packages)
		s.machines[i].do("sh", "-c", fmt.Sprintf("seq 4 | sed 's/.*/%s.& box&/' >>/etc/hosts", subnet)) // or some wait for a name server
	}
	s.servers, s.app = s.machines[:2], s.machines[3]
	t.Cleanup(func() {
		for _, c := range s.machines {
			if t.Failed() {
				out, _ := c.try("sh", "-c", "for u in haproxy db-postgres db-mariadb db-redis db-sqlite; do journalctl -qn 15 -u $u; done")
				t.Log(out)
			}
		}
	})
	s.onServers(func(i int) string {
		return []string{
			"apt-get purge -y postgresql-common",
			"userdel redis || true; useradd --system --uid 600 --user-group redis; systemctl start postgresql@15-main",
		}[i]
	})
	if len(s.servers[1].localServers()) == 0 {
		t.Fatal("Debian's PostgreSQL does not run on box2")
	}
	s.shell("honeyant up --capacity 1GiB " + strings.Join(s.hosts[:3], " "))
}

// onServers runs a script on both at once.
func (s *site) onServers(script func(i int) string) {
	s.t.Helper()
	var all sync.WaitGroup
	for i, c := range s.servers {
		all.Go(func() {
			if out, err := c.typed(script(i)); err != nil {
				s.t.Errorf("box%d: %s: %v: %s", i+1, script(i), err, out)
			}
		})
	}
	if all.Wait(); s.t.Failed() {
		s.t.FailNow()
	}
}

// follow runs the page from its top to its end.
func (s *site) follow() {
	for _, d := range s.databases {
		s.onServers(func(i int) string { return strings.Replace(s.begin, s.hosts[0], s.hosts[i], 1) + d.each })
		said := s.servers[0].mustType(d.once)
		_, password, _ := strings.Cut(said, "PASSWORD=")
		if d.password = strings.TrimSpace(password); len(d.password) < 32 {
			s.t.Fatalf("%s: there is no password in: %s", d.name, said)
		}
		s.onServers(func(int) string { return d.start })
	}
	s.app.mustType(s.proxy)
	for _, d := range s.databases {
		s.t.Logf("%s answers %q", d.name, s.answer(d, d.example))
	}
	s.moveTo(0)
	s.servers[0].mustType(s.administer)
	s.noLocalServer()
}

// ask sends a request from the application's machine.
func (s *site) ask(d *database, password, request string) (string, error) {
	return s.app.typed("PASSWORD=" + password + "\n" + d.client + request)
}

// answer repeats a request until it succeeds.
func (s *site) answer(d *database, request string) (out string) {
	s.t.Helper()
	s.until(d.name+" to answer "+request, func() bool {
		var err error
		out, err = s.ask(d, d.password, request)
		return err == nil
	})
	return out
}

func (s *site) until(what string, ready func() bool) time.Duration {
	s.t.Helper()
	return s.app.until(databaseLimit, what, func() bool {
		if ready() {
			return true
		}
		<-time.After(time.Second) // each look starts programs
		return false
	})
}

// rows waits until each database has acknowledged so many more.
func (s *site) rows(more int) {
	s.t.Helper()
	began := time.Now()
	var goals []int
	for _, d := range s.databases {
		goals = append(goals, len(d.writer.Rows())+more)
	}
	for i, d := range s.databases {
		s.until("rows of "+d.name, func() bool { return len(d.writer.Rows()) >= goals[i] })
	}
	s.t.Logf("all have %d more rows after %.0f s", more, time.Since(began).Seconds())
}

// moveTo hands each database over to a server, once both are there. No server may need a kill.
func (s *site) moveTo(i int) {
	s.t.Helper()
	name := fmt.Sprint("box", i+1)
	for _, d := range s.databases {
		dir := "/srv/colony/" + d.name
		var found api.ServiceStatus
		s.until(dir+" to run and have a standby", func() bool {
			var all []api.ServiceStatus
			out, _ := s.machines[2].try("honeyant", "service", "ls", "--json")
			_ = json.Unmarshal([]byte(out), &all) // there is no list during an election
			at := slices.IndexFunc(all, func(one api.ServiceStatus) bool { return one.Path == dir })
			if at >= 0 {
				found = all[at]
			}
			return at >= 0 && found.State == "running" && len(found.Standby) == 1
		})
		if found.Name != name {
			s.machines[2].do("honeyant", "service", "handover", dir, "--to", name)
		}
	}
	for _, d := range s.databases {
		s.until(d.name+" to listen on "+name, func() bool { return s.listens(i, d) != "" })
		s.answer(d, d.example)
	}
}

// listens returns the addresses at which a server offers the database's port.
func (s *site) listens(i int, d *database) string {
	return strings.TrimSpace(s.servers[i].mustType("ss -Hltn sport = :" + d.port + " | awk '{print $4}'"))
}

// isClosed checks that box1 serves only the private network, and only with the password.
func (s *site) isClosed() {
	for _, d := range s.databases {
		if got := s.listens(0, d); got != s.hosts[0]+":"+d.port {
			s.t.Errorf("%s listens on %q", d.name, got)
		}
		for _, password := range []string{"", "wrong"} {
			out, err := s.ask(d, password, d.example)
			if err == nil || !regexp.MustCompile(`password|NOAUTH|401`).MatchString(out) {
				s.t.Errorf("%s answers the password %q with %v: %s", d.name, password, err, out)
			}
		}
	}
}

// localServers returns what runs as a user of Debian's packages, except systemd's session manager.
// That stays for some seconds after a package's script has run su.
func (c *container) localServers() []string {
	all := regexp.MustCompile(`(?m)^(postgres|mysql|redis) .*`).FindAllString(c.do("ps", "-eo", "user:20,args"), -1)
	return slices.DeleteFunc(all, regexp.MustCompile(` (/lib/systemd/systemd --user|\(sd-pam\))$`).MatchString)
}

func (s *site) noLocalServer() {
	s.t.Helper()
	for i, c := range s.servers {
		if found := c.localServers(); len(found) > 0 {
			s.t.Errorf("box%d runs %q", i+1, found)
		}
	}
}

// pullPlug ends a server while it runs all databases and clients wait for it, and brings it back.
func (s *site) pullPlug(i int) {
	s.moveTo(i)
	var waiting atomic.Int32
	slow := slices.DeleteFunc(slices.Clone(s.databases), func(d *database) bool { return d.wait == "" })
	for _, d := range slow {
		waiting.Add(1)
		go func() {
			defer waiting.Add(-1)
			_, _ = s.ask(d, d.password, d.wait) // it can only fail
		}()
	}
	s.rows(10)
	if int(waiting.Load()) != len(slow) {
		s.t.Error("a client has not waited")
	}
	s.cutPower(i)
	s.t.Logf("box%d has lost power", i+1)
	s.rows(2) // one may have been under way
	s.until("the waiting clients to get an error", func() bool { return waiting.Load() == 0 })
	s.rows(10)
	s.restorePower(i)
	s.until("a machine to spare", func() bool {
		status := s.machines[2].status()
		return localcluster.HasSpare(&status, 3) == nil
	})
}
