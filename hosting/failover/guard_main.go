// This file is the guard's process, which starts the command and obeys its caller. None of its
// waits outlasts the permission to run, or the caller.

package failover

import (
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

// forkAfter is how long processes must outlive a successful command to count as its daemon. The
// end of a pipe takes a moment to notice.
const forkAfter = time.Second

var killed = Outcome{Code: KilledCode, Killed: true}

// GuardMain is the guard process.
func GuardMain() error {
	runtime.LockOSThread() // Pdeathsig comes when the thread that forked ends
	syscall.CloseOnExec(callerFD)
	syscall.CloseOnExec(lockFD)
	syscall.CloseOnExec(timerFD)
	// Signals count only if the caller passes them on. Children would inherit an ignored one.
	signal.Notify(make(chan os.Signal, 1), append(slices.Clone(PassedSignals), syscall.SIGPIPE)...)
	_ = syscall.SetNonblock(callerFD, true) // a read that blocks makes Go's monitor poll for 10 ms
	_ = syscall.SetNonblock(timerFD, true)
	caller, lock := os.NewFile(callerFD, "caller"), os.NewFile(lockFD, "lock")
	defer runtime.KeepAlive(lock)
	from, to := gob.NewDecoder(caller), gob.NewEncoder(caller)
	var s GuardSpec
	if from.Decode(&s) != nil {
		return errors.New("only honeyant run starts this")
	}
	if s.Passes {
		syscall.CloseOnExec(timerFD + 1)
		s.passed = os.NewFile(timerFD+1, "passed")
	}
	if err := adoptOrphans(); err != nil {
		return err
	}
	w := &watch{permission: permission{os.NewFile(timerFD, "permission")}, orders: make(chan order), deaths: make(chan os.Signal, 1)}
	signal.Notify(w.deaths, syscall.SIGCHLD)
	go w.listen(from)
	go w.expire()
	out := w.run(s, lock, func() { _ = to.Encode(message{}) }) // listen notices a caller that has died
	out.Stuck = !finish(s)
	_ = to.Encode(message{Ended: true, Outcome: out}) // as above
	return nil
}

// watch is the state of the guard.
type watch struct {
	permission permission
	orders     chan order
	deaths     chan os.Signal
	looks      chan []process // not nil while one is due
}

// event is an order, a deadline or the outcome of a look. It is empty after a child's end.
type event struct {
	order
	late, looked bool
	seen         []process
}

// look lists the descendants after a pause, unless that is due already. It takes long on a busy
// machine, and must hold up neither a kill nor the orders.
func (w *watch) look(pause time.Duration) {
	if w.looks == nil {
		looks := make(chan []process, 1)
		w.looks = looks
		time.AfterFunc(pause, func() { looks <- descendants() })
	}
}

// listen takes the caller's death for an order to kill.
func (w *watch) listen(from *gob.Decoder) {
	for {
		var o order
		if from.Decode(&o) != nil {
			w.orders <- order{Kill: true}
			return
		}
		w.orders <- o
	}
}

// expire takes the end of the permission for an order to kill.
func (w *watch) expire() {
	w.permission.await()
	w.orders <- order{Kill: true}
}

// next waits for an event, and reports whether the processes may go on. All of the guard's waits
// are this one, so none outlasts the permission.
func (w *watch) next(deadline <-chan time.Time) (e event, allowed bool) {
	select {
	case e.order = <-w.orders:
	case e.seen = <-w.looks:
		e.looked, w.looks = true, nil
	case <-w.deaths:
	case <-deadline:
		e.late = true
	}
	// After a paused machine goes on, the command may die of an I/O error before the timer fires.
	return e, !e.Kill && w.permission.holds()
}

// run returns when all processes have ended, or must be killed.
func (w *watch) run(s GuardSpec, lock *os.File, started func()) Outcome {
	if !w.permission.holds() { // a slow disk has used the time up
		return killed
	}
	helpers, out := w.up(s)
	if out != (Outcome{}) {
		return out
	}
	cmd := &exec.Cmd{Path: s.Path, Args: s.Args, Dir: s.Dir, Env: slices.Concat(os.Environ(), s.Env, s.UserEnv),
		Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr, ExtraFiles: []*os.File{lock},
		SysProcAttr: &syscall.SysProcAttr{Credential: s.User, Setpgid: true, Pdeathsig: syscall.SIGKILL}}
	if s.Passes {
		cmd.ExtraFiles = append(cmd.ExtraFiles, s.passed)
	}
	if err := cmd.Start(); err != nil {
		return Outcome{Error: err.Error()}
	}
	started()
	return w.follow(s, cmd.Process.Pid, helpers)
}

// up runs the hook, and returns the processes that it leaves running. It gets no signals, but a
// stop ends the wait for it.
func (w *watch) up(s GuardSpec) (helpers []process, _ Outcome) {
	if s.Up == "" {
		return nil, Outcome{}
	}
	cmd := hook(s, s.Up)
	if err := cmd.Start(); err != nil {
		return nil, Outcome{Error: "--up: " + err.Error()}
	}
	for deadline := time.After(hookDeadline); ; {
		e, allowed := w.next(deadline)
		switch code, ended := reap(cmd.Process.Pid); {
		case !allowed:
			return nil, killed
		case e.Stop || IsStopSignal(e.Signal):
			return nil, Outcome{Code: 128 + int(cmp.Or(e.Signal, s.StopSignal))}
		case e.late:
			return nil, Outcome{Error: fmt.Sprint("--up did not end within ", hookDeadline)}
		case ended && code != 0:
			return nil, Outcome{Code: code, Error: fmt.Sprint("--up has failed with exit code ", code)}
		case e.looked || ended && childless():
			return e.seen, Outcome{}
		case ended:
			w.look(0)
		}
	}
}

// follow carries out orders while the command or one of its descendants runs.
func (w *watch) follow(s GuardSpec, pid int, helpers []process) (out Outcome) {
	all := stop{command: pid, timeout: s.StopTimeout}
	isDaemon := func(p process) bool {
		return !slices.ContainsFunc(helpers, func(h process) bool { return h.group == p.group })
	}
	var exited time.Time
	var pause time.Duration
	for {
		e, allowed := w.next(nil)
		if !allowed {
			return killed
		}
		if code, ended := reap(pid); ended && exited.IsZero() {
			out.Code, exited = code, time.Now()
		}
		runs := exited.IsZero()
		switch {
		case !runs && childless():
			return out
		case e.Stop || IsStopSignal(e.Signal):
			if all.begin(cmp.Or(e.Signal, s.StopSignal)); runs {
				all.tell(pid, time.Now())
			}
		case e.Signal != 0 && runs:
			_ = syscall.Kill(pid, e.Signal) // it is not reaped yet, so the number is still its own
		case e.looked && all.signal == 0: // the command has ended unasked
			forked := out.Code == 0 && slices.ContainsFunc(e.seen, isDaemon)
			if !forked || time.Since(exited) >= forkAfter {
				out.Forked = forked
				all.begin(s.StopSignal)
			}
		}
		if all.signal != 0 && (e.Stop || !s.Patient || !runs) {
			all.startClock()
		}
		if all.signal != 0 && e.looked && all.step(e.seen) {
			out.Code, out.Overdue = cmp.Or(out.Code, KilledCode), true
			return out
		}
		if e.looked {
			pause = wait.Next(pause, stopPace/16, stopPace)
		}
		if all.signal != 0 || !runs {
			w.look(pause)
		}
	}
}
