package systemd_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// pastColony has the applications shop and blog on one server. box1 runs everything, and box2 has
// the far copy.
type pastColony struct {
	*container
	kind string
}

// TestDatabasesGoBackAlone returns one application to a snapshot and to the far copy, and then
// removes it for good. Its neighbour keeps all rows.
func TestDatabasesGoBackAlone(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "databases" {
		t.Skip("runs database servers in containers: run make suite NAME=databases")
	}
	for _, kind := range []string{"postgres", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			s := &site{fleet: newFleet(t, 2)}
			s.addForServices()
			s.addForServices()
			s.shell("honeyant up --capacity 2GiB " + host(0))
			s.shell("honeyant up --capacity 2GiB " + host(0) + " " + host(1))
			c := pastColony{s.machines[0], kind}
			c.says("honeyant node label n2 --zone osaka; honeyant policy set /srv/colony far=osaka; honeyant node allow services")
			for _, app := range []string{"shop", "blog"} {
				c.deploy(app, "one")
				c.says(pastSQL(app, "create table t (n int); insert into t values (1);"))
			}
			c.backToASnapshot()
			c.backToTheFarCopy()
			c.removeForGood()
		})
	}
}

func pastSQL(app, text string) string {
	return fmt.Sprintf("echo %q | honeyant app exec %s --db", text, app)
}

func (c pastColony) says(script string, texts ...string) {
	c.t.Helper()
	said := c.mustType("exec 2>&1; " + script)
	c.t.Logf("$ %s\n%s", script, said)
	for _, text := range texts {
		if !strings.Contains(said, text) {
			c.t.Errorf("%s: want %q", script, text)
		}
	}
}

func (c pastColony) deploy(app, version string) {
	c.says(fmt.Sprintf("mkdir -p /root/%s; echo %s >/root/%[1]s/version; honeyant deploy /root/%[1]s --db %[3]s -- sleep infinity", app, version, c.kind))
}

// write gives both applications a row, and shop an upload.
func (c pastColony) write(upload string) {
	const row = "insert into t values (1);"
	c.says(pastSQL("shop", row) + "; " + pastSQL("blog", row) + "; honeyant app exec shop -- sh -c 'echo " + upload + " >upload; sync upload'")
}

func (c pastColony) has(app string, rows int, files string) {
	c.t.Helper()
	c.says(pastSQL(app, "select concat('rows=', count(*), ';') as c from t;"), fmt.Sprintf("rows=%d;", rows))
	c.says("honeyant app exec "+app+" -- sh -c 'touch .mine; echo $(cat *).'", files+".")
}

func (c pastColony) backToASnapshot() {
	c.write("evening")
	c.says("honeyant snapshot create /srv/colony --name night")
	c.deploy("shop", "two")
	c.write("morning")
	c.says("! honeyant restore /srv/colony/"+c.kind+"@night --yes", "blog and shop", "app rollback NAME --data --at night", "add --force")
	c.says("! honeyant app rollback shop --data --at night", "release 1", "same moment", "add --yes")
	c.says("honeyant app rollback shop --data --at night --yes", "--before 3 --data")
	c.has("shop", 2, "evening one")
	c.has("blog", 3, "one")
	c.says("honeyant app rollback shop --data --at app.shop.3 --yes", "release 2", "older than the files")
	c.has("shop", 3, "morning two")
}

func (c pastColony) backToTheFarCopy() {
	c.until(installLimit, "a whole far copy", func() bool {
		said, _ := c.typed("honeyant backup now; honeyant status") // the text tells
		return strings.Contains(said, "is covered (100%)") || strings.Contains(said, "0 B to copy")
	})
	c.says("honeyant backup now; sleep 1; date +%FT%T >/root/moment")
	c.write("noon")
	c.says("umask 077; honeyant app rollback shop --data --at $(cat /root/moment) --far --yes", "from the far copy")
	c.has("shop", 3, "morning two")
	c.has("blog", 4, "one")
	c.says("! honeyant snapshot ls | grep app.shop.far")
}

func (c pastColony) removeForGood() {
	c.says("honeyant app job add shop tick --schedule @daily -- true; honeyant snapshot schedule /srv/colony/apps/shop daily")
	c.says("! honeyant app rm shop --purge", "tick", "app_shop_", "app.shop.3.db", "add --yes")
	c.says("honeyant app rm shop --purge --yes", "its name is free")
	left := map[string]string{
		"postgres": "select datname from pg_database union select rolname from pg_roles;",
		"mariadb":  "show databases; select user from mysql.user;",
	}
	said := c.mustType(fmt.Sprintf("echo %q | honeyant app exec /srv/colony/%s; ", left[c.kind], c.kind) +
		"ls -A /srv/colony/apps /srv/colony/apps/.releases; honeyant app ls; honeyant snapshot ls; honeyant snapshot schedule")
	if strings.Contains(said, "shop") || !strings.Contains(said, "app_blog_") {
		c.t.Errorf("this is left: %s", said)
	}
	c.has("blog", 4, "one")
	c.deploy("shop", "new")
	c.says("! honeyant app rollback shop --data --at night --yes", "before the first release")
	c.says("! honeyant service rm /srv/colony/"+c.kind, "blog and shop", "add --yes")
	c.says("honeyant service rm --yes /srv/colony/"+c.kind, "The service has stopped")
}
