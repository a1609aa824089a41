//go:build linux && !desk

// This file defines `app settings`, which prints an application's flags as a settings file.

package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/source"
)

func appSettings(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "settings NAME", Short: "Print an application's settings, as a file for its repository", Args: cobra.ExactArgs(1),
		Long: "Prints the flags that the colony remembers, as a " + source.SettingsFile + ". Deploying with that file changes nothing. " +
			"It has no variables, and no line that seems to hold a password; read it before you commit it. See: honeyant help repository",
		Example: "  honeyant app settings shop > shop/" + source.SettingsFile,
		RunE: func(cmd *cobra.Command, args []string) error {
			colony, err := openColony(cmd.Context(), o)
			if err != nil {
				return err
			}
			all, env, err := colony.Settings(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if !o.json {
				_, err = fmt.Print(all.Text(env))
				return err
			}
			values, leftOut := map[string][]string{}, []string{}
			for _, s := range all {
				if s.HasSecret(env) {
					leftOut = append(leftOut, s.Key)
				} else {
					values[s.Key] = s.Values
				}
			}
			return command.PrintJSON(os.Stdout, map[string]any{"settings": values, "left_out": leftOut})
		},
	}
}
