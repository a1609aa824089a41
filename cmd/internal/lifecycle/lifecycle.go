// Package lifecycle runs the daemon as a process: under systemd, under OpenRC, in a container or
// by hand. It also starts the processes that must outlive the daemon.
//
// Invariant: a stop that a start follows keeps the mounts, so programs wait and get no error.
package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/memlimit"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/provision/container"
)

// Serve runs the daemon until ctx ends or it cannot go on. held means that another container runs
// the holder: then every stop but `daemon stop` is taken for a restart. findings may be nil.
func Serve(ctx context.Context, dir string, log *slog.Logger, held bool, findings func() []alerts.Finding) error {
	if os.Getenv("GOMAXPROCS") == "" {
		// A thread that waits for /dev/fuse or a disk keeps its processor too.
		runtime.GOMAXPROCS(2 * runtime.GOMAXPROCS(0))
	}
	_ = worker.RelaxTimers() // only saves time
	go func() {              // the start need not wait until a slow disk has read it all
		if err := memlimit.LockProgram(); err != nil {
			log.Warn("cannot lock the program in memory, so a hanging disk can stop the daemon; see: honeyant doctor", "error", err)
		}
	}()
	checkService(ctx, log)
	begin := StartHolder
	if held {
		begin = func(context.Context, string) error { return nil }
	}
	next := make(chan os.Signal, 1)
	signal.Notify(next, syscall.SIGHUP) // whoever gets an answer from the daemon may send that at once
	defer signal.Stop(next)
	n, err := openUnlessClone(ctx, dir, next, daemon.Options{Log: log, Daemon: true, Hold: begin, Echo: echoCommand, StandIn: startStandIn, Findings: findings})
	if n == nil {
		return err
	}
	n.AwaitReady(ctx, func(status string) {
		log.Info(status)
		daemon.Notify("STATUS=" + status)
	})
	daemon.NotifyReady()
	go worker.Doze(ctx)
	end := n.Close
	select {
	case <-next:
		end = n.Leave
	case <-ctx.Done():
		if ctx := context.WithoutCancel(ctx); held && !container.Stopped(dir) || restarts(ctx) {
			end = n.Leave
		} else {
			outlastOthers(ctx, log)
		}
	case <-n.Failed():
		if daemon.Repairable(n.Fault()) {
			end = n.Leave
		}
		end = bounded(end)
	}
	err = end()
	if fault := n.Fault(); fault != nil {
		return fmt.Errorf("the daemon had to stop: %w", fault)
	}
	return err
}

// faultStopLimit is how long a failed daemon may take to stop. A database on a full disk may never
// close, and nothing restarts a daemon that has not exited.
const faultStopLimit = time.Minute

// bounded returns a stop function that gives up after faultStopLimit.
func bounded(stop func() error) func() error {
	return func() error {
		done := make(chan error, 1)
		go func() { done <- stop() }()
		select {
		case err := <-done:
			return err
		case <-time.After(faultStopLimit):
			return fmt.Errorf("the daemon did not stop within %v", faultStopLimit)
		}
	}
}

// StopOpenRC stops the service, since OpenRC's supervisor restarts it whatever its exit code. It
// cannot wait: OpenRC waits for this process.
func StopOpenRC() error {
	c := exec.Command("rc-service", "honeyant", "stop")
	c.Env, c.SysProcAttr = []string{"PATH=" + os.Getenv("PATH")}, &syscall.SysProcAttr{Setsid: true}
	return c.Start()
}

// clonePause is the time between two attempts of a refused copy.
const clonePause = 5 * time.Second

var errRestart = errors.New("the daemon is to be restarted")

// openUnlessClone is daemon.Open, repeated while the machine is refused as a clone. It returns
// neither a node nor an error if it is told to stop meanwhile.
func openUnlessClone(ctx context.Context, dir string, stop <-chan os.Signal, o daemon.Options) (*daemon.Node, error) {
	told := false
	o.Waiting = func(why error) error { // for the upgrade of an older colony
		told = true
		daemon.Notify("STATUS=" + honeyant.Plain(why))
		daemon.NotifyReady() // neither the boot nor a package manager must wait too
		select {
		case <-stop:
			return errRestart
		default:
			return nil
		}
	}
	for ; ; told = true {
		n, err := daemon.Open(ctx, dir, o)
		if told && err != nil && ctx.Err() != nil || errors.Is(err, errRestart) {
			return nil, nil
		}
		if !errors.Is(err, config.ErrClone) {
			return n, err
		}
		if !told {
			o.Log.Error("the daemon waits", "error", honeyant.Plain(err))
			daemon.Notify("STATUS=" + honeyant.Plain(err))
			daemon.NotifyReady() // the rest of the boot must not wait too
		}
		select {
		case <-ctx.Done():
			return nil, nil
		case <-stop:
			return nil, nil
		case <-time.After(clonePause):
		}
	}
}
