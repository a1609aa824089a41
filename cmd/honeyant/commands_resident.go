//go:build linux && !desk

// This file spares the two processes of each service the tree of all commands, which they would
// keep in memory for as long as they run.

package main

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/hosting/failover"
)

// residentRoot returns a root with only the runner or the guard that args name, or else nil.
func residentRoot(args []string) *cobra.Command {
	if len(args) > 2 && args[0] == "--dir" {
		args = args[2:]
	}
	root, o := bareRoot()
	switch {
	case slices.Equal(args, []string{failover.GuardArgument}):
		root.AddCommand(newGuard())
	case len(args) > 2 && args[0] == "run":
		root.AddCommand(newRun(o))
	case len(args) > 2 && args[0] == "service" && args[1] == "run":
		service := &cobra.Command{Use: "service"}
		service.AddCommand(serviceRun(o))
		root.AddCommand(explainOutage(service))
	default:
		return nil
	}
	return root
}
