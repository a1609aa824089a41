package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/fleet"
)

// colonyWide are the commands that mean the same on every machine, and use no local file.
var colonyWide = []string{
	"alerts", "backup ls", "backup now", "fsck", "losses", "node drain", "node label", "node ls", "node remove", "node show",
	"policy", "quota", "restore", "scrub", "service ls", "snapshot", "status", "store ls", "token", "trash", "volume links", "volume ls", "why", "worker",
}

func isColonyWide(cmd *cobra.Command) bool {
	path := strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ") + " "
	return slices.ContainsFunc(colonyWide, func(name string) bool { return strings.HasPrefix(path, name+" ") })
}

// colonyFile is where `up` remembers its machines, or "" for a user without a home.
func colonyFile() string {
	dir, err := os.UserConfigDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "honeyant", "colony.json")
}

// runOnColony runs a command over ssh if this machine is no node, but has set up a colony. An error
// keeps the command from running here too.
func runOnColony(cmd *cobra.Command, _ []string) error {
	_, err := os.Stat(serviceDir)
	if !errors.Is(err, fs.ErrNotExist) || cmd.Root().PersistentFlags().Changed("dir") || os.Getenv("HONEYANT_DIR") != "" || !isColonyWide(cmd) {
		return nil
	}
	terminal := command.IsTerminal(os.Stdin) && command.IsTerminal(os.Stdout)
	code, err := fleet.Run(cmd.Context(), fleet.Options{Remember: colonyFile(), Say: sayOnStderr(0)}, terminal, os.Args[1:])
	switch {
	case honeyant.KindOf(err) == honeyant.NotExist:
		return nil
	case err != nil:
		return err
	}
	return command.Silent(code)
}
