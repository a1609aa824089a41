//go:build linux && !desk

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/daemon/setup"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/provision/container"
	"github.com/honeyant/honeyant/provision/noderestore"
)

func nodeRestore(o *options) *cobra.Command {
	var forget bool
	c := &cobra.Command{
		Use: "restore [NODE]", Short: "Give this machine the exports, sites and users of a lost one", Args: cobra.MaximumNArgs(1),
		Long: "The colony keeps each machine's exports, the sites and users of its gateway, and the systemd units of its services. " +
			"This command sets those of NODE up here, with their mounts, and lists what is left to do. It overwrites nothing, " +
			"and you can run it again. Without NODE it lists what the colony keeps.\n\n" +
			"Exits with 1 if something is not back, and prints the command that makes it.",
		Example: "  honeyant node restore\n  honeyant node restore n1",
		RunE: func(cmd *cobra.Command, args []string) error {
			if forget && len(args) == 0 {
				return command.Usagef("--forget needs a machine")
			}
			var all []setup.Machine
			if err := setup.LsMethod.Query(cmd.Context(), o.client().Call, &all); err != nil {
				return err
			}
			if len(args) == 0 {
				return listSetups(cmd.Context(), o, all)
			}
			m, err := findSetup(all, args[0])
			if err != nil {
				return err
			}
			if !forget {
				return restoreSetup(cmd.Context(), o, m)
			}
			if err := setup.ForgetMethod.Call(cmd.Context(), o.client().Call, m, nil); err != nil {
				return err
			}
			return o.done("The colony no longer keeps the exports, sites and users of " + command.Clean(m.Name) + ".")
		},
	}
	c.Flags().BoolVar(&forget, "forget", false, "only delete what the colony keeps of a removed machine")
	return c
}

func listSetups(ctx context.Context, o *options, all []setup.Machine) error {
	type row struct {
		setup.Machine
		Files   []string `json:"files"`
		Omitted []string `json:"omitted,omitempty"`
	}
	list, rows := []row{}, [][]string{}
	for _, m := range all {
		var s setup.Setup
		if err := setup.NamesMethod.Call(ctx, o.client().Call, m, &s); err != nil {
			return err
		}
		names := slices.Sorted(maps.Keys(s.Files))
		list = append(list, row{m, slices.Clone(names), s.Omitted})
		for _, name := range s.Omitted {
			names = append(names, "NOT "+name)
		}
		rows = append(rows, []string{m.ID, m.Name, map[bool]string{false: "member", true: "removed"}[m.Removed], strings.Join(names, ", ")})
	}
	switch {
	case o.json:
		return command.PrintJSON(os.Stdout, list)
	case len(all) == 0:
		fmt.Println("The colony knows of no machine with exports, a gateway or services.")
	default:
		command.PrintWideTable(os.Stdout, []string{"id", "name", "state", "kept"}, rows)
	}
	return nil
}

// findSetup takes an ID or a name. A new machine often has the name of the one that it replaces.
func findSetup(all []setup.Machine, text string) (setup.Machine, error) {
	for _, fits := range []func(setup.Machine) bool{
		func(m setup.Machine) bool { return m.ID == text },
		func(m setup.Machine) bool { return m.Name == text && m.Removed },
		func(m setup.Machine) bool { return m.Name == text },
	} {
		switch found := slices.DeleteFunc(slices.Clone(all), func(m setup.Machine) bool { return !fits(m) }); {
		case len(found) == 1:
			return found[0], nil
		case len(found) > 1:
			return found[0], command.Usagef("several machines had the name %q; take an ID from: honeyant node restore", text)
		}
	}
	return setup.Machine{}, command.Usagef("the colony keeps nothing of %q, or it is restored already; see: honeyant node restore", text)
}

func restoreSetup(ctx context.Context, o *options, m setup.Machine) error {
	r := &noderestore.Restorer{Places: setup.PlacesOf(o.dir), Call: o.client().Call, Gateway: runGateway, Copies: filepath.Join(o.dir, "restored", m.ID)}
	if howto.InImage() {
		r.Image, r.Login = true, container.Login(o.dir)
	}
	if err := setup.GetMethod.Call(ctx, r.Call, m, &r.Setup); err != nil {
		return err
	}
	if err := r.Run(ctx); err != nil {
		return err
	}
	var err error
	if len(r.Missing) > 0 {
		err = errors.New("the restore is incomplete. Remove the causes and run it again, or use the commands that it lists")
	} else if m.Removed {
		err = setup.ForgetMethod.Call(ctx, r.Call, m, nil)
	}
	if o.json {
		return errors.Join(command.PrintJSON(os.Stdout, r), err)
	}
	for _, what := range r.Restored {
		command.Printf(os.Stdout, "Restored %s.\n", what)
	}
	command.Printf(os.Stdout, "Copies of the files of %s, with its honeyant.toml, are in %s.\n", m.Name, r.Copies)
	console.PrintSteps(os.Stdout, "Left to do:", r.Again)
	console.PrintSteps(os.Stdout, "Missing:", r.Missing)
	return err
}

func runGateway(ctx context.Context, args ...string) (string, error) {
	program, err := ownGateway()
	if err != nil {
		return "", err
	}
	var out, errs bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%w: %s", err, strings.Join(strings.Fields(errs.String()), " "))
	}
	return out.String(), nil
}
