//go:build linux && !desk

package main

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/internal/host/inotify"
	"github.com/honeyant/honeyant/internal/host/memcap"
)

// newEcho returns the process that raises inotify events. The daemon starts it.
func newEcho() *cobra.Command {
	return &cobra.Command{
		Use: "echo", Short: "raise inotify events for changes made on other machines; the daemon starts this", Args: cobra.NoArgs, Hidden: true,
		Long:    "Makes the system calls that the daemon sends it. The daemon answers them without changing anything.",
		Example: "  honeyant echo",
		RunE: func(cmd *cobra.Command, _ []string) error {
			memcap.ReleaseText()
			return inotify.Serve(cmd.Context(), os.Stdin, os.Stdout)
		},
	}
}
