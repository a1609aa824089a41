//go:build linux && !desk

package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

func newOwner(o *options) *cobra.Command {
	c := &cobra.Command{Use: "owner", Short: "Let one machine at a time write to a directory",
		Long: "Only the owner can change a directory and what is below it. Other machines can read it, and get " +
			"\"Read-only file system\" if they write. A machine from which the directory was taken is fenced: " +
			"nothing that it writes arrives, until it takes the directory again."}
	c.AddCommand(ownerTake(o), ownerRelease(o), ownerList(o), ownerRemove(o))
	return c
}

func ownerTake(o *options) *cobra.Command {
	var holder string
	var force bool
	c := &cobra.Command{
		Use: "take DIR", Short: "Make this machine the owner of a directory", Args: cobra.ExactArgs(1),
		Long: "Succeeds if the directory has no owner, or its owner has been silent for 4 s, or for the colony's patience. Otherwise it names " +
			"the owner and exits with code 2. The machine stays the owner through restarts.",
		Example: "  honeyant owner take /srv/colony/db --holder postgres\n  honeyant owner take /srv/colony/db --force",
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, err := filepath.Abs(args[0])
			if err != nil {
				return err
			}
			got, err := takeOwnership(cmd.Context(), o.client(), dir, holder, force)
			if err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, got)
			}
			command.Printf(os.Stdout, "This machine owns %s in epoch %d.\n", command.Clean(got.Path), got.Epoch)
			return nil
		},
	}
	c.Flags().StringVar(&holder, "holder", "", "a label that tells others what uses the directory")
	c.Flags().BoolVar(&force, "force", false, "take it from an owner that still answers; its programs get errors")
	return c
}

// takeOwnership calls again for as long as the files of a new tree are being marked. With millions
// of them that takes longer than a call may.
func takeOwnership(ctx context.Context, c *api.Client, dir, holder string, force bool) (api.Ownership, error) {
	for {
		began := time.Now()
		got, err := c.TakeOwnership(ctx, dir, holder, force)
		if err == nil || time.Since(began) < api.CallDeadline {
			return got, err
		}
		if now, unknown := c.Ownership(ctx, dir); unknown != nil || !now.Mine || !now.Marking {
			return got, err
		}
		force = false // it was taken
		fmt.Fprintln(os.Stderr, "The directory's files are still being marked. This is needed only once.")
	}
}

func ownerRelease(o *options) *cobra.Command {
	var epoch uint64
	c := &cobra.Command{
		Use: "release DIR", Short: "Store this machine's writes and give a directory up", Args: cobra.ExactArgs(1),
		Long:    "Stop the programs that write there first: files that are still open for writing give errors afterwards.",
		Example: "  honeyant owner release /srv/colony/db",
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, err := filepath.Abs(args[0])
			if err != nil {
				return err
			}
			return o.client().ReleaseOwnership(cmd.Context(), dir, epoch)
		},
	}
	c.Flags().Uint64Var(&epoch, "epoch", 0, "fail unless this machine still owns it in this epoch")
	return c
}

func ownerList(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "ls [PATH]", Aliases: []string{"get"}, Short: "List all owners, or the owner of a path", Args: cobra.MaximumNArgs(1),
		Example: "  honeyant owner ls\n  honeyant owner ls /srv/colony/db",
		RunE: func(cmd *cobra.Command, args []string) error {
			at, err := optionalPath(args)
			if err != nil {
				return err
			}
			list := []api.Ownership{}
			if at == "" {
				list, err = o.client().Owners(cmd.Context())
			} else {
				var one api.Ownership
				if one, err = o.client().Ownership(cmd.Context(), at); one.Path != "" {
					list = append(list, one)
				}
			}
			if err != nil {
				return err
			}
			return o.showOwners(cmd.Context(), list)
		},
	}
}

func (o *options) showOwners(ctx context.Context, list []api.Ownership) error {
	if o.json {
		return command.PrintJSON(os.Stdout, list)
	}
	if len(list) == 0 {
		fmt.Println("No owner. Make this machine one with: honeyant owner take DIR")
		return nil
	}
	names := o.console().Names(ctx)
	var rows [][]string
	for _, t := range list {
		var keptOut []string
		for _, id := range t.KeptOut {
			keptOut = append(keptOut, names.Of(id))
		}
		state := "owned"
		switch {
		case t.Node == "":
			state = "released"
		case t.Silent:
			state = "silent"
		case t.Marking:
			state = "marking"
		}
		rows = append(rows, []string{t.Path, cmp.Or(t.Node, "-"), cmp.Or(t.Name, "-"), cmp.Or(t.Holder, "-"), fmt.Sprint(t.Epoch), state, cmp.Or(strings.Join(keptOut, ", "), "-")})
	}
	command.PrintTable(os.Stdout, []string{"directory", "owner", "name", "holder", "epoch", "state", "kept out"}, rows)
	return nil
}

func ownerRemove(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "rm DIR", Short: "Make a released directory an ordinary one again", Args: cobra.ExactArgs(1),
		Long:    "Deletes no file. Machines from which the directory was taken can write to it again, so stop their programs first.",
		Example: "  honeyant owner rm /srv/colony/db",
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, err := daemonPath(args[0])
			if err != nil {
				return err
			}
			return api.OwnerRmMethod.Call(cmd.Context(), o.client().Call, api.OwnerRequest{Path: dir}, nil)
		},
	}
}
