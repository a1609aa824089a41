//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/internal/deploy/container"
	"github.com/honeyant/honeyant/internal/util/howto"
	"github.com/honeyant/honeyant/internal/util/wait"
)

// daemonDeadline bounds a stop or a start. A stopping daemon first serves other units.
const daemonDeadline = othersDeadline + 2*flushTime

func newDaemon(o *options) *cobra.Command {
	c := &cobra.Command{Use: "daemon", Short: "Stop or start the daemon of this machine",
		Long: "`node promote` and `backup restore` need a stopped daemon. These commands work under systemd and OpenRC, and inside the container."}
	c.AddCommand(&cobra.Command{
		Use: "stop", Short: "Stop the daemon and end its mounts", Args: cobra.NoArgs,
		Long: "Programs get errors on the mounts, and containers that use them need a restart afterwards.\n\n" +
			"On a host, the daemon starts again at the next boot. In a container, it stays stopped until `honeyant daemon start`, and the container stays up.",
		Example: "  honeyant daemon stop\n  docker compose exec honeyant honeyant daemon stop",
		RunE: func(cmd *cobra.Command, _ []string) error {
			done := "The daemon is stopped."
			if howto.InImage() {
				done += " It stays stopped, even after a reboot, until you run: " + howto.Start()
			}
			return changeDaemon(cmd.Context(), o, stopDaemon, done)
		},
	}, &cobra.Command{
		Use: "start", Short: "Start the daemon, now and at each boot", Args: cobra.NoArgs,
		Long:    "Returns when the daemon answers.",
		Example: "  honeyant daemon start\n  docker compose exec honeyant honeyant daemon start",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return changeDaemon(cmd.Context(), o, startDaemon, "The daemon runs.")
		},
	})
	return c
}

func changeDaemon(ctx context.Context, o *options, change func(context.Context, *options) error, done string) error {
	if !howto.InImage() && (dist.Manager() == "" || filepath.Clean(o.dir) != serviceDir) {
		return command.Usagef("no service runs the daemon of %s; run `honeyant serve` to start it, and send that SIGTERM to stop it", o.dir)
	}
	ctx, cancel := context.WithTimeout(ctx, daemonDeadline)
	defer cancel()
	err := change(ctx, o)
	if err != nil {
		return fmt.Errorf("%w\nThe daemon's log may say more: %s", err, howto.Log(howto.Here))
	}
	return o.done(done)
}

func stopDaemon(ctx context.Context, o *options) error {
	switch howto.Current() {
	case howto.Systemd:
		return manage(ctx, "systemctl", "stop", "honeyant")
	case howto.OpenRC:
		return manage(ctx, "rc-service", "honeyant", "stop")
	}
	return container.Stop(ctx, o.dir)
}

func startDaemon(ctx context.Context, o *options) (err error) {
	switch howto.Current() {
	case howto.Systemd:
		err = manage(ctx, "systemctl", "enable", "--now", "honeyant")
	case howto.OpenRC:
		err = errors.Join(manage(ctx, "rc-update", "add", "honeyant"), manage(ctx, "rc-service", "honeyant", "start"))
	default:
		err = container.Start(o.dir)
	}
	if err != nil {
		return err
	}
	for {
		err = o.client().Ping(ctx)
		if err == nil {
			return nil
		}
		if refusal := container.Refusal(o.dir); refusal != "" {
			return errors.New(refusal)
		}
		if wait.For(ctx, lookPace) != nil {
			return err
		}
	}
}

// manage runs a command of the service manager.
func manage(ctx context.Context, line ...string) error {
	out, err := exec.CommandContext(ctx, line[0], line[1:]...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(line, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}
