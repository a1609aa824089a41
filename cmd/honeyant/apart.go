//go:build linux && !desk

// This file defines the hidden commands that the daemon starts as separate processes; see
// cmd/internal/lifecycle. Their names must stay, since a running daemon may start a newer program.

package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/lifecycle"
	"github.com/honeyant/honeyant/daemon/docker"
	"github.com/honeyant/honeyant/filesystem/fuse/holder"
	"github.com/honeyant/honeyant/filesystem/fuse/inotify"
	"github.com/honeyant/honeyant/internal/host/memlimit"
)

// newHold returns the process that keeps mounts open while the daemon restarts. The daemon starts
// it.
func newHold(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "hold", Short: "keep the mounts open while the daemon restarts; the daemon starts this", Args: cobra.NoArgs, Hidden: true,
		Long:    fmt.Sprintf("Holds the connections of the mounts, so that programs wait instead of getting errors while the daemon restarts. If none\nserves for %v they get errors, as without this process.", holder.Patience),
		Example: "  honeyant hold --dir /var/lib/honeyant",
		RunE:    func(cmd *cobra.Command, _ []string) error { return lifecycle.Hold(cmd.Context(), o.dir) },
	}
}

// newStandIn returns the process that spares Docker the wait for a driver that has gone.
func newStandIn(o *options) *cobra.Command {
	return &cobra.Command{
		Use: lifecycle.StandInCommand, Short: "answer Docker while the daemon is stopped; the daemon starts this", Args: cobra.NoArgs, Hidden: true,
		Long:    "Answers a Docker engine, so that it neither waits for the volume driver nor makes local volumes in place of the colony's.\nIt ends with the engine, or when the daemon is back.",
		Example: "  honeyant " + lifecycle.StandInCommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			memlimit.ReleaseText()
			return docker.StandIn(cmd.Context(), o.dir, "/run")
		},
	}
}

// newEcho returns the process that raises inotify events. The daemon starts it.
func newEcho() *cobra.Command {
	return &cobra.Command{
		Use: "echo", Short: "raise inotify events for changes made on other machines; the daemon starts this", Args: cobra.NoArgs, Hidden: true,
		Long:    "Makes the system calls that the daemon sends it. The daemon answers them without changing anything.",
		Example: "  honeyant echo",
		RunE: func(cmd *cobra.Command, _ []string) error {
			memlimit.ReleaseText()
			return inotify.Serve(cmd.Context(), os.Stdin, os.Stdout)
		},
	}
}
