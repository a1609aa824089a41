//go:build linux && !desk

// This file defines the hidden command by which the daemon continues a workflow, such as a restore,
// in a child process.

package main

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/agent"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/deploy"
)

func newResumeChange(o *options) *cobra.Command {
	return &cobra.Command{
		Use: controller.Argument, Short: "Take the steps that are left of a change; the daemon starts this", Args: cobra.NoArgs, Hidden: true,
		Example: "  honeyant " + controller.Argument,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return agent.ServeChild(os.Stdin, func(mount, dir string) error {
				scripts := map[string]controller.Script{
					deploy.RestoreKind:        deploy.RestoreScript(databaseLink{o, mount}),
					spec.MigrationKind:        deploy.MigrateScript(databaseLink{o, mount}),
					deploy.UpgradeKind:        deploy.UpgradeScript(databaseLink{o, mount}.onMachine),
					spec.RemoveKind:           deploy.RemoveScript(databaseLink{o, mount}.client()),
					deploy.ServiceRestoreKind: deploy.ServiceRestoreScript(o.undeleteForService),
					controller.EncloseKind:    controller.EncloseScript(openDirectory),
					controller.CloseKind:      controller.CloseScript(openDirectory),
				}
				return changeClient(o.client().Call, mount).Resume(cmd.Context(), dir, scripts)
			})
		},
	}
}
