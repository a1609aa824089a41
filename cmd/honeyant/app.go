//go:build linux && !desk

// This file defines `honeyant app`. Each subcommand works from any member, wherever the application
// runs.

package main

import "github.com/spf13/cobra"

func newApp(o *options) *cobra.Command {
	c := &cobra.Command{
		Use: "app", Short: "Look after applications: releases, logs, shells, secrets and jobs",
		Long:    "These commands manage the applications that you have deployed. See: honeyant help deploy",
		Example: "  honeyant app ls\n  honeyant app logs shop --follow\n  honeyant app rollback shop",
	}
	c.AddCommand(appList(o), appLogs(o), appExec(o), appEnv(o), appSettings(o), appPublish(o), appRestart(o), appRollback(o), appRemove(o))
	c.AddCommand(appCopy(o), appJob(o))
	return c
}
