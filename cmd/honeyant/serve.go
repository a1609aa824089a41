//go:build linux && !desk

package main

import (
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/lifecycle"
	"github.com/honeyant/honeyant/daemon"
)

// resting is the exit code by which systemd knows that starting the daemon again does not help:
// RestartPreventExitStatus= in honeyant.service. Who runs it by hand gets the usual codes.
const resting = 4

func newServe(o *options) *cobra.Command {
	var level string
	c := &cobra.Command{
		Use: "serve", Short: "Run the daemon of this machine", Args: cobra.NoArgs,
		Long: "Serves this machine's stores, metadata and mounts. On SIGTERM or SIGINT it flushes pending " +
			"writes and exits. Programs then get errors on the mounts until it runs again. " +
			"`systemctl stop honeyant` first stops the services that require a mount.\n\n" +
			"After SIGHUP or `systemctl restart honeyant`, programs wait up to a minute for the new " +
			"daemon and keep their open files and locks. This needs root. SIGHUP ends the daemon, so " +
			"without a service manager, run `honeyant serve` again.",
		Example: "  honeyant serve --dir /var/lib/honeyant",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var l slog.Level
			if err := l.UnmarshalText([]byte(level)); err != nil {
				return command.Usagef("--log: %v (debug, info, warn or error)", err)
			}
			stderr := lifecycle.NewLogQueue(os.Stderr)
			err := lifecycle.Serve(cmd.Context(), o.dir, slog.New(slog.NewTextHandler(stderr, &slog.HandlerOptions{Level: l})), false, nil)
			stderr.Flush()
			if daemon.Lasting(err) && daemon.Notify("STATUS="+honeyant.Plain(err)) {
				fmt.Fprintln(os.Stderr, "honeyant:", honeyant.Plain(err))
				return command.Silent(resting)
			}
			if daemon.Lasting(err) && os.Getenv("RC_SVCNAME") == "honeyant" {
				return errors.Join(err, lifecycle.StopOpenRC())
			}
			return err
		},
	}
	c.Flags().StringVar(&level, "log", "info", "minimum log level: debug, info, warn or error")
	return c
}
