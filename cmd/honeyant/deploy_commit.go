// This file reads what a deploy sends: the working directory or a commit, with the settings file
// of the same.

package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/source"
)

// prepare completes the request. The caller must close d.commit, also after an error.
func (d *deployFlags) prepare(cmd *cobra.Command, args []string) (left []string, err error) {
	if err := d.readArguments(cmd, args); err != nil {
		return nil, err
	}
	d.Warn = printWarning
	dir := args[0]
	if cmd.Flags().Changed("commit") {
		d.commit, err = source.OpenCommit(cmd.Context(), dir, d.revision)
		if err != nil {
			return nil, err
		}
		dir = d.commit.Dir
		command.PrintText(os.Stderr, "", fmt.Sprintf("Commit %.7s: %.100s", d.commit.ID, d.commit.Subject))
	}
	if err := d.readSettings(cmd, dir); err != nil {
		return nil, err
	}
	if err := d.read(cmd, args); err != nil {
		return nil, err
	}
	if d.commit != nil {
		return d.PackCommit(cmd.Context(), d.commit)
	}
	left, err = d.Pack(cmd.Context(), dir)
	d.keepDotEnvInside()
	return left, err
}
