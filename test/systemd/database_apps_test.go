package systemd_test

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/internal/lifetime"
)

// TestDatabasesOfApplications takes the snapshot of a deploy while two applications commit, and
// returns one of them to it. box1 runs everything, and box3 gets the commands.
func TestDatabasesOfApplications(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "databases" {
		t.Skip("runs database servers in containers: run make suite NAME=databases")
	}
	s := &site{fleet: newFleet(t, 3)}
	for i := range 3 {
		s.addForServices()
		s.machines[i].do("sh", "-c", fmt.Sprintf("seq 3 | sed 's/.*/%s.& box&/' >>/etc/hosts", subnet))
	}
	s.shell("honeyant up --capacity 2GiB " + strings.Join(s.hosts, " "))
	s.machines[0].mustType("honeyant node allow services")
	for _, kind := range []string{"postgres", "mariadb"} {
		rollBackOneDatabase(t, s.machines[2], kind)
	}
}

func rollBackOneDatabase(t *testing.T, c *container, kind string) {
	shop, blog := "shop-"+kind, "blog-"+kind
	deploy := func(app, version string) string {
		return c.mustType(fmt.Sprintf("mkdir -p /root/%s; echo %s >/root/%[1]s/version; honeyant deploy /root/%[1]s --db %[3]s -- sleep infinity", app, version, kind))
	}
	sql := func(app, text string) string { return fmt.Sprintf("echo %q | honeyant app exec %s --db", text, app) }
	// Each commit changes two tables. The count is -1 if those differ.
	count := func(app string) int {
		out := c.mustType(sql(app, "select concat('rows=', case when n = (select count(*) from t) then n else -1 end, ';') as c from c;"))
		_, text, _ := strings.Cut(out, "rows=")
		text, _, _ = strings.Cut(text, ";")
		n, err := strconv.Atoi(text)
		check(t, err)
		return n
	}
	writers := map[string]*lifetime.Ledger{}
	for _, app := range []string{shop, blog} {
		said := deploy(app, "one")
		t.Log(said)
		password := strings.TrimSpace(c.mustType("honeyant app exec " + app + " -- printenv DB_PASSWORD; honeyant service password /srv/colony/" + kind))
		for _, secret := range strings.Fields(password) {
			if strings.Contains(said, secret) {
				t.Error("deploy has printed a password")
			}
		}
		c.mustType(sql(app, "create table t (n int primary key); create table c (n int); insert into c values (0);"))
		writers[app] = &lifetime.Ledger{Pace: 100 * time.Millisecond, Commit: func(row int) error {
			out, err := c.typed(sql(app, fmt.Sprintf("begin; insert into t values (%d); update c set n = n + 1; commit;", row)))
			if err != nil {
				t.Errorf("a commit of %s: %v: %s", app, err, out)
			}
			return err
		}}
		writers[app].Resume()
		defer writers[app].Pause()
	}
	c.until(installLimit, "some rows", func() bool { return count(shop) > 2 })
	least := count(shop)
	t.Log(deploy(shop, "two"))
	most := count(shop)
	c.until(installLimit, "later rows", func() bool { return count(shop) > most })
	writers[shop].Pause()
	t.Log(c.mustType("honeyant app rollback " + shop + " --data --yes"))
	writers[blog].Pause()
	if n := count(shop); n < least || n > most {
		t.Errorf("%s has %d rows; want %d to %d", shop, n, least, most)
	}
	if n, want := count(blog), len(writers[blog].Rows()); n != want {
		t.Errorf("%s has %d rows; want %d", blog, n, want)
	}
	copied := "copy-" + kind
	deploy(copied, "one")
	c.mustType(sql(copied, "create table t (n int); create table c (n int); insert into c values (0);"))
	loaded := c.mustType(fmt.Sprintf("honeyant app exec %s --dump >dump.sql; honeyant app exec %s --load <dump.sql", blog, copied))
	if n, want := count(copied), count(blog); n != want {
		t.Errorf("the dump has %d rows; want %d", n, want)
	}
	_, undo, _ := strings.Cut(strings.Join(strings.Fields(loaded), " "), "To undo that: ")
	c.mustType(undo + " --yes")
	if n := count(copied); n != 0 {
		t.Errorf("after %q it has %d rows", undo, n)
	}
	plain := map[string]string{"postgres": "pg_dump", "mariadb": "mariadb-dump app"}[kind]
	if said, err := c.typed(fmt.Sprintf("honeyant app exec /srv/colony/%s -- %s 2>&1 >/dev/null", kind, plain)); err == nil || !strings.Contains(said, "--dump") {
		t.Errorf("a dump without the applications' data has said: %q, %v", said, err)
	}
	if left := c.mustType("ls /srv/colony /srv/colony/" + kind); strings.Contains(left, "app_") {
		t.Errorf("a copy is left: %s", left)
	}
}
