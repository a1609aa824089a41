package systemd_test

import (
	"os"
	"strings"
	"testing"
)

// TestMigrationsOfPHP has a real runner, whose output passes through the journal, and PostgreSQL.
func TestMigrationsOfPHP(t *testing.T) {
	needContainers(t)
	s := &site{fleet: newFleet(t, 1)}
	s.addForServices()
	s.shell("honeyant up --capacity 1GiB --allow sites,services " + s.hosts[0])
	c := s.machines[0]
	const page = "<?php echo file_get_contents('steps'), `psql \"\\$DATABASE_URL\" -Atc 'table steps'`;"
	deploy := func(page, step, end string, wanted ...string) {
		t.Helper()
		script := "echo " + step + " >>steps; psql $DATABASE_URL -c \"create table if not exists steps (n int); insert into steps values (" + step + ")\"; " + end
		check(t, os.MkdirAll(c.root+"/root/blog", 0o755))
		check(t, os.WriteFile(c.root+"/root/blog/index.php", []byte(page), 0o644))
		check(t, os.WriteFile(c.root+"/root/blog/migrate.sh", []byte(script), 0o644))
		said, _ := c.typed("honeyant deploy /root/blog --php --site :8080 --db postgres --migrate 'sh migrate.sh'") // the words tell
		for _, words := range wanted {
			if !strings.Contains(said, words) {
				t.Fatalf("step %s does not say %q:\n%s", step, words, said)
			}
		}
	}
	shows := func(want string) {
		t.Helper()
		if got := strings.Fields(c.do("curl", "-s", "-m", "70", "http://127.0.0.1:8080/")); strings.Join(got, " ") != want {
			t.Errorf("the file and the table have %q, want %q", got, want)
		}
	}
	const undone = "are as they were before the migration"
	deploy(page, "1", "echo no such column >&2; exit 3", "no such column", "exited with code 3", undone)
	c.mustType("honeyant app exec blog -- test -f migrate.sh")
	deploy(page, "2", "", "INSERT 0 1", "is live")
	shows("2 2")
	deploy(page, "3", "exit 1", "is live again", undone)
	shows("2 2")
	deploy("<?php missing();", "4", "", "undefined function missing", undone)
	shows("2 2")
	c.mustType("echo 'create role anna; select format($$grant connect on database %I to anna$$, datname) from pg_database where datname ^@ $$app_$$ \\gexec' | honeyant app exec /srv/colony/postgres")
	deploy(page, "5", "exit 1", "anna has been let in", "--before 5 --data")
	shows("2 5 2 5")
}
