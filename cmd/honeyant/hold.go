//go:build linux && !desk

package main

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

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/frontend/fuse"
	"github.com/honeyant/honeyant/frontend/fuse/holder"
	"github.com/honeyant/honeyant/internal/daemon/docker"
	"github.com/honeyant/honeyant/internal/daemon/mounts"
	"github.com/honeyant/honeyant/internal/host/memcap"
)

// newHold returns the process that keeps mounts open while the daemon restarts. The daemon starts
// it.
func newHold(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "hold", Short: "keep the mounts open while the daemon restarts; the daemon starts this", Args: cobra.NoArgs, Hidden: true,
		Long:    fmt.Sprintf("Holds the connections of the mounts, so that programs wait instead of getting errors while the daemon restarts. If none\nserves for %v they get errors, as without this process.", holder.Patience),
		Example: "  honeyant hold --dir /var/lib/honeyant",
		RunE:    func(cmd *cobra.Command, _ []string) error { return hold(cmd.Context(), o.dir) },
	}
}

func hold(ctx context.Context, dir string) error {
	quit := make(chan os.Signal, 1)
	signal.Notify(quit, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	defer signal.Stop(quit)
	memcap.ReleaseText()
	ctx = context.WithoutCancel(ctx)
	orphaned := false // the engine is left without its driver
	interim := func(ctx context.Context, kept map[string]*os.File) {
		if !docker.ServeWithoutDaemon(ctx, mounts.NodeDir(dir), kept) {
			<-ctx.Done()
		}
		orphaned = context.Cause(ctx) == holder.ErrLetGo
	}
	err := holder.Serve(ctx, dir,
		holder.Options{Abort: fuse.Abort, Plug: fuse.Plug, Meanwhile: interim, Quit: quit, Log: slog.New(slog.NewTextHandler(os.Stderr, nil))})
	if orphaned {
		err = errors.Join(err, startStandIn(ctx, mounts.NodeDir(dir)))
	}
	return err
}

// holderUnits begins the names of the holders' units. dist/honeyant-holder.conf applies to them.
const holderUnits = "honeyant-holder-"

func startHolder(ctx context.Context, dir string) error {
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
