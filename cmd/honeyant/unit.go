//go:build linux && !desk

package main

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/lifecycle"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/internal/host/howto"
)

// startHint says how the daemon is started. A service manager that has nothing for it yet gets it.
func startHint(ctx context.Context, o *options) string {
	if o.dir != serviceDir {
		return "Start it: honeyant serve --dir " + o.dir
	}
	if howto.InImage() {
		return "Start it: " + howto.Start()
	}
	manager := dist.Manager()
	if manager == "" || os.Geteuid() != 0 {
		return "Start it: honeyant serve"
	}
	program, err := os.Executable()
	if err == nil {
		err = lifecycle.ChangeService(ctx, func(root, manager string) (bool, error) { return dist.Install(root, manager, program) })
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "honeyant: the service for %s could not be installed: %v\n", manager, err)
		return "Start it: honeyant serve"
	}
	if manager == "openrc" {
		return "Start it: rc-update add honeyant && rc-service honeyant start"
	}
	return "Start it: systemctl enable --now honeyant"
}

// newRefresh returns the command for installers that replace only the program.
func newRefresh() *cobra.Command {
	return &cobra.Command{
		Use: "refresh-service", Short: "Bring the files of an installed service up to date; installers run this", Args: cobra.NoArgs, Hidden: true,
		Example: "  honeyant refresh-service",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return lifecycle.ChangeService(cmd.Context(), dist.Refresh)
		},
	}
}
