// A Guard runs a command so that neither it nor its descendants outlive their permission.
//
// The caller starts a second process, the guard, which starts the command. The guard kills
// everything below it when its time runs out or the caller dies. The caller does the same when the
// guard dies. Both adopt orphans, so a process cannot escape by forking twice or by setsid.

package failover

import (
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// GuardArgument is the argument with which this program must call GuardMain.
const GuardArgument = "guard"

// The guard's descriptors.
const callerFD, lockFD, timerFD = 3, 4, 5

// PassedFD is the descriptor of GuardSpec.Pass in the command. The guard has it after its own.
const PassedFD = 4

// GuardSpec says what to run.
type GuardSpec struct {
	Path     string   // of the program
	Args     []string // with its name
	Dir      string   // in which it starts; default: the caller's
	User     *syscall.Credential
	LowPort  bool     // User may listen below 1024; only a service of the colony gets that
	UserEnv  []string // added to the command's environment
	Env      []string // added to that of the command and the hooks
	Up, Down string   // shell commands that run before and after it, as the caller's user

	Containers compose.Project // are killed before Down

	StopSignal  syscall.Signal // for Stop, and for the processes that the command leaves behind
	StopTimeout time.Duration  // from a process's stop signal to SIGKILL; twice that for all
	Patient     bool           // after Signal, that time counts only from the command's end

	Passes bool // see Pass
	passed *os.File
}

// Pass gives the command an open file, which the hooks do not get.
func (s *GuardSpec) Pass(f *os.File) { s.Passes, s.passed = true, f }

// Outcome is how a command ended. Its descendants are gone by then, and GuardSpec.Down has run.
type Outcome struct {
	Code    int    // as a shell reports it
	Killed  bool   // its permission ran out, or Kill was called
	Overdue bool   // some processes did not stop within GuardSpec.StopTimeout, and were killed
	Forked  bool   // unasked, it exited with 0 and left processes behind
	Error   string // why it did not run properly
	Stuck   bool   // some descendants outlive SIGKILL
	Crash   string // how a container has crashed, since Compose exits with 0 then
}

// KilledCode is what a shell reports of a killed process.
const KilledCode = 128 + int(syscall.SIGKILL)

// order is a message to the guard. Messages are in gob, since arguments need not be UTF-8.
type order struct {
	Signal syscall.Signal
	Stop   bool
	Kill   bool
}

// message comes from the guard: one for the start, and one for the end.
type message struct {
	Ended   bool
	Outcome Outcome
}

// Guard is a command under a guard. One goroutine at a time may give it orders.
type Guard struct {
	Pid int // of the guard's process

	orders     *gob.Encoder
	permission permission
	started    chan struct{}
	ended      chan Outcome
}

// StartGuard runs the command until the given time, unless Extend is called. The guard and the
// command inherit lock. If the guard dies, all of the caller's children are killed, except
// its other guards.
func StartGuard(s GuardSpec, lock *Lock, until time.Time) (*Guard, error) {
	permitted, err := newPermission(until)
	if err != nil {
		return nil, err
	}
	p, err := startGuard(s, lock, permitted)
	if err != nil {
		return nil, errors.Join(err, permitted.timer.Close())
	}
	return p, nil
}

func startGuard(s GuardSpec, lock *Lock, permitted permission) (*Guard, error) {
	err := errors.Join(adoptOrphans(), lock.mark(true))
	if err == nil && s.Down != "" {
		err = lock.sync()
	}
	if err != nil {
		return nil, err
	}
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socketpair", err)
	}
	ours, theirs := os.NewFile(uintptr(pair[0]), "guard"), os.NewFile(uintptr(pair[1]), "caller")
	defer theirs.Close()
	// After an upgrade, the program on disk is another one. In a session of its own, the guard
	// survives a signal to the caller's process group.
	cmd := &exec.Cmd{Path: proc.Self.Program(), Args: []string{os.Args[0], GuardArgument}, ExtraFiles: []*os.File{theirs, lock.file, permitted.timer},
		Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr, SysProcAttr: &syscall.SysProcAttr{Setsid: true}}
	if s.Passes {
		cmd.ExtraFiles = append(cmd.ExtraFiles, s.passed)
	}
	if err := cmd.Start(); err != nil {
		return nil, errors.Join(err, ours.Close())
	}
	guards.Store(cmd.Process.Pid, true)
	p := &Guard{Pid: cmd.Process.Pid, orders: gob.NewEncoder(ours), permission: permitted, started: make(chan struct{}), ended: make(chan Outcome, 1)}
	p.send(s)
	go func() {
		defer ours.Close()
		defer permitted.timer.Close()
		var n message
		for from := gob.NewDecoder(ours); from.Decode(&n) == nil && !n.Ended; {
			close(p.started)
		}
		err := cmd.Wait()
		guards.Delete(cmd.Process.Pid)
		if !n.Ended {
			n.Outcome = Outcome{Error: fmt.Sprint("the guard process has died: ", err), Stuck: !finish(s)}
		}
		_ = lock.mark(false) // at worst, Down runs once more
		p.ended <- n.Outcome
	}()
	return p, nil
}

// send ignores errors: a guard that has gone has an outcome.
func (p *Guard) send(message any) { _ = p.orders.Encode(message) }

// Extend lets the command run until the given time, unless its time has run out.
func (p *Guard) Extend(until time.Time) { p.permission.extend(until) }

// Signal passes a signal to the command. One that IsStopSignal reaches its descendants too, as with
// Stop.
func (p *Guard) Signal(s syscall.Signal) { p.send(order{Signal: s}) }

// Stop sends the command and its descendants GuardSpec.StopSignal, and kills those that take too
// long. Their permission must be extended meanwhile.
func (p *Guard) Stop() { p.send(order{Stop: true}) }

// Kill ends the command and its descendants at once.
func (p *Guard) Kill() { p.send(order{Kill: true}) }

// Started is closed once GuardSpec.Up has succeeded and the command runs.
func (p *Guard) Started() <-chan struct{} { return p.started }

// Ended delivers the outcome, once.
func (p *Guard) Ended() <-chan Outcome { return p.ended }

// IsStopSignal reports whether a signal asks a program to end.
func IsStopSignal(s syscall.Signal) bool {
	return s == syscall.SIGTERM || s == syscall.SIGINT || s == syscall.SIGQUIT
}

// PassedSignals are those that a caller should pass on.
var PassedSignals = []os.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH}
