package systemd_test

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/test/internal/lifetime"
)

// readRecipes returns the databases of doc/guides/databases.md. Their names are their directories.
func readRecipes(t *testing.T) *site {
	t.Helper()
	const page = "guides/databases.md"
	byHand := readDatabasePage(t).databases
	s := &site{administer: commandsOf(t, page, "Running it", 1)[0], databases: []*database{byHand[1], byHand[0], byHand[2]}}
	s.databases[0].name = "db"
	clients := strings.Split(commandsOf(t, page, "Connecting", 1)[0], "\n")
	for i, d := range s.databases {
		blocks := commandsOf(t, page, d.heading, 2)
		d.each, d.once = blocks[0], strings.TrimSpace(blocks[1])
		client, found := strings.CutSuffix(clients[i], d.example)
		d.client = strings.Replace(client, "$(honeyant service password /srv/colony/"+d.name+")", "$PASSWORD", 1)
		if !found || d.client == client {
			t.Fatalf("the page has the client %q", clients[i])
		}
	}
	return s
}

func TestTheRecipesPageFitsItsTest(t *testing.T) { readRecipes(t) }

// TestDatabasesByRecipe follows the guide. box3 gets the commands and has the application, but
// allows no services. box2 first runs Debian's own Redis.
func TestDatabasesByRecipe(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "databases" {
		t.Skip("installs database servers in containers: run make suite NAME=databases")
	}
	s := readRecipes(t)
	s.bootForRecipes(t)
	for _, d := range s.databases {
		said := s.app.mustType(d.once)
		t.Logf("%s\n%s", d.once, said)
		d.password = strings.TrimSpace(s.app.mustType("honeyant service password /srv/colony/" + d.name))
		if !strings.Contains(said, d.password) || strings.Contains(said, "box2 cannot run it") != (d.name == "redis") || !strings.Contains(said, "box3 cannot run it") {
			t.Error("it has not told the password, or who cannot stand by")
		}
		if out, err := s.ask(d, d.password, d.example); err != nil {
			t.Fatalf("%s does not answer after service add: %v: %s", d.name, err, out)
		}
	}
	s.mend(s.servers[1])
	s.moveTo(0)
	s.servers[0].mustType(s.administer)
	for _, d := range s.databases {
		if out, err := s.ask(d, "wrong", d.example); err == nil || s.listens(0, d) != "127.0.0.1:"+d.port {
			t.Errorf("%s listens on %s, and answers a wrong password with %s", d.name, s.listens(0, d), out)
		}
		if d.create != "" {
			s.answer(d, d.create)
		}
		d.writer = &lifetime.Ledger{Pace: 250 * time.Millisecond, Commit: func(row int) error {
			_, err := s.ask(d, d.password, fmt.Sprintf(d.add, strconv.Itoa(row)))
			return err
		}}
		d.writer.Resume()
		defer d.writer.Pause()
	}
	s.pullPlug(0)
	s.moveTo(1) // which waits for box1 to stand by again
	s.servers[1].do("honeyant", "node", "deny", "services")
	s.until("box2 to have no unit", func() bool {
		return !strings.Contains(s.servers[1].do("ls", "/run/systemd/system"), "honeyant-service-")
	})
	s.rows(5)
	for _, d := range s.databases {
		d.writer.Pause()
		said := s.app.mustType("honeyant service rm /srv/colony/" + d.name)
		if !strings.Contains(said, d.once) || s.listens(0, d) != "" {
			t.Errorf("%s listens on %q after: %s", d.name, s.listens(0, d), said)
		}
		s.app.mustType(d.once)
		lifetime.Compare(t, d.name, d.writer.Rows(), s.answer(d, d.list))
	}
	s.changeACommand()
}

// addForServices boots a machine whose daemon may add a route in its own network, as on a VM.
func (s *site) addForServices() {
	s.addSystem("/", "--capability=CAP_NET_ADMIN", "--boot").do("systemctl", "start", "ssh")
}

func (s *site) bootForRecipes(t *testing.T) {
	packages := repository(t, "postgresql", "mariadb-server", "redis-server")
	s.fleet = newFleet(t, 3)
	for i := range 3 {
		s.addForServices()
		s.machines[i].useRepository(packages)
		s.machines[i].do("sh", "-c", fmt.Sprintf("seq 3 | sed 's/.*/%s.& box&/' >>/etc/hosts", subnet))
	}
	s.servers, s.app = s.machines[:2], s.machines[2]
	t.Cleanup(func() {
		for _, c := range s.machines {
			if t.Failed() {
				t.Log(c.journal())
			}
		}
	})
	s.shell("honeyant up --capacity 1GiB " + strings.Join(s.hosts, " "))
	s.servers[1].do("systemctl", "start", "redis-server")
	s.onServers(func(int) string {
		return "honeyant node allow services\n" + s.databases[0].each + s.databases[1].each + s.databases[2].each
	})
}

// mend runs the command that `service ls` names for a machine.
func (s *site) mend(c *container) {
	listed := s.app.mustType("honeyant service ls")
	s.t.Log(listed)
	_, advice, found := strings.Cut(listed, "you do not need it, run there: ")
	if !found {
		s.t.Fatal("it names no command")
	}
	advice, _, _ = strings.Cut(advice, "\n")
	c.mustType(advice)
}

// changeACommand adds a plain service, and then a change of it that cannot work.
func (s *site) changeACommand() {
	const add = "honeyant service add '/srv/colony/a 100% $app' --port 8080 --user 4711 -- "
	const page = "curl -fsS http://127.0.0.7:18080/started"
	s.t.Log(s.app.mustType(add + "sh -c 'id -u >started; exec /usr/bin/python3 -m http.server -b 127.0.0.1 8080'"))
	for _, broken := range []string{"no-such-program", "false"} {
		said, err := s.app.typed(add + broken)
		s.t.Log(said)
		if err == nil || !strings.Contains(said, "taken back") {
			s.t.Errorf("%s: %v", broken, err)
		}
		s.until("the earlier command", func() bool {
			out, _ := s.app.typed(page)
			return out == "4711\n"
		})
	}
}

// adopt gives the databases that were made by hand to the recipes.
func (s *site) adopt() {
	s.onServers(func(int) string { return "honeyant node allow services" })
	s.until("the runners to be gone", func() bool {
		var all []api.ServiceStatus
		out, _ := s.machines[2].try("honeyant", "service", "ls", "--json")
		return json.Unmarshal([]byte(out), &all) == nil && !slices.ContainsFunc(all, func(one api.ServiceStatus) bool { return one.State != "ended" })
	})
	s.app = s.machines[2]
	for _, d := range s.databases[:3] {
		s.t.Log(s.app.mustType(fmt.Sprintf("echo %s | honeyant service add /srv/colony/%s --recipe %[2]s --password -", d.password, d.name)))
		d.client = strings.Replace(strings.Replace(d.client, "127.0.0.1", "127.0.0.7", 1), "redis-cli", "redis-cli -h 127.0.0.7", 1)
		lifetime.Compare(s.t, d.name, d.writer.Rows(), s.answer(d, d.list))
	}
}
