//go:build linux && !desk

package main

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/lifecycle"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/internal/host/howto"
)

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
			return changeDaemon(cmd.Context(), o, lifecycle.Stop, done)
		},
	}, &cobra.Command{
		Use: "start", Short: "Start the daemon, now and at each boot", Args: cobra.NoArgs,
		Long:    "Returns when the daemon answers.",
		Example: "  honeyant daemon start\n  docker compose exec honeyant honeyant daemon start",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return changeDaemon(cmd.Context(), o, lifecycle.Start, "The daemon runs.")
		},
	})
	return c
}

func changeDaemon(ctx context.Context, o *options, change func(ctx context.Context, dir string) error, done string) error {
	if !howto.InImage() && (dist.Manager() == "" || filepath.Clean(o.dir) != serviceDir) {
		return command.Usagef("no service runs the daemon of %s; run `honeyant serve` to start it, and send that SIGTERM to stop it", o.dir)
	}
	ctx, cancel := context.WithTimeout(ctx, lifecycle.Deadline)
	defer cancel()
	err := change(ctx, o.dir)
	if err != nil {
		return fmt.Errorf("%w\nThe daemon's log may say more: %s", err, howto.Log(howto.Here))
	}
	return o.done(done)
}
