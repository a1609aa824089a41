package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/frontend/fuse"
	"github.com/honeyant/honeyant/frontend/fuse/holder"
	"github.com/honeyant/honeyant/internal/wait"
)

// newHold returns the process that keeps mounts open while the daemon restarts. The daemon starts
// it.
func newHold(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "hold", Short: "keep the mounts open while the daemon restarts; the daemon starts this", Args: cobra.NoArgs, Hidden: true,
		Long:    fmt.Sprintf("Holds the connections of the mounts, so that programs wait instead of getting errors while the daemon restarts. If none\nserves for %v they get errors, as without this process.", holder.Patience),
		Example: "  honeyant hold --dir /var/lib/honeyant",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return holder.Serve(cmd.Context(), o.dir, holder.Options{Abort: fuse.Abort, Plug: fuse.Plug, Log: slog.New(slog.NewTextHandler(os.Stderr, nil))})
		},
	}
}

// startHolder starts it outside of what ends with the daemon: under systemd in a unit of its own,
// else in a session of its own.
func startHolder(ctx context.Context, dir string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	self = strings.TrimSuffix(self, " (deleted)") // replaced by an upgrade, which does as well
	args := []string{self, "--dir", dir, "hold"}
	if _, err := os.Stat("/run/systemd/system"); err == nil { // sd_booted(3)
		args = append([]string{
			"systemd-run", "--quiet", "--collect", fmt.Sprintf("--unit=honeyant-holder-%d", os.Getpid()), "--description=Honeyant: keeps the mounts while the daemon restarts",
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
	go func() { _ = c.Wait() }() // so that it is no zombie; it ends when there is nothing to hold
	return nil
}

// restarts reports whether systemd stops this daemon to start it again, and not for good.
func restarts(ctx context.Context) bool {
	if os.Getenv("NOTIFY_SOCKET") == "" {
		return false
	}
	unit, err := ownUnit()
	if err != nil {
		return false
	}
	var out []byte
	for { // systemd sends SIGTERM to the whole unit, which may hit this child too
		if out, err = exec.CommandContext(ctx, "systemctl", "list-jobs", "--no-legend", "--no-pager", "--full").Output(); err == nil {
			break
		}
		if wait.For(ctx, 20*time.Millisecond) != nil {
			return true // if this is wrong, programs only get their error a minute later
		}
	}
	for line := range strings.Lines(string(out)) { // 123 honeyant.service restart running
		if f := strings.Fields(line); slices.Contains(f, unit) && (slices.Contains(f, "restart") || slices.Contains(f, "try-restart")) {
			return true
		}
	}
	return false
}

// ownUnit returns the systemd unit that this process is in.
func ownUnit() (string, error) {
	raw, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(raw)) {
		if unit := path.Base(strings.TrimSpace(line)); strings.HasSuffix(unit, ".service") {
			return unit, nil
		}
	}
	return "", errors.New("not in a unit")
}
