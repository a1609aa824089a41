//go:build linux && !desk

package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/frontend/fuse/holder"
	"github.com/honeyant/honeyant/internal/deploy/lifecycle"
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
