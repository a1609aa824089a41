// This file lets `deploy` and `up` offer to install missing packages over the person's ssh access.
// Without a terminal, they look at packages only with --install.

package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/source"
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
	case d.runsDockerfile():
		kind = spec.ComposeApp
	case len(d.Command) > 0 || d.Public != "" || len(d.Compose) == 0:
	case d.UseCompose, d.install, len(d.Sites) > 0 && len(d.Ways()) == 1:
		kind = spec.ComposeApp
	}
	needs := spec.AppNeeds(kind, d.Command, d.Database)
	if kind == spec.ComposeApp || len(d.Compose) > 0 && len(d.Command) == 0 && !d.HasBuild() { // its lines run in containers
		return needs
	}
	return append(needs, spec.LineNeeds(d.lines()...)...)
}

// runsDockerfile guesses only beside --site, since a live application may run in another way.
func (d *deployFlags) runsDockerfile() bool {
	isOpen := d.countWays(d.Command) == 0 && d.Public == "" && len(d.Sites) > 0
	return d.UseDockerfile || isOpen && len(d.Checkout.Dockerfile) > 0 && len(d.DockerfileWays()) == 1
}

// lines returns the shell lines of the flags, and those of the Procfile if this may be a first
// deploy.
func (d *deployFlags) lines() []string {
	lines := slices.Collect(maps.Values(d.Workers))
	if d.Build != nil {
		lines = append(lines, *d.Build)
	}
	if d.Migrate != nil {
		lines = append(lines, *d.Migrate)
	}
	isOther := d.PHP || len(d.Command) > 0 || d.Public != ""
	if !isOther && (d.UseProcfile || d.install || len(d.Sites) > 0) {
		p, _ := source.ParseProcfile(d.Checkout.Procfile) // the deploy explains a faulty one
		lines = append(slices.AppendSeq(lines, maps.Values(p.Workers)), p.Web, p.Release)
	}
	return lines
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
