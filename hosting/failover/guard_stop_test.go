package failover

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"
)

// server returns a shell command that runs onTerm at SIGTERM, and makes the file ready when it can.
func server(onTerm string) string {
	return fmt.Sprintf(`sh -c 'trap "%s" TERM; echo $$ >ready; while :; do sleep 0.02; done' 2>/dev/null`, onTerm)
}

var (
	saves = server("sleep 0.3; echo saved >>log; exit 0")
	deaf  = server("echo heard >>log")
)

const (
	untilReady   = "until [ -s ready ]; do sleep 0.02; done"
	saved        = "up 7\nsaved\ndown 7\n"
	heardSignals = "up 7\nheard\ndown 7\n"
)

func ready(t *testing.T) (pid int) {
	t.Helper()
	until(t, "the server", func() bool { _, err := fmt.Sscanln(read("ready"), &pid); return err == nil })
	return pid
}

func TestAllProcessesGetTimeToStop(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		stop   func(*Guard)
		code   int
	}{
		"a script without exec":  {saves + "; exit 9", (*Guard).Stop, 143},
		"the same, by a signal":  {saves + "; exit 9", func(p *Guard) { p.Signal(syscall.SIGTERM) }, 143},
		"a script that waits":    {"trap : TERM; " + saves, (*Guard).Stop, 0},
		"a session of its own":   {"setsid " + saves + "; exit 9", (*Guard).Stop, 143},
		"a job that ignores INT": {saves + " & wait", func(p *Guard) { p.Signal(syscall.SIGINT) }, 130},
		"a command that fails":   {saves + " & " + untilReady + "; exit 3", func(*Guard) {}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			p := start(t, shell(c.script))
			pid := ready(t)
			c.stop(p)
			ended(t, p, Outcome{Code: c.code}, saved, pid)
		})
	}
}

func TestASuspendedProcessStops(t *testing.T) {
	p := start(t, shell("exec "+saves))
	pid := ready(t)
	check(t, syscall.Kill(pid, syscall.SIGSTOP))
	p.Stop()
	until(t, "its data", func() bool { return read("log") == saved })
	<-p.Ended()
}

// As with PostgreSQL behind a script: the server ends its worker itself, when it is ready for that.
func TestWorkersAreLeftToTheirServer(t *testing.T) {
	s := shell(`sh -c "$1" sh "$2"; exit 9`)
	s.Args = append(s.Args, "sh", `trap 'sleep 0.6; kill -9 $!; wait; echo saved >>log; exit' TERM; setsid sh -c "$1" & wait`, "exec "+deaf)
	p := start(t, s)
	pid := ready(t)
	p.Stop()
	ended(t, p, Outcome{Code: 143}, saved, pid)
}

func TestWhatOutlastsTheTimeoutIsKilled(t *testing.T) {
	// These ignore the signal, so no load can make them late with an answer to it.
	ignores := server("")
	for name, c := range map[string]struct {
		script string
		code   int
		least  time.Duration
	}{
		"the command":             {"exec " + ignores, 137, 1},
		"its child":               {ignores + "; exit 9", 143, 1},
		"a worker, in extra time": {"trap '' TERM; setsid " + ignores, 137, 2},
	} {
		t.Run(name, func(t *testing.T) {
			s := shell(c.script)
			s.StopTimeout = 300 * time.Millisecond
			p := start(t, s)
			pid := ready(t)
			began := time.Now()
			p.Stop()
			if ended(t, p, Outcome{Code: c.code, Overdue: true}, bothHooks, pid); time.Since(began) < c.least*s.StopTimeout {
				t.Errorf("killed after %s", time.Since(began))
			}
		})
	}
}

// A patient stop kills nothing while the command lives, so the worker has all the time it needs.
func TestAWorkerGetsTheSignalAfterTheTimeout(t *testing.T) {
	s := shell("trap : TERM; setsid " + saves + "; until [ -e go ]; do sleep 0.02; done")
	s.StopTimeout, s.Patient = 50*time.Millisecond, true
	p := start(t, s)
	pid := ready(t)
	p.Signal(syscall.SIGTERM)
	until(t, "its data", func() bool { return read("log") != "up 7\n" })
	check(t, os.WriteFile("go", nil, 0o600))
	ended(t, p, Outcome{}, saved, pid)
}

func TestAStopDoesNotOutlastThePermission(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		stop   func(*Guard)
		end    func(*Guard)
	}{
		"kill":            {deaf + "; exit 9", (*Guard).Stop, (*Guard).Kill},
		"its time is up":  {deaf + "; exit 9", (*Guard).Stop, func(p *Guard) { p.Extend(in(10 * time.Millisecond)) }},
		"after a failure": {deaf + " & " + untilReady + "; exit 3", func(*Guard) {}, func(p *Guard) { p.Extend(in(10 * time.Millisecond)) }},
	} {
		t.Run(name, func(t *testing.T) {
			p := start(t, shell(c.script))
			pid := ready(t)
			c.stop(p)
			until(t, "the signal", func() bool { return read("log") == "up 7\nheard\n" })
			c.end(p)
			ended(t, p, Outcome{Code: 137, Killed: true}, heardSignals, pid)
		})
	}
}

func TestACommandThatForks(t *testing.T) {
	p := start(t, shell("setsid "+saves+" & "+untilReady))
	ended(t, p, Outcome{Forked: true}, saved, ready(t))

	s := shell("true")
	s.Up += "; " + saves + " & " + untilReady // what the hook leaves is not the command's
	p = start(t, s)
	ended(t, p, Outcome{}, saved, ready(t))
}
