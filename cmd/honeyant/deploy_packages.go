// This file lets `deploy` and `up` offer to install missing packages over the person's ssh access.
// Without a terminal, they look at packages only with --install.

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/provision/fleet"
)

const installFlag = "install"

// offerPackages returns the Install of fleet.Options.
func offerPackages(cmd *cobra.Command, install bool) func(lacks string) bool {
	mayAsk := !cmd.Flags().Changed(installFlag) && command.IsTerminal(os.Stdin) && command.IsTerminal(os.Stderr)
	if !install && !mayAsk {
		return nil
	}
	return func(lacks string) bool {
		sayOnStderr(0)("", lacks)
		if install {
			return true
		}
		fmt.Fprint(os.Stderr, "Install these packages? [y/N] ")
		line, err := command.ReadLine(os.Stdin)
		answer := strings.ToLower(strings.TrimSpace(line))
		return err == nil && (answer == "y" || answer == "yes")
	}
}

// needs returns what the typed flags call for. A later deploy has none of them, and so saves the
// logins to all machines.
func (d *deployFlags) needs() []string {
	var kind spec.AppKind
	switch {
	case d.PHP:
		kind = spec.PHPApp
	case len(d.Command) > 0 || d.Public != "" || len(d.Compose) == 0:
	case d.UseCompose, d.install, len(d.Sites) > 0 && len(d.Ways()) == 1:
		kind = spec.ComposeApp
	}
	return spec.AppNeeds(kind, d.Command, d.Database)
}

// supply gives the machines the application's packages, if the person agrees.
func (d *deployFlags) supply(cmd *cobra.Command) error {
	offer := offerPackages(cmd, d.install)
	if offer == nil || d.DryRun || len(d.needs()) == 0 && !d.install {
		return nil
	}
	opts, local, err := findColony(cmd)
	switch {
	case err != nil:
		return err
	case local && d.install:
		return command.Usagef("--install logs in to the machines over ssh. Run this command on the machine from which you ran honeyant up")
	case local:
		return nil
	}
	opts.Install = offer
	opts.Choice.Directory, err = filepath.EvalSymlinks(d.Source)
	if err != nil {
		return err
	}
	err = fleet.Supply(cmd.Context(), opts, d.needs())
	if honeyant.KindOf(err) == honeyant.NotExist {
		return errNoColony
	}
	return err
}
