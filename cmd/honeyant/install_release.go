//go:build linux && !desk

// This file defines the hidden command by which the daemon installs a static or PHP release in a
// child process.

package main

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/hosting/agent"
)

func newInstallRelease(o *options) *cobra.Command {
	return &cobra.Command{
		Use: agent.InstallArgument, Short: "Give an application's directory the files of a release; the daemon starts this", Args: cobra.NoArgs, Hidden: true,
		Example: "  honeyant " + agent.InstallArgument,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return agent.ServeInstall(cmd.Context(), registry.Client{Call: o.client().Call}, os.Stdin)
		},
	}
}
