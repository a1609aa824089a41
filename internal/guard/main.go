package guard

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
)

// killedCode is what a shell reports of a killed process.
const killedCode = 128 + int(syscall.SIGKILL)

// Main is the guard process.
func Main() error {
	runtime.LockOSThread() // Pdeathsig comes when the thread that forked ends
	syscall.CloseOnExec(callerFD)
	syscall.CloseOnExec(lockFD)
	// Signals count only if the caller passes them on. Children would inherit an ignored one.
	signal.Notify(make(chan os.Signal, 1), append(slices.Clone(Signals), syscall.SIGPIPE)...)
	caller, lock := os.NewFile(callerFD, "caller"), os.NewFile(lockFD, "lock")
	defer runtime.KeepAlive(lock)
	from, to := gob.NewDecoder(caller), gob.NewEncoder(caller)
	var s Spec
	var d time.Duration
	if cmp.Or(from.Decode(&s), from.Decode(&d)) != nil {
		return errors.New("only honeyant run starts this")
	}
	if err := adoptOrphans(); err != nil {
		return err
	}
	w := &watch{until: time.Now().Add(d), orders: make(chan order), deaths: make(chan os.Signal, 1)}
	signal.Notify(w.deaths, syscall.SIGCHLD)
	go w.listen(from)
	out := w.run(s, lock, func() { _ = to.Encode(news{}) }) // listen notices a caller that has died
	out.Stuck = !finish(s)
	_ = to.Encode(news{Ended: true, Outcome: out}) // as above
	return nil
}

// watch is the state of the guard.
type watch struct {
	until  time.Time
	orders chan order
	deaths chan os.Signal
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

// run returns when the command has ended, or must be killed.
func (w *watch) run(s Spec, lock *os.File, started func()) Outcome {
	if !time.Now().Before(w.until) { // a slow disk has used the time up
		return Outcome{Code: killedCode, Killed: true}
	}
	if s.Up != "" {
		up := hook(s, s.Up)
		if err := up.Start(); err != nil {
			return Outcome{Error: "--up: " + err.Error()}
		}
		out, ended := w.await(up.Process.Pid, time.After(hookDeadline))
		if ended && out.Code != 0 && !out.Killed {
			out.Error = fmt.Sprint("--up has failed with exit code ", out.Code)
		}
		if out != (Outcome{}) {
			return out
		}
	}
	cmd := &exec.Cmd{Path: s.Path, Args: s.Args, Env: slices.Concat(os.Environ(), s.Env, s.UserEnv),
		Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr, ExtraFiles: []*os.File{lock},
		SysProcAttr: &syscall.SysProcAttr{Credential: s.User, Setpgid: true, Pdeathsig: syscall.SIGKILL}}
	if err := cmd.Start(); err != nil {
		return Outcome{Error: err.Error()}
	}
	started()
	out, _ := w.await(cmd.Process.Pid, nil)
	return out
}

// await follows orders while a child runs, and reports whether that ended. Only a hook has a
// deadline. It gets no signals, but one that stops ends the wait.
func (w *watch) await(pid int, deadline <-chan time.Time) (_ Outcome, ended bool) {
	for {
		select {
		case <-w.deaths:
			if code, ended := reap(pid); ended {
				// After a pause, the command may die of an I/O error before the timer fires.
				return Outcome{Code: code, Killed: !time.Now().Before(w.until)}, true
			}
		case <-time.After(time.Until(w.until)):
			return Outcome{Code: killedCode, Killed: true}, false
		case <-deadline:
			return Outcome{Error: fmt.Sprint("--up did not end within ", hookDeadline)}, false
		case o := <-w.orders:
			switch {
			case o.Kill || !time.Now().Before(w.until):
				return Outcome{Code: killedCode, Killed: true}, false
			case o.Extend > 0:
				w.until = time.Now().Add(o.Extend)
			case deadline == nil:
				_ = syscall.Kill(pid, o.Signal) // it is not reaped yet, so the number is still its own
			case Stops(o.Signal):
				return Outcome{Code: 128 + int(o.Signal)}, false
			}
		}
	}
}
