//go:build linux && !desk

package main

import (
	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
)

func userLinks(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "links NAME on|off", Short: "Turn a user's links on or off", Args: cobra.ExactArgs(2),
		Long:    "While links are off, NAME can make no links, and the links that NAME has made do not work.",
		Example: "  honeyant user links otto off",
		RunE: func(cmd *cobra.Command, args []string) error {
			name, state := args[0], args[1]
			if state != "on" && state != "off" {
				return command.Usagef("write on or off after the name")
			}
			if err := o.accounts().AllowLinks(cmd.Context(), name, state == "on"); err != nil {
				return err
			}
			return o.done("The links of " + command.Clean(name) + " are " + state + ", also those that exist.")
		},
	}
}
