// This file starts the mount holder, the stand-in for Docker and the echo outside the daemon's
// unit. They outlive the daemon, and do not keep it from starting again.

package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/daemon/docker"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/filesystem/fuse/holder"
	"github.com/honeyant/honeyant/internal/host/memlimit"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// Hold keeps the mounts of dir open while its daemon restarts.
func Hold(ctx context.Context, dir string) error {
	quit := make(chan os.Signal, 1)
	signal.Notify(quit, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	defer signal.Stop(quit)
	memlimit.ReleaseText()
	ctx = context.WithoutCancel(ctx)
	orphaned := false // the engine is left without its driver
	interim := func(ctx context.Context, kept map[string]*os.File) {
		if !docker.ServeWithoutDaemon(ctx, dir, kept) {
			<-ctx.Done()
		}
		orphaned = context.Cause(ctx) == holder.ErrLetGo
	}
	err := holder.Serve(ctx, dir,
		holder.Options{Abort: fuse.Abort, Meanwhile: interim, Quit: quit, Log: slog.New(slog.NewTextHandler(os.Stderr, nil))})
	if orphaned {
		err = errors.Join(err, startStandIn(ctx, dir))
	}
	return err
}

// holderUnits begins the names of the holders' units. dist/honeyant-holder.conf applies to them.
const holderUnits = "honeyant-holder-"

// StartHolder starts a process that runs Hold.
func StartHolder(ctx context.Context, dir string) error {
	return startApart(ctx, holderUnits, "keeps the mounts while the daemon restarts", "--dir", dir, "hold")
}

// startApart starts this program outside of what ends with the daemon: under systemd in a unit of
// its own, else in a session of its own.
func startApart(ctx context.Context, units, purpose string, args ...string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	self = strings.TrimSuffix(self, " (deleted)") // replaced by an upgrade, which does as well
	args = append([]string{self}, args...)
	if dist.Manager() == "systemd" {
		args = append([]string{
			"systemd-run", "--quiet", "--collect", fmt.Sprint("--unit=", units, time.Now().UnixMicro()), "--description=Honeyant: " + purpose,
			"--property=OOMScoreAdjust=-900", "--setenv=GOMAXPROCS=1", "--",
		}, args...)
		if out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("systemd-run: %w: %s", err, strings.TrimSpace(string(out)))
		}
		return nil
	}
	c := exec.Command(args[0], args[1:]...)
	c.Env = append(os.Environ(), "GOMAXPROCS=1")
	c.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := c.Start(); err != nil {
		return err
	}
	go func() { _ = c.Wait() }() // so that it is no zombie; it ends by itself
	return nil
}

// StandInCommand is the command of the process that answers Docker.
const StandInCommand = "docker-stand-in"

func startStandIn(ctx context.Context, dir string) error {
	return startApart(ctx, "honeyant-docker-", "answers Docker while the daemon is stopped", "--dir", dir, StandInCommand)
}

// echoCommand runs the daemon's own program, even if an upgrade has replaced its file. Under
// systemd it gets a scope of its own: after a crash it may wait for the next daemon, and systemd
// would not start that one while the unit has a process left.
func echoCommand() *exec.Cmd {
	c := exec.Command(proc.Of(os.Getpid()).Program(), "echo")
	if dist.Manager() == "systemd" {
		c = exec.Command("systemd-run", "--scope", "--quiet", "--collect", "--description=Honeyant: raises inotify events", "--", c.Path, "echo")
	} else {
		c.Args[0] = "honeyant"
	}
	for _, setting := range os.Environ() {
		if !strings.HasPrefix(setting, "NOTIFY_SOCKET=") { // it does not speak for the unit
			c.Env = append(c.Env, setting)
		}
	}
	c.Env = append(c.Env, "GOMAXPROCS=1")
	return c
}
