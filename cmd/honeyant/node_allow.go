//go:build linux && !desk

// This file defines `node allow` and `node deny`. They change only this machine, and never run over
// ssh on one that the person has not named.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/keyring"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/wait"
)

func nodeAllow(o *options) *cobra.Command {
	var all bool
	c := &cobra.Command{
		Use: "allow [sites] [services]", Short: "Let the colony's sites or services run on this machine",
		Long: "With sites, this machine's gateway serves the colony's sites. Root on any member can then publish what that gateway " +
			"can read or reach, run PHP here, and open a terminal as root.\n\n" +
			"With services, this machine stands by for the colony's services. Root on any member can then run commands here as root.\n\n" +
			"In ufw and firewalld, sites opens ports 80 and 443, and services lets containers reach the colony's databases. " +
			"A port that one of your own rules names is left as it is.\n\n" +
			"Without an argument, shows what is allowed.",
		Example:   "  honeyant node allow\n  honeyant node allow sites services",
		ValidArgs: []string{"sites", "services"},
		RunE: func(cmd *cobra.Command, words []string) error {
			if all && len(words) > 0 {
				return command.Usagef("each machine agrees for itself: run this on each without --all, or run: honeyant up --allow %s USER@HOST...", strings.Join(words, ","))
			}
			if all {
				return listConsent(cmd.Context(), o)
			}
			return changeConsent(cmd.Context(), o, words, true)
		},
	}
	c.Flags().BoolVar(&all, "all", false, "show what each machine allows")
	return c
}

func listConsent(ctx context.Context, o *options) error {
	return printAnswer(ctx, o, spec.HostingMachinesMethod, api.None{}, func(machines []spec.Machine) {
		var rows [][]string
		for _, m := range machines {
			rows = append(rows, []string{m.ID, m.Name, cmp.Or(strings.Join(m.Report.Allowed.Words(), ", "), "nothing")})
		}
		command.PrintWideTable(os.Stdout, []string{"node", "name", "allows"}, rows)
	})
}

func nodeDeny(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "deny [sites] [services]", Short: "Stop the colony's sites or services on this machine",
		Long:      "Takes back `node allow`. The machine stops serving the colony's sites and deletes its copy of their keys, or stops its services, which then move to another. The firewall rules that `node allow` has added are deleted.",
		Example:   "  honeyant node deny services",
		Args:      cobra.MinimumNArgs(1),
		ValidArgs: []string{"sites", "services"},
		RunE: func(cmd *cobra.Command, words []string) error {
			return changeConsent(cmd.Context(), o, words, false)
		},
	}
}

func changeConsent(ctx context.Context, o *options, words []string, allow bool) error {
	named, err := spec.ParseAllowedRoles(strings.Fields(strings.ReplaceAll(strings.Join(words, " "), ",", " ")))
	if err != nil {
		return command.Usage(err)
	}
	if _, err := os.Stat(config.Layout(o.dir).Identity()); errors.Is(err, os.ErrNotExist) {
		if !allow {
			return command.Usagef("this machine is in no colony. Run the command on the member that you mean:\n  ssh root@HOST honeyant node deny %s", strings.Join(named.Words(), " "))
		}
		return command.Usagef("this machine is in no colony. Run the command on a member, or run: honeyant up --allow sites,services USER@HOST")
	}
	allowed, err := spec.LoadAllowedRoles(o.dir)
	if err != nil {
		return err
	}
	if named.Sites {
		allowed.Sites = allow
	}
	if named.Services {
		allowed.Services = allow
	}
	if len(words) > 0 {
		if err := saveConsent(ctx, o, allowed); err != nil {
			return err
		}
	}
	if named.Sites && !allow {
		err = o.deleteKeys(ctx)
		if err != nil {
			return fmt.Errorf("sites are denied, but their keys are still on this machine: %w", err)
		}
	}
	rules, err := adjustFirewall(ctx, o, named, allow)
	if err != nil {
		return err
	}
	if o.json {
		return command.PrintJSON(os.Stdout, allowed)
	}
	if len(allowed.Words()) > 0 && o.isClient(ctx) {
		fmt.Println("This machine is a client, so it serves no site and runs no service of the colony, whatever it allows.")
		return nil
	}
	fmt.Print(describeConsent(allowed))
	for _, sentence := range rules {
		fmt.Println(sentence)
	}
	return nil
}

// consentPatience is how long these commands wait for the gateway or the daemon, which may be off.
const consentPatience = 5 * time.Second

// deleteKeys lets a running gateway go first, since that would write its copy again.
func (o *options) deleteKeys(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, consentPatience)
	defer cancel()
	for _, home := range o.gatewayHomes() {
		dir := filepath.Join(home, "colony")
		for keyring.HasCopy(dir) && ctx.Err() == nil {
			_ = wait.For(ctx, 100*time.Millisecond) // the loop sees the end
		}
		err = errors.Join(err, keyring.DeleteCopy(dir))
	}
	return err
}

func (o *options) isClient(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, consentPatience)
	defer cancel()
	var s api.Status
	err := api.StatusMethod.Query(ctx, o.client().Call, &s)
	return err == nil && slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool { return n.ID == s.Self && n.Client })
}

// saveConsent needs no daemon: one that starts reads the file.
func saveConsent(ctx context.Context, o *options, allowed spec.AllowedRoles) error {
	if err := allowed.Save(o.dir); err != nil {
		return err
	}
	if err := spec.HostingConsentMethod.Query(ctx, o.client().Call, nil); err != nil && !api.Unreachable(err) {
		return fmt.Errorf("it is stored, but counts only when the daemon starts again: %w", err)
	}
	return nil
}

func describeConsent(allowed spec.AllowedRoles) string {
	sites := "This machine serves no site of the colony.\n"
	if allowed.Sites {
		sites = "This machine serves the colony's sites: any member can publish its files, and open a shell here.\n"
	}
	services := "This machine runs no service of the colony.\n"
	if allowed.Services {
		services = "This machine runs the colony's services: any member can run commands here.\n"
	}
	return sites + services
}
