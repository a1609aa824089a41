//go:build linux && !desk

// The daemon takes the steps of a procedure, such as a restore, in a child process.
// Invariant: this command only calls package changes.

package main

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/agent"
	"github.com/honeyant/honeyant/internal/hosting/changes"
	"github.com/honeyant/honeyant/internal/hosting/rollout"
)

func newResumeChange(o *options) *cobra.Command {
	return &cobra.Command{
		Use: changes.Argument, Short: "Take the steps that are left of a change; the daemon starts this", Args: cobra.NoArgs, Hidden: true,
		Example: "  honeyant " + changes.Argument,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return agent.ServeChild(os.Stdin, func(mount, dir string) error {
				scripts := map[string]changes.Script{
					rollout.RestoreKind:        rollout.RestoreScript(databaseLink{o, mount}),
					hosting.MigrationKind:      rollout.MigrateScript(databaseLink{o, mount}),
					rollout.UpgradeKind:        rollout.UpgradeScript(databaseLink{o, mount}.onMachine),
					hosting.RemoveKind:         rollout.RemoveScript(databaseLink{o, mount}.client()),
					rollout.ServiceRestoreKind: rollout.ServiceRestoreScript(o.undeleteForService),
					changes.EncloseKind:        changes.EncloseScript(openDirectory),
					changes.CloseKind:          changes.CloseScript(openDirectory),
				}
				return changeClient(o.client().Call, mount).Resume(cmd.Context(), dir, scripts)
			})
		},
	}
}
