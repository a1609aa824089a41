package systemd_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// nextVersion is a colony whose box1 has this machine's Debian 12, and whose others have Debian 13.
type nextVersion struct {
	*site
	old, next *container
}

// TestDatabasesTakeTheNextVersion lets each upgrade fail first. One is cut off, too.
func TestDatabasesTakeTheNextVersion(t *testing.T) {
	root := os.Getenv("HONEYANT_TEST_NEXT_DEBIAN")
	if os.Getenv("HONEYANT_SYSTEMD") != "databases" || root == "" {
		t.Skip("runs two distributions in containers: run make suite NAME=databases")
	}
	n := &nextVersion{site: &site{fleet: newFleet(t, 3)}}
	for _, lower := range []string{"/", root, root} {
		c := n.addSystem(lower, "--capability=CAP_NET_ADMIN", "--boot")
		c.do("systemctl", "start", "ssh")
		c.do("sh", "-c", fmt.Sprintf("seq 3 | sed 's/.*/%s.& box&/' >>/etc/hosts", subnet))
	}
	n.old, n.next = n.machines[0], n.machines[1]
	n.shell("honeyant up --capacity 2GiB " + strings.Join(n.hosts, " "))
	for name, upgrade := range map[string]func(){"postgres": n.postgres, "mariadb": n.mariaDB, "redis": n.redis} {
		t.Run(name, func(t *testing.T) {
			for _, c := range n.machines {
				c.t = t
			}
			upgrade()
		})
	}
	for _, c := range n.machines {
		c.t = t
	}
}

// says runs a script on box1, which may fail but must print a text.
func (n *nextVersion) says(want, script string) {
	n.old.t.Helper()
	out, err := n.old.typed(script)
	n.old.t.Logf("%s: %s", script, out)
	if !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
		n.old.t.Fatalf("want %q; %v\n%s", want, err, n.next.journal())
	}
}

func (n *nextVersion) awaits(want, script string) {
	n.old.t.Helper()
	n.old.until(installLimit, want, func() bool {
		out, _ := n.old.typed(script)
		return strings.Contains(strings.Join(strings.Fields(out), " "), want)
	})
}

// add lets box1 make a server, before the others look at it.
func (n *nextVersion) add(script, dir string) {
	for _, c := range n.machines[1:] {
		c.mustType("honeyant node deny services")
	}
	n.old.mustType("honeyant node allow services; mkdir -p /root/app; touch /root/app/file; " + script)
	for _, c := range n.machines[1:] {
		c.mustType("honeyant node allow services")
	}
	n.awaitOffer("box2", dir)
	n.awaitOffer("box3", dir)
}

func (n *nextVersion) awaitOffer(machine, dir string) {
	n.old.t.Helper()
	n.awaits("service upgrade", `honeyant service ls --json | jq '.[] | select(.path | endswith("`+dir+`")) | .unable[] | select(.machine == "`+machine+`")'`)
}

func (n *nextVersion) postgres() {
	const upgrade = "honeyant service upgrade /srv/colony/postgres"
	const rows = "echo \"select 'rows=' || count(*) || ' in ' || current_setting('server_version') from t\" | honeyant app exec shop --db"
	n.add("honeyant deploy /root/app --name shop --db postgres -- sleep infinity", "/postgres")
	n.says("INSERT", "echo 'create extension citext; create table t (s citext primary key); insert into t values (1), (2);' | honeyant app exec shop --db")
	n.says("from version 15 to 17", upgrade)
	n.old.mustType("echo 'vacuum_defer_cleanup_age = 0' >>/srv/colony/postgres/data/postgresql.conf") // version 16 has removed it
	n.says("stays at version 15", upgrade+" --yes")
	n.awaits("rows=2 in 15", rows)
	n.old.mustType("sed -i /^vacuum_defer/d /srv/colony/postgres/data/postgresql.conf")
	said := ""
	for _, r := range shownRuns(document(n.old.t, "doc/guides/distributions.md")) {
		said, _ = n.old.typed(r.command) // only the plan may end with another code than 0
		r.compare(n.old.t, toPage.Replace(said))
	}
	if !strings.Contains(strings.Join(strings.Fields(said), " "), "runs version 17") {
		n.old.t.Fatal(n.next.journal())
	}
	n.says("rows=2 in 17", rows)
	n.says("has only PostgreSQL 15", "honeyant service ls")
	n.says("has the data of the dump", `printf '%s\n' 'CREATE EXTENSION IF NOT EXISTS vector WITH SCHEMA public;' "create table t (v vector(1)); insert into t values ('[1]');" |
		honeyant app exec shop --load --yes; honeyant app exec shop --dump >dump.sql; honeyant app exec shop --load <dump.sql`)
	n.says("rows=1 in 17", rows)
}

func (n *nextVersion) mariaDB() {
	const upgrade = "honeyant service upgrade /srv/colony/mariadb --yes"
	const rows = "echo \"select concat('rows=', count(*), ' in ', version()) from t\" | honeyant app exec blog --db"
	n.add("honeyant deploy /root/app --name blog --db mariadb -- sleep infinity", "/mariadb")
	n.old.mustType("echo 'create table t (s varchar(9) primary key); insert into t values (1), (2);' | honeyant app exec blog --db")
	n.old.mustType(upgrade + " >/root/said 2>&1 &")
	n.next.until(installLimit, "the upgrade to begin", func() bool {
		_, err := n.next.try("test", "-e", "/srv/colony/mariadb/data.new")
		return err == nil
	})
	n.cutPower(1)
	n.awaits("stays at version 10.11", "cat /root/said")
	n.awaits("rows=2 in 10.11", rows)
	n.awaitOffer("box3", "/mariadb")
	n.says("Then only box3 can run it", upgrade)
	n.says("rows=2 in 11.8", rows)
	n.says("joined", `echo "create table u (s varchar(9)) charset utf8mb4; select 'joined', count(*) from t join u using (s);" | honeyant app exec blog --db`)
	n.says("has the data of the dump", "honeyant app exec blog --dump >dump.sql; honeyant app exec blog --load <dump.sql")
	n.restorePower(1)
}

func (n *nextVersion) redis() {
	const cli = "honeyant app exec /srv/colony/redis -- redis-cli -p 6379 "
	n.add("honeyant service add /srv/colony/redis --recipe redis", "/redis")
	n.says("OK", cli+"set key kept")
	n.says("runs version 8.0", "honeyant service upgrade /srv/colony/redis --yes")
	n.says("kept", cli+"get key")
}
