package failover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// patience bounds waits that take milliseconds on an idle machine.
const patience = time.Minute

// TestMain makes this program the guard, or a caller that a test can kill.
func TestMain(m *testing.M) {
	var err error
	switch os.Args[len(os.Args)-1] {
	case GuardArgument:
		err = GuardMain()
	case "caller":
		var lock *Lock
		if lock, err = TakeLock(context.Background(), "lock", func() {}); err == nil {
			if _, err = StartGuard(shell(family), lock, in(time.Hour)); err == nil {
				time.Sleep(patience)
			}
		}
	default:
		os.Exit(m.Run())
	}
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

// family has a child, and a grandchild that has left its parent and its session. It writes their
// numbers to the file pids, after its own and its parent's.
const family = `sleep 600 & child=$!
orphan=$(setsid sh -c 'sleep 600 >/dev/null & echo $!')
echo $PPID $$ $child $orphan >new; mv new pids; wait`

func shell(script string) GuardSpec {
	return GuardSpec{Path: "/bin/sh", Args: []string{"sh", "-c", script}, Up: "echo up $EPOCH >>log", Down: "echo down $EPOCH >>log", Env: []string{"EPOCH=7"},
		StopSignal: syscall.SIGTERM, StopTimeout: time.Hour}
}

const bothHooks = "up 7\ndown 7\n"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func in(d time.Duration) time.Time { return time.Now().Add(d) }

// start runs s in a new working directory.
func start(t *testing.T, s GuardSpec) *Guard {
	t.Helper()
	t.Chdir(t.TempDir())
	lock, err := TakeLock(t.Context(), "lock", nil)
	check(t, err)
	t.Cleanup(func() { lock.Close() })
	p, err := StartGuard(s, lock, in(time.Hour))
	check(t, err)
	t.Cleanup(p.Kill)
	return p
}

func read(name string) string {
	raw, _ := os.ReadFile(name)
	return string(raw)
}

func until(t *testing.T, what string, ready func() bool) {
	t.Helper()
	for began := time.Now(); !ready(); time.Sleep(5 * time.Millisecond) {
		if time.Since(began) > patience {
			t.Fatal("waited in vain for ", what)
		}
	}
}

// pids returns the guard and the family.
func pids(t *testing.T) (all []int) {
	t.Helper()
	until(t, "the command", func() bool { return read("pids") != "" })
	for field := range strings.FieldsSeq(read("pids")) {
		pid, err := strconv.Atoi(field)
		check(t, err)
		all = append(all, pid)
	}
	return all
}

func ended(t *testing.T, p *Guard, want Outcome, log string, gone ...int) {
	t.Helper()
	select {
	case got := <-p.Ended():
		if want.Error != "" && strings.Contains(got.Error, want.Error) {
			got.Error = want.Error
		}
		if got != want || read("log") != log {
			t.Errorf("%+v after %q, want %+v after %q", got, read("log"), want, log)
		}
	case <-time.After(patience):
		t.Fatal("the command does not end")
	}
	allGone(t, gone)
}

func allGone(t *testing.T, pids []int) {
	t.Helper()
	for _, pid := range pids {
		if syscall.Kill(pid, 0) != syscall.ESRCH {
			t.Errorf("process %d of %v lives", pid, pids)
		}
	}
}

func TestTheCommandRunsBetweenItsHooks(t *testing.T) {
	s := shell(`echo "$EPOCH $1" >>log; exit 42`)
	s.Args = append(s.Args, "sh", "a \xff $b")
	p := start(t, s)
	ended(t, p, Outcome{Code: 42}, "up 7\n7 a \xff $b\ndown 7\n")
	<-p.Started()
}

func TestSignalsPass(t *testing.T) {
	p := start(t, shell(`trap 'echo hup >>log' HUP; trap 'exit 3' INT; `+family+`; wait`))
	all := pids(t)
	check(t, syscall.Kill(all[0], syscall.SIGTERM)) // the guard drops it
	p.Signal(syscall.SIGHUP)
	until(t, "SIGHUP", func() bool { return strings.Contains(read("log"), "hup") })
	p.Signal(syscall.SIGINT)
	ended(t, p, Outcome{Code: 3}, "up 7\nhup\ndown 7\n", all...)
}

func TestNothingOutlivesTheCommand(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(p *Guard, guard int)
		want Outcome
	}{
		"a signal":       {func(p *Guard, _ int) { p.Signal(syscall.SIGTERM) }, Outcome{Code: 143}},
		"kill":           {func(p *Guard, _ int) { p.Kill() }, Outcome{Code: 137, Killed: true}},
		"its time is up": {func(p *Guard, _ int) { p.Extend(in(10 * time.Millisecond)) }, Outcome{Code: 137, Killed: true}},
		"the guard dies": {func(_ *Guard, guard int) { syscall.Kill(guard, syscall.SIGKILL) }, Outcome{Error: "guard process has died"}},
	} {
		t.Run(name, func(t *testing.T) {
			p := start(t, shell(family))
			all := pids(t)
			c.end(p, all[0])
			ended(t, p, c.want, bothHooks, all...)
		})
	}
}

func TestNothingOutlivesTheCaller(t *testing.T) {
	t.Chdir(t.TempDir())
	caller := exec.Command("/proc/self/exe", "caller")
	caller.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	check(t, caller.Start())
	all := pids(t)
	lock, err := TakeLock(t.Context(), "lock", func() { check(t, syscall.Kill(-caller.Process.Pid, syscall.SIGKILL)) })
	check(t, err)
	defer lock.Close()
	if caller.Wait(); !lock.Unclean || read("log") != bothHooks {
		t.Errorf("unclean: %v, after %q", lock.Unclean, read("log"))
	}
	allGone(t, all[1:])
	killAll(patience) // reaps the guard, if this process has adopted it
}

// If both die at once, the kernel kills the command, and the lock keeps a second one from starting.
func TestSurvivorsKeepTheLock(t *testing.T) {
	t.Chdir(t.TempDir())
	check(t, adoptOrphans())
	defer killAll(patience)
	caller := exec.Command("/proc/self/exe", "caller")
	check(t, caller.Start())
	all := pids(t)
	check(t, caller.Process.Signal(syscall.SIGSTOP))
	var status syscall.WaitStatus
	_, err := syscall.Wait4(caller.Process.Pid, &status, syscall.WUNTRACED, nil)
	check(t, errors.Join(err, syscall.Kill(all[0], syscall.SIGKILL), caller.Process.Kill()))
	until(t, "the command's death", func() bool { reap(0); return syscall.Kill(all[1], 0) != nil })
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if _, err := TakeLock(ctx, "lock", cancel); !errors.Is(err, context.Canceled) {
		t.Errorf("the lock is free: %v", err)
	}
}

func TestACommandThatCannotStart(t *testing.T) {
	s := shell("echo ran >>log")
	s.Up += "; exit 5"
	ended(t, start(t, s), Outcome{Code: 5, Error: "--up has failed with exit code 5"}, bothHooks)

	s.Up = family
	p := start(t, s)
	all := pids(t)
	p.Signal(syscall.SIGHUP)
	p.Signal(syscall.SIGTERM)
	ended(t, p, Outcome{Code: 143}, "down 7\n", all...)

	s = shell("")
	s.Path = filepath.Join(t.TempDir(), "missing")
	ended(t, start(t, s), Outcome{Error: "no such file"}, bothHooks)
}

// A read that blocks its thread costs the guard some 35 wake-ups for each order.
func TestTheGuardWaitsForOrdersInNoThread(t *testing.T) {
	p := start(t, shell(family))
	all := pids(t)
	info := proc.Fields(read(fmt.Sprint(proc.Of(all[0]), "/fdinfo/", callerFD)))
	if info.Number("flags", 8)&syscall.O_NONBLOCK == 0 {
		t.Errorf("its socket blocks: %s", info)
	}
	p.Kill()
	ended(t, p, killed, bothHooks, all...)
}

func TestTheDeathOfOneGuardSparesAnother(t *testing.T) {
	other := start(t, shell("sleep 600"))
	<-other.Started()
	dying := start(t, shell(family))
	until(t, "the family", func() bool { return read("pids") != "" })
	check(t, syscall.Kill(dying.Pid, syscall.SIGKILL))
	if out := <-dying.Ended(); out.Stuck || out.Error == "" {
		t.Errorf("the outcome is %+v", out)
	}
	for pid := range strings.FieldsSeq(read("pids")) {
		if _, err := os.Stat("/proc/" + pid); err == nil {
			t.Errorf("the process %s is left", pid)
		}
	}
	other.Stop()
	if out := <-other.Ended(); out.Error != "" || out.Code != 128+int(syscall.SIGTERM) {
		t.Errorf("the other command has ended with %+v", out)
	}
}
