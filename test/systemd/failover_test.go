package systemd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The unit of doc/reference/run-one.md runs PostgreSQL through a restart and a crash of the daemon,
// its own death, and a stop with a client connected.
func TestFailOverUnit(t *testing.T) {
	c := boot(t)
	unit, err := os.ReadFile("../../dist/failover.service")
	check(t, err)
	servers, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if len(servers) == 0 {
		t.Fatal("needs PostgreSQL (apt-get install postgresql)")
	}
	c.do("honeyant", "init", "--listen", "127.0.0.1:7268", "--advertise", "127.0.0.1:7268", "--capacity", "256MiB")
	c.do("systemctl", "enable", "--now", nodeUnit)
	c.do("honeyant", "mount", "/srv/colony")
	c.do("install", "-d", "-o", "postgres", "-m", "700", "/srv/colony/db")
	c.do("runuser", "-u", "postgres", "--", servers[0]+"/initdb", "-D", "/srv/colony/db")
	// The host may be busy, so test/sim checks the default timeout.
	edits := strings.NewReplacer("--one /srv/colony/app", "--one /srv/colony/db --timeout 1m --user postgres --up 'rm -f /srv/colony/db/postmaster.pid'",
		"/usr/local/bin/app --data /srv/colony/app", servers[0]+"/postgres -D /srv/colony/db\nKillSignal=SIGINT")
	c.write("/etc/systemd/system/db.service", edits.Replace(string(unit)))
	c.do("systemctl", "enable", "--now", "db")
	ask := func(sql string) (answer string) {
		t.Helper()
		c.until(backDeadline, "PostgreSQL", func() bool {
			answer, err = c.try(servers[0]+"/psql", "-XqAt", "-h", "127.0.0.1", "-U", "postgres", "-c", sql)
			return err == nil
		})
		return strings.TrimSpace(answer)
	}
	const began = "select pg_postmaster_start_time()"
	before := ask("create table t as select 42 as n; " + began)
	c.do("systemctl", "restart", nodeUnit)
	c.crash()
	if after := ask(began); after != before {
		t.Errorf("a restart or a crash of the daemon has restarted PostgreSQL\n%s", c.journal())
	}
	c.do("systemctl", "kill", "--kill-who=main", "-s", "KILL", "db")
	c.until(backDeadline, "the next PostgreSQL", func() bool { return ask(began) != before })
	if n := ask("select n from t"); n != "42" {
		t.Errorf("the table has %q", n)
	}
	c.do("systemd-run", servers[0]+"/psql", "-h", "127.0.0.1", "-U", "postgres", "-c", "select pg_sleep(600)")
	c.until(backDeadline, "the client", func() bool { return ask("select count(*) from pg_stat_activity where wait_event = 'PgSleep'") == "1" })
	c.do("systemctl", "stop", "db")
	if result := c.property("db", "Result"); result != "success" {
		t.Errorf("the unit stops with %s\n%s", result, c.journal())
	}
}
