// This file kills a command's descendants and runs its stop hook. They may fork meanwhile, so they
// count as gone only when the guard has no child left.

package failover

import (
	"fmt"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// hookDeadline bounds GuardSpec.Up and GuardSpec.Down.
	hookDeadline = 30 * time.Second
	// downAfter is how long GuardSpec.Down waits for killed processes. One that is in a call on a
	// cut-off mount dies only when that call ends, which deathDeadline allows for.
	downAfter     = 200 * time.Millisecond
	deathDeadline = 2 * time.Minute
)

// guards has the process IDs of those that this process runs. A runner of copies has several.
var guards sync.Map

func adoptOrphans() error {
	return os.NewSyscallError("prctl", unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0))
}

// finish kills all descendants and containers, and runs GuardSpec.Down. It reports whether the
// descendants are gone.
func finish(s GuardSpec) bool {
	killAll(downAfter)
	if err := s.Containers.Halt(); err != nil { // the service must move all the same
		fmt.Fprintln(os.Stderr, "honeyant:", err)
	}
	RunDown(s)
	if err := s.Containers.Sweep(); err != nil {
		fmt.Fprintln(os.Stderr, "honeyant:", err)
	}
	return killAll(deathDeadline)
}

func hook(s GuardSpec, line string) *exec.Cmd {
	cmd := exec.Command("/bin/sh", "-c", line)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), s.Env...), os.Stderr, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return cmd
}

// RunDown runs GuardSpec.Down. A failure is only printed: the service must move all the same.
func RunDown(s GuardSpec) {
	if s.Down == "" {
		return
	}
	cmd := hook(s, s.Down)
	err := cmd.Start()
	if err == nil {
		late := time.AfterFunc(hookDeadline, func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) })
		if err = cmd.Wait(); !late.Stop() {
			err = fmt.Errorf("it did not end within %s", hookDeadline)
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "honeyant: --down has failed:", err)
	}
}

// reap collects the children that have ended, and reports whether pid is among them.
func reap(pid int) (code int, ended bool) {
	for {
		var status syscall.WaitStatus
		switch got, _ := syscall.Wait4(-1, &status, syscall.WNOHANG, nil); {
		case got <= 0: // none has ended, or there is none
			return code, ended
		case got == pid && status.Signaled():
			code, ended = 128+int(status.Signal()), true
		case got == pid:
			code, ended = status.ExitStatus(), true
		}
	}
}

// childless does not count other guards, and what runs below them.
func childless() bool {
	var hasGuards bool
	for range guards.Range {
		hasGuards = true
	}
	if hasGuards {
		return len(descendants()) == 0
	}
	_, err := syscall.Wait4(-1, nil, syscall.WNOHANG, nil)
	return err == syscall.ECHILD
}

// killAll repeats until no child is left, because they may fork meanwhile. It reports whether that
// took less than limit.
func killAll(limit time.Duration) bool {
	for began, pause := time.Now(), time.Duration(0); ; time.Sleep(pause) {
		if reap(0); childless() {
			return true
		}
		for _, p := range descendants() {
			_ = syscall.Kill(p.pid, syscall.SIGKILL) // it may have ended
		}
		if time.Since(began) > limit {
			return false
		}
		pause = wait.Next(pause, 2*time.Millisecond, 250*time.Millisecond)
	}
}

type process struct {
	pid, parent, group int
	ignored            uint64 // a bit for each signal
}

func (p process) ignores(s syscall.Signal) bool { return p.ignored>>(s-1)&1 != 0 }

// descendants lists parents before their children, so that none starts a dead child again.
func descendants() []process {
	children := map[int][]process{}
	pids, _ := proc.All() // without it, killAll fails
	for _, pid := range pids {
		status := proc.Of(pid).Status() // Stat would wait for an execve on a cut-off mount
		parent := int(status.Number("PPid", 10))
		_, isGuard := guards.Load(pid)
		if group, err := syscall.Getpgid(pid); err == nil && !isGuard {
			children[parent] = append(children[parent], process{pid, parent, group, status.Number("SigIgn", 16)})
		}
	}
	all := []process{{pid: os.Getpid()}}
	for i := 0; i < len(all); i++ {
		all = append(all, children[all[i].pid]...)
		delete(children, all[i].pid)
	}
	return all[1:]
}
