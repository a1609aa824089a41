//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/lifecycle"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/supervisor"
	"github.com/honeyant/honeyant/internal/host/memlimit"
)

// runFlags are those of honeyant run.
type runFlags struct {
	one, user, up, down, stopSignal string
	timeout, stopTimeout            time.Duration
	patient                         bool // --stop-timeout is not given
	port                            int
	stored                          bool // it is one of the colony's services

	// Only such a one has a definition, and the machine's latest report on it.
	def      *spec.Service
	latest   func() spec.ServiceReport
	data     *supervisor.DataWatch
	replaced func() bool // see failover.Runner
}

func newRun(o *options) *cobra.Command {
	var f runFlags
	c := &cobra.Command{
		Use: "run --one DIR [flags] -- COMMAND [ARGUMENT...]", Short: "Run a service on one machine, and on another if that fails",
		Long: "Start the same line on several machines. One becomes the owner of DIR and runs the command; the others stand by. " +
			"If that machine fails, another runs the command within 10 s. The old command and its descendants are killed, " +
			"and nothing that they write reaches DIR.\n\n" +
			"Signals are passed to the command. TERM, INT, QUIT and a hand-over stop its descendants too, and those that " +
			"outlast --stop-timeout are killed. Without that flag, only a hand-over limits the time of the command itself.\n\n" +
			"The command must stay in the foreground. When it ends, DIR is released, and this program exits with its exit code. " +
			"`honeyant help run-one` has a systemd unit.",
		Example: "  honeyant run --one /srv/colony/app -- /usr/local/bin/app --data /srv/colony/app\n" +
			"  honeyant run --one /srv/colony/app --user app \\\n" +
			"    --up 'ip address replace 10.0.0.50/24 dev eth0' \\\n" +
			"    --down 'ip address del 10.0.0.50/24 dev eth0' -- /usr/local/bin/app",
		DisableFlagsInUseLine: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			f.patient = !cmd.Flags().Changed("stop-timeout")
			spec, err := f.check(args)
			if err != nil {
				return err
			}
			go memlimit.Trim(cmd.Context())
			code, err := f.run(cmd.Context(), o, spec)
			if err == nil && code != 0 {
				return command.Silent(code)
			}
			return err
		},
	}
	c.Flags().SetInterspersed(false) // what follows the command's name is the command's
	c.Flags().StringVar(&f.one, "one", "", "directory on a mount that holds the service's data")
	c.Flags().StringVar(&f.user, "user", "", "run the command as USER or USER:GROUP, by name or number")
	c.Flags().StringVar(&f.up, "up", "", "shell command to run before the command starts, such as adding an address")
	c.Flags().StringVar(&f.down, "down", "", "shell command to run after it has ended or was killed")
	c.Flags().StringVar(&f.stopSignal, "stop-signal", "TERM", "signal for a hand-over, and for processes that the command leaves behind")
	command.DurationVar(c.Flags(), &f.stopTimeout, "stop-timeout", failover.DefaultStopTimeout, "time that a process gets to stop before it is killed")
	command.DurationVar(c.Flags(), &f.timeout, "timeout", failover.DefaultTimeout, "silence after which another machine takes over; the same on all machines; honeyant patience may raise it")
	c.Flags().IntVar(&f.port, "port", 0, "TCP port of the command at 127.0.0.1; if it stops answering, the command is restarted, and then moved")
	return c
}

// check finds mistakes now, and not when a machine that has stood by for months is needed.
func (f *runFlags) check(args []string) (s failover.GuardSpec, err error) {
	stop := unix.SignalNum("SIG" + strings.TrimPrefix(strings.ToUpper(f.stopSignal), "SIG"))
	switch {
	case f.one == "" || len(args) == 0:
		return s, command.Usagef("name a directory and a command: honeyant run --one DIR -- COMMAND")
	case stop == 0:
		return s, command.Usagef("--stop-signal %q: want the name of a signal, such as TERM or INT", f.stopSignal)
	case f.timeout < failover.LeastTimeout || f.timeout > time.Hour:
		return s, command.Usagef("--timeout %s: want %s to 1h; less would stop the service at each change of leader", f.timeout, failover.LeastTimeout)
	case f.stopTimeout < time.Second || f.stopTimeout > 24*time.Hour:
		return s, command.Usagef("--stop-timeout %s: want 1s to 24h", f.stopTimeout)
	case f.port < 0 || f.port > math.MaxUint16:
		return s, command.Usagef("--port %d: want 1 to 65535", f.port)
	}
	if err := checkNoShellLine(".", args); err != nil {
		return s, err
	}
	s = failover.GuardSpec{Args: args, Up: f.up, Down: f.down, StopSignal: stop, StopTimeout: f.stopTimeout, Patient: f.patient}
	if s.Path, err = exec.LookPath(args[0]); err != nil {
		return s, command.Usagef("cannot run %q: %w. Install it on this machine, or give its full path", args[0], errors.Unwrap(err))
	}
	if f.user != "" {
		if s.User, s.UserEnv, err = credential(f.user); err != nil {
			return s, command.Usagef("--user: %w", err)
		}
		if id := os.Geteuid(); id != 0 && id == int(s.User.Uid) && os.Getegid() == int(s.User.Gid) {
			s.User = nil // only root may set the groups
		}
	}
	return s, nil
}

func (f *runFlags) run(ctx context.Context, o *options, spec failover.GuardSpec) (code int, err error) {
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, failover.PassedSignals...)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // a log that has gone is no reason to move
	defer signal.Stop(signals)
	dir, err := f.directory()
	if err != nil {
		return 0, err
	}
	daemon := o.client()
	place, err := failover.Find(ctx, daemon, dir)
	if err != nil {
		return 0, err
	}
	go stayInMemory()
	// With more processors, each report would also wake a thread to look for work.
	before := runtime.GOMAXPROCS(1)
	defer runtime.GOMAXPROCS(before)
	stderr := lifecycle.NewLogQueue(os.Stderr)
	defer stderr.Flush()
	say := func(text string) { fmt.Fprintln(stderr, command.Clean("honeyant: "+dir+": "+text)) }
	if place.Warning != "" {
		say(place.Warning)
		place.Warning = "" // the place is part of each report
	}
	lock, err := failover.TakeLock(ctx, filepath.Join(o.dir, "run", fmt.Sprintf("%d.lock", place.Dir)), func() {
		say("waiting for another honeyant run on this machine, or for the processes that it has left")
	})
	if err == nil {
		defer lock.Close()
	}
	if ctx.Err() != nil { // stopped before it stood by
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	if f.stored {
		spec.Dir, spec.Containers = dir, f.data.Protect(compose.Of(dir, spec.Args))
	}
	if err := spec.Containers.End(); err != nil { // after a power cut, the engine starts them again
		return 0, err
	}
	if lock.Unclean {
		failover.RunDown(spec)
	}
	colony := failover.Client{Call: daemon.Call, Place: place, Timeout: f.timeout, Forward: f.stored}
	if f.port != 0 {
		colony.Health = &failover.Health{Port: f.port, Check: new(failover.PortCheck).Check}
	}
	machine := &supervisor.Candidate{Dir: dir, Latest: f.latest, Containers: spec.Containers.Processes}
	f.standFor(ctx, &colony, machine)
	r := failover.Runner{Colony: colony, Timeout: f.timeout, StopSignal: spec.StopSignal, StopTimeout: spec.StopTimeout, Signals: signals, Say: say, Health: colony.Health,
		Processes: machine.Processes, Replaced: f.replaced, Depart: colony.Depart,
		Start: func(epoch uint64, until time.Time) (failover.Process, error) {
			if err := failover.CheckFree(f.port); err != nil {
				return nil, err
			}
			spec.Env = []string{fmt.Sprint("HONEYANT_EPOCH=", epoch)}
			if f.stored {
				return f.data.Start(f.latest().Version, spec, lock, until)
			}
			return failover.StartGuard(spec, lock, until)
		}}
	return r.Run(context.WithoutCancel(ctx))
}

// directory follows no link for one of the colony's services. A client could have planted one since
// the machine looked, and the runner would take another directory.
func (f *runFlags) directory() (string, error) {
	if f.stored {
		return f.one, nil
	}
	return serviceDirectory(f.one)
}

// stayInMemory keeps reports and kills independent of the disk. Where it is not allowed, the
// daemon's lock still holds the code, until an upgrade gives the daemon another file.
func stayInMemory() { _ = memlimit.LockProgram() }

// serviceDirectory resolves symlinks, which the daemon does not follow. It leaves other faults of
// the path to the daemon, which knows what is mounted.
func serviceDirectory(path string) (string, error) {
	if real, err := filepath.EvalSymlinks(path); err == nil {
		path = real
	}
	return filepath.Abs(path)
}

// newGuard returns the process between honeyant run and its command.
func newGuard() *cobra.Command {
	return &cobra.Command{
		Use: failover.GuardArgument, Short: "kill a command when its runner dies; honeyant run starts this", Args: cobra.NoArgs, Hidden: true,
		Example: "  honeyant " + failover.GuardArgument,
		RunE: func(*cobra.Command, []string) error {
			go stayInMemory()
			return failover.GuardMain()
		},
	}
}
