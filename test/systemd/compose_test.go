package systemd_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/internal/engine"
	"github.com/honeyant/honeyant/test/internal/lifetime"
)

const composeLimit = 5 * time.Minute // for each step; it measures nothing

// TestCompose runs the five commands of `honeyant help docker` on bare machines, and pulls the plug
// of the one with the database. The packages and the image come from a repository and a registry
// of the test. The containers use the machines' own network, since not every kernel has IPVS.
func TestCompose(t *testing.T) {
	root := engine.Root(t, "compose")
	needContainers(t)
	f := newFleet(t, 3)
	registry := strings.TrimPrefix(f.person.Colony.Serve(engine.Registry(t, engine.Image(t, root, engine.Postgres), map[string]any{
		"User": "999:999", "Cmd": []string{"sh", "/start"}, "Env": []string{"PATH=/bin", "TZ=UTC", "PGDATA=/var/lib/postgresql/data"},
	})), "http://")
	packages := repository(t, "docker.io")
	for range 3 {
		c := f.addSystem("/", "--boot", "--capability=CAP_NET_ADMIN", "--system-call-filter=@keyring bpf")
		c.offerDocker(packages, "--insecure-registry="+registry)
		c.do("systemctl", "start", "ssh")
	}
	hosts := strings.Join(f.hosts, ",")
	blocks := recipe(t, "swarm", "10.0.0.", subnet+".", "honeyant up", "honeyant up --capacity 1GiB", // their disks are memory
		"image: ", "image: "+registry+"/", "PGHOST: db", "PGCONNECT_TIMEOUT: 2, PGHOST: '"+hosts+"'")
	file, commands := blocks[0], blocks[1]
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
	w := &lifetime.Ledger{Commit: func(row int) error {
		_, err := f.sql(hosts, "insert into acknowledged values ("+strconv.Itoa(row)+")")
		return err
	}}
	w.Resume()
	defer w.Pause()
	until("100 rows", func() bool { return len(w.Rows()) >= 100 })

	first := slices.IndexFunc(f.hosts, func(host string) bool { _, err := f.sql(host, "select 1"); return err == nil })
	if first < 0 {
		t.Fatal("no machine runs the database")
	}
	dead := f.machines[first]
	f.cutPower(first)
	before := len(w.Rows())
	took := until("rows on another machine", func() bool { return len(w.Rows()) >= before+2 })
	t.Logf("box%d lost power after %d rows; the database took new ones %.0f s later", first+1, before, took.Seconds())
	visits := count("visits")
	until("the application to go on", func() bool { return count("visits") > visits && len(w.Rows()) >= before+100 })

	// The machine comes back, and disturbs nothing.
	f.restorePower(first)
	if after := dead.property("docker", "After"); !strings.Contains(after, "honeyant.service") {
		t.Errorf("the engine starts after %s", after)
	}
	until("the volume on the first machine", func() bool { _, err := dead.try("docker", "volume", "inspect", "app_db"); return err == nil })
	w.Pause()
	out, err := f.sql(hosts, "select n from acknowledged")
	check(t, err)
	lifetime.Compare(t, "PostgreSQL", w.Rows(), out)
}

// offerDocker lets apt install docker.io. The settings keep that engine in the test's own control
// groups.
func (c *container) offerDocker(packages string, flags ...string) {
	c.t.Helper()
	c.useRepository(packages)
	c.write("/etc/systemd/system/docker.service.d/test.conf", `[Service]
Environment=container=test
ExecStartPre=sh -c 'findmnt -nt cgroup,cgroup2 -o target -l | xargs -n1 mount -o remount,bind,rw'
ExecStart=
ExecStart=/usr/sbin/dockerd -H fd:// --containerd=/run/containerd/containerd.sock `+strings.Join(append(flags, engine.Flags("/"+c.group)...), " ")+"\n")
	c.do("rm", "-f", "/usr/local/bin/docker")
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
