//go:build linux && !desk

// This file installs packages on a machine for `deploy --install` and `up --install`. Its standard
// output has only the names of the packages that were missing.

package main

import (
	"bytes"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/provision/supply"
)

// aptLines is how much of apt's output explains a failure.
const aptLines = 8

func newPackages(o *options) *cobra.Command {
	var allow []string
	var install bool
	c := &cobra.Command{
		Use: "packages [NEED...]", Short: "Name or install missing packages; honeyant deploy and up start this", Hidden: true,
		Example: "  honeyant packages php mariadb",
		RunE: func(cmd *cobra.Command, needs []string) error {
			given, err := spec.LoadAllowedRoles(o.dir)
			if err != nil {
				return err
			}
			allowed, err := spec.ParseAllowedRoles(append(allow, given.Words()...))
			if err != nil {
				return command.Usage(err)
			}
			if len(needs) == 0 && allowed != (spec.AllowedRoles{}) {
				needs, err = supply.ColonyNeeds(cmd.Context(), registry.Client{Call: o.client().Call})
			}
			if err != nil {
				return err
			}
			var log bytes.Buffer
			machine := supply.Here(allowed, &log)
			names, err := machine.Missing(needs)
			if err == nil && install {
				err = machine.Install(cmd.Context(), needs)
			}
			if err != nil {
				lines := strings.SplitAfter(log.String(), "\n")
				return fmt.Errorf("%s%w", strings.Join(lines[max(0, len(lines)-aptLines):], ""), err)
			}
			return command.PrintJSON(os.Stdout, names)
		},
	}
	c.Flags().StringSliceVar(&allow, "allow", nil, "what this machine is about to allow: sites,services")
	c.Flags().BoolVar(&install, installFlag, false, "install them")
	return c
}
