package docker_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/engine"
	"github.com/honeyant/honeyant/test/internal/lifetime"
	"github.com/honeyant/honeyant/test/internal/released"
)

const page = "doc/guides/containers.md"

// composed is the installation of the page on containers, with its PostgreSQL. It runs no gateway,
// which TestImage covers.
type composed struct {
	t, whole    *testing.T
	colony      *localcluster.Colony
	root, group string
	machines    [lifetime.Machines]*machine // nil: there is none
	releases    map[lifetime.Release]string // directories with an image and its compose.yaml
	release     lifetime.Release            // of new machines
	switches    int
	postgres    string                               // its image
	database    atomic.Pointer[localcluster.Machine] // where it was started last
	destroyed   bool                                 // that machine; a new one may have its number
}

func TestLifetime(t *testing.T) {
	built := os.Getenv("HONEYANT_TEST_IMAGE")
	if built == "" || composePlugin == "" {
		t.Skip("runs the image: run make suite NAME=container-lifetime")
	}
	c := &composed{t: t, whole: t, root: engine.Root(t, "container-lifetime"), group: engine.Group(t), releases: map[lifetime.Release]string{lifetime.Current: built}}
	c.colony = localcluster.New(t, localcluster.Options{Machines: lifetime.Machines, Namespaces: true})
	c.postgres = engine.Image(t, c.root, engine.Postgres)
	t.Cleanup(func() {
		for _, m := range c.running() {
			if t.Failed() {
				log, _ := m.shell("timeout 20 docker compose logs --no-color --tail 30; docker ps -a; docker logs --tail 15 db-db-1")
				t.Logf("containers of %s:\n%s", m.Name, log)
			}
		}
		for _, m := range c.running() {
			m.Kill()
		}
	})
	lifetime.Run(t, c)
}

func (c *composed) Begin(t *testing.T) { c.t, c.colony.T = t, t }

func (c *composed) running() []*machine {
	return slices.DeleteFunc(slices.Clone(c.machines[:]), func(m *machine) bool { return m == nil })
}

func (c *composed) sh(m *machine, script string) string {
	c.t.Helper()
	return m.do("sh", "-ec", "cd /run/app\n"+script)
}

// yamlBlock returns one of a page's YAML files.
func yamlBlock(text string, index int) string {
	block, _, _ := strings.Cut(strings.Split(text, "```yaml\n")[index+1], "```")
	return block
}

// files returns the directory of a release. It packs the previous one when that is first needed.
func (c *composed) files(r lifetime.Release) string {
	if c.releases[r] == "" {
		dir := c.whole.TempDir()
		build := exec.Command("../../dist/container/build.sh", dir, runtime.GOARCH, released.Program(c.t, released.Previous().Commit))
		build.Env = append(os.Environ(), "VERSION="+released.Previous().Version, "REGISTRY=localhost")
		out, err := build.CombinedOutput()
		if err != nil {
			c.t.Fatalf("packing the last release: %v: %s", err, out)
		}
		c.colony.Must(os.WriteFile(filepath.Join(dir, "compose.yaml"), []byte(yamlBlock(released.File(c.t, released.Previous().Commit, page), 0)), 0o644))
		c.releases[r] = dir
	}
	return c.releases[r]
}

func (c *composed) load(m *machine) {
	m.docker("load -i " + filepath.Join(c.files(c.release), "honeyant-image-"+runtime.GOARCH+".tar"))
}

// install gives a new machine the files, and these settings.
func (c *composed) install(number int, settings string) *machine {
	m := boot(c.colony.Machines[number], c.root, c.group)
	c.machines[number] = m
	m.awaitEngine()
	c.load(m)
	c.sh(m, "cp "+c.files(c.release)+"/compose.yaml .; printf 'HONEYANT_%s\\n' SITE= MEMORY=128MiB CAPACITY=1GiB "+settings+" >.env; docker compose up -d")
	return m
}

func (c *composed) awaitMount(m *machine) {
	c.t.Helper()
	c.colony.Until(limit, "the mount of "+m.Name, func() bool {
		_, err := m.shell("sleep 1; mountpoint /srv/colony; ls /srv/colony")
		return err == nil
	})
}

func (c *composed) Install(r lifetime.Release) {
	c.release = r
	c.awaitMount(c.install(0, ""))
	c.Add(1)
	c.Add(2)
}

func (c *composed) InstallForRestore() {
	c.release = lifetime.Current
	c.sh(c.install(0, "RESTORE=yes"), "docker compose exec -T honeyant honeyant daemon stop")
}

func (c *composed) Add(number int) {
	var reply struct{ Join api.Join }
	c.colony.Must(json.Unmarshal([]byte(c.sh(c.running()[0], "docker compose exec -T honeyant honeyant token create --json")), &reply))
	c.awaitMount(c.install(number, "JOIN="+reply.Join.Address+" TOKEN="+reply.Join.Token))
}

// Switch goes forth and back with the older Compose file, and then takes the new file. The
// database must not notice.
func (c *composed) Switch(r lifetime.Release) {
	const started = "inspect -f {{.State.StartedAt}} db-db-1"
	before := c.withDatabase().docker(started)
	c.release = r
	c.switches++
	for _, m := range c.running() {
		c.load(m)
		if c.switches > 2 {
			c.sh(m, "cp "+c.files(r)+"/compose.yaml .; docker compose up -d --wait honeyant; docker compose up -d --wait")
		} else {
			c.sh(m, "docker compose up -d honeyant")
		}
		c.awaitStatus(m, "a machine to spare", func(s api.Status) bool { return s.Health == "ok" && s.CanLose > 0 && len(s.Mounts) > 0 })
	}
	if c.withDatabase().docker(started) != before {
		c.t.Error("the database was restarted")
	}
}

func (c *composed) awaitStatus(m *machine, what string, ready func(api.Status) bool) (s api.Status) {
	c.t.Helper()
	c.colony.Until(limit, what+" on "+m.Name, func() bool {
		s = api.Status{}
		out, _ := m.shell("sleep 1; docker compose exec -T honeyant honeyant status --json 2>/dev/null") // the exit code tells the health
		return json.Unmarshal([]byte(out), &s) == nil && ready(s)
	})
	return s
}

// withDatabase returns nil if the database runs nowhere.
func (c *composed) withDatabase() *machine {
	for _, m := range c.running() {
		if m.Machine == c.database.Load() && !c.destroyed {
			return m
		}
	}
	return nil
}

// Reboot also checks that the database was shut down cleanly.
func (c *composed) Reboot(numbers ...int) {
	for _, n := range numbers {
		c.machines[n].stopEngine()
		c.machines[n].Kill()
	}
	for _, n := range numbers {
		c.machines[n] = boot(c.colony.Machines[n], c.root, c.group)
	}
	for _, n := range numbers {
		c.machines[n].awaitEngine()
	}
	c.awaitDatabase()
	log := c.withDatabase().docker("logs db-db-1")
	if strings.Contains(log, "not properly shut down") || !strings.Contains(log, "database system is shut down") {
		c.t.Errorf("the database has not saved at shutdown:\n%s", log)
	}
}

func (c *composed) Retire(number int) {
	m := c.machines[number]
	c.machines[number] = nil
	if m.Machine == c.database.Load() {
		c.sh(m, "cd db; docker compose down")
		c.StartDatabase()
	}
	c.machines[number] = m
	id := c.awaitStatus(m, "its ID", func(api.Status) bool { return true }).Self
	other := c.running()[0]
	if other == m {
		other = c.running()[1]
	}
	c.repeat(other, "node drain --yes "+id)  // it goes on if the command runs out of time
	c.repeat(other, "node remove --yes "+id) // a leader hands over, and asks for the command again
	c.repeat(m, "umount /srv/colony")        // its container restarts when it learns of the removal
	c.remove(m)
	c.Destroy(number)
}

// repeat runs a command until it succeeds.
func (c *composed) repeat(m *machine, command string) {
	c.t.Helper()
	c.colony.Until(5*limit, command+" on "+m.Name, func() bool {
		out, err := m.shell("sleep 1; docker compose exec -T honeyant honeyant " + command)
		if err != nil {
			c.t.Logf("%s: %v: %s", command, err, out)
		}
		return err == nil
	})
}

// remove follows umount, and checks that nothing is left.
func (c *composed) remove(m *machine) {
	c.sh(m, "docker compose down --volumes; rmdir /srv/colony")
	left := c.sh(m, "docker ps -aq; docker volume ls -q; ls -A /srv")
	if left != "" {
		c.t.Errorf("%s still has %s", m.Name, left)
	}
}

func (c *composed) Destroy(numbers ...int) {
	for _, n := range numbers {
		c.machines[n].Pause(true)
	}
	for _, n := range numbers {
		m := c.machines[n]
		m.Kill()
		c.colony.Must(localcluster.Run("sh", "-c", `chattr -i "$0-srv"/*; rm -r "$0-srv" "$0-app" "$0-docker"`, m.Dir))
		c.machines[n] = nil
		c.destroyed = c.destroyed || m.Machine == c.database.Load()
	}
}

func (c *composed) Uninstall() {
	c.sh(c.withDatabase(), "cd db; docker compose down")
	for _, m := range c.running() {
		c.sh(m, "docker compose exec -T honeyant honeyant umount /srv/colony")
	}
	for _, m := range c.running() {
		c.remove(m)
	}
}

func (c *composed) Honeyant(number int, stdin string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	line := []string{"sh", "-c", `cd /run/app; exec docker compose exec -T honeyant honeyant "$@"`, "sh"}
	cmd := c.machines[number].command(ctx, append(line, args...)...)
	var errs bytes.Buffer
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), &errs
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, &errs)
	}
	return string(out), err
}

func (c *composed) Type(number int, line string) (string, error) {
	return c.machines[number].shell(line)
}

func (c *composed) Serve(h http.Handler) string {
	c.colony.T = c.whole // it stops the server
	defer c.Begin(c.t)
	return c.colony.Serve(h)
}

// StartDatabase starts the page's example, unless its machine is still there: then it has to come
// back by itself. The test's engines have no bridge, and its image sets neither the signal nor the
// directory's owner.
func (c *composed) StartDatabase() {
	if c.withDatabase() == nil {
		m := c.running()[0]
		text, err := os.ReadFile("../../" + page)
		c.colony.Must(err)
		file := strings.Replace(yamlBlock(string(text), 1), `ports: ["127.0.0.1:5432:5432"]`, "network_mode: host\n    stop_signal: SIGINT", 1)
		m.do("docker", "import", "-c", "USER 999:999", "-c", `CMD ["sh", "/start"]`,
			"-c", "ENV PATH=/bin TZ=UTC PGDATA=/var/lib/postgresql/data", c.postgres, "postgres:15")
		c.awaitMount(m)
		m.do("sh", "-ec", `mkdir -p /run/app/db /srv/colony/db; chown 999:999 /srv/colony/db; cd /run/app/db; echo "$0" >compose.yaml; docker compose up -d`, file)
		c.database.Store(m.Machine)
		c.destroyed = false
	}
	c.awaitDatabase()
}

func (c *composed) awaitDatabase() {
	c.t.Helper()
	c.colony.Until(2*limit, "the database", func() bool {
		_, err := c.SQL("checkpoint")
		if err != nil {
			time.Sleep(time.Second) // each look starts a program
		}
		return err == nil
	})
}

func (c *composed) SQL(statement string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	programs, _ := filepath.Glob("/usr/lib/postgresql/*/bin/psql") // the image has needed it too
	out, err := c.database.Load().Command(ctx, slices.Max(programs), "-XAtqc", statement, "user=postgres password=change-me host=127.0.0.1").CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, out)
	}
	return string(out), err
}
