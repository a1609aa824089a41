// Package failover tests honeyant run with real daemons and processes. Times are checked in
// test/sim, and databases in test/torture.
package failover

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/provision/localcluster"
)

const patience = 2 * time.Minute

// service tells the file $1 what happens to it. Its child leaves the session.
const service = `log() { echo "$*" >>"$events"; }; events=$1
trap 'log hup $2' HUP; trap 'log int $2; exit 0' INT; trap 'exit 42' TERM
setsid sleep 600 & echo $! >"$events.child"
echo "$2" >>"$3/starts" && log start $2 $(id -un)
while :; do wait; done`

func TestRun(t *testing.T) {
	if testing.Short() {
		t.Skip("run by make suite NAME=mounts")
	}
	c := localcluster.Start(t, localcluster.Options{})
	a, b := c.Machines[1], c.Machines[2]
	c.Until(patience, "the newest format level", func() bool {
		r, err := a.Call(localcluster.CallLimit, "upgrade", "--finish")
		return err == nil && r.Code == 0
	})
	c.Must(localcluster.Run("install", "-d", "-o", "nobody", a.Mount+"/app", c.Dir+"/local"))
	events := c.Dir + "/local/events"
	c.Must(localcluster.Run("install", "-m", "666", os.DevNull, events))
	read := func(path string) string { raw, _ := os.ReadFile(path); return string(raw) }
	seen := ""
	happens := func(lines ...string) {
		t.Helper()
		seen += strings.Join(lines, "\n") + "\n"
		c.Until(patience, lines[len(lines)-1], func() bool { return len(read(events)) >= len(seen) })
		if got := read(events); got != seen {
			t.Fatalf("got:\n%swant:\n%s", got, seen)
		}
	}
	run := func(m *localcluster.Machine) *localcluster.Process {
		hook := func(name string) string { return fmt.Sprintf("echo %s %s >>%s", name, m.Name, events) }
		return m.Spawn(m.Command(context.Background(), m.Program, "run", "--dir", m.Dir, "--one", m.Mount+"/app", "--timeout", "5m",
			"--user", "nobody", "--stop-signal", "int", "--up", hook("up"), "--down", hook("down"),
			"--", "sh", "-c", service, "sh", events, m.Name, m.Mount+"/app"), m.Log)
	}
	child := func() (pid int) { fmt.Sscan(read(events+".child"), &pid); return pid }
	standsBy := func(m *localcluster.Machine) {
		c.Until(patience, m.Name+" to stand by", func() bool {
			var all []api.ServiceStatus
			m.Ask(patience, &all, "service", "ls")
			return len(all) == 1 && all[0].Path == m.Mount+"/app" && all[0].State == "running" && slices.Contains(all[0].Standby, m.Name)
		})
	}

	for dir, want := range map[string]string{c.Dir: "not inside a mount", a.Mount + "/none": "not exist", a.Mount: "whole volume"} {
		if out, err := exec.Command(a.Program, "--dir", a.Dir, "run", "--one", dir, "true").CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
			t.Errorf("--one %s: %v: %s", dir, err, out)
		}
	}

	first := run(a)
	happens("up n2", "start n2 nobody")
	if r, _ := a.Call(patience, "service", "handover"); r.Code != 2 || !strings.Contains(r.Errs, "no other machine stands by") {
		t.Errorf("a hand-over to nobody: %+v", r)
	}
	second := run(b)
	standsBy(b)

	a.Crash()
	a.Start()
	first.Signal(syscall.SIGHUP)
	happens("hup n2")

	a.AwaitMount()
	standsBy(b)
	if r := a.OK("service", "handover"); !strings.Contains(r.Out, "n3") {
		t.Errorf("the hand-over says: %s", r.Out)
	}
	happens("int n2", "down n2", "up n3", "start n3 nobody")
	if host, err := door.ServiceAddress(a.Mount+"/app", "80", "")(t.Context()); err != nil || host != strings.Split(b.Address, ":")[0]+":80" {
		t.Errorf("the gateway is sent to %q, %v", host, err)
	}

	orphan := child()
	second.Signal(syscall.SIGKILL)
	happens("down n3")
	second = run(b)
	happens("down n3", "up n3", "start n3 nobody")
	if syscall.Kill(orphan, 0) == nil {
		t.Error("a descendant has outlived the runner")
	}

	second.Signal(syscall.SIGTERM)
	happens("down n3", "up n2", "start n2 nobody")
	first.Signal(syscall.SIGTERM)
	for _, p := range []*localcluster.Process{first, second} {
		if !p.Exited(patience) || p.Cmd.ProcessState.ExitCode() != 42 {
			t.Errorf("a runner ends with %v", p.Cmd.ProcessState)
		}
	}
	if got := read(filepath.Join(c.Machines[0].Mount, "app/starts")); got != "n2\nn3\nn3\nn2\n" {
		t.Errorf("the directory has %q", got)
	}
	reportsProblems(t, c)
}

// reportsProblems has a hand-over kill a command, and then runs one that forks.
func reportsProblems(t *testing.T, c *localcluster.Colony) {
	a, b := c.Machines[1], c.Machines[2]
	c.Must(localcluster.Run("install", "-d", "-m", "777", a.Mount+"/deaf"))
	run := func(m *localcluster.Machine, script string) []string {
		return []string{"run", "--dir", m.Dir, "--one", m.Mount + "/deaf", "--timeout", "5m", "--stop-timeout", "1s", "--user", "54321:54322", "--", "sh", "-c", script, m.Mount + "/deaf"}
	}
	var runners []*localcluster.Process
	for _, m := range []*localcluster.Machine{a, b} {
		args := run(m, `trap '' TERM; echo $(id -u):$(id -G) >>"$0/ids"; sleep 600`)
		runners = append(runners, m.Spawn(m.Command(context.Background(), m.Program, args...), m.Log))
	}
	started := func(ids string) {
		c.Until(patience, "the command", func() bool { raw, _ := os.ReadFile(a.Mount + "/deaf/ids"); return string(raw) == ids })
	}
	started("54321:54322\n")
	c.Until(patience, "a machine to stand by", func() bool {
		var all []api.ServiceStatus
		a.Ask(patience, &all, "service", "ls")
		return slices.ContainsFunc(all, func(s api.ServiceStatus) bool { return s.State == "running" && len(s.Standby) == 1 })
	})
	says := func(code int, want string, args ...string) {
		t.Helper()
		if r, _ := a.Call(patience, args...); r.Code != code || !strings.Contains(strings.Join(strings.Fields(r.Out+r.Errs), " "), want) {
			t.Errorf("%s: %+v; want %d and %q", args, r, code, want)
		}
	}
	says(1, "did not stop within 1s", "service", "handover", a.Mount+"/deaf")
	says(0, "running, was killed", "service", "ls")
	started("54321:54322\n54321:54322\n")
	for _, p := range runners {
		p.Signal(syscall.SIGTERM)
	}
	killed := func(p *localcluster.Process) bool { return p.Exited(patience) && p.Cmd.ProcessState.ExitCode() == 137 }
	if first, second := killed(runners[0]), killed(runners[1]); !first && !second {
		t.Error("no runner tells of the kill by its exit code")
	}
	says(1, "Keep it in the foreground", run(a, "sleep 600 &")...)
	says(0, "The service in /deaf was stopped, since its command forks.", "status")
}
