//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/cmd/internal/status"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/internal/human"
)

func newNode(o *options) *cobra.Command {
	c := &cobra.Command{Use: "node", Short: "Manage the machines of the colony"}
	c.AddCommand(nodeList(o), nodeShow(o), nodeDrain(o), nodeRemove(o), nodeLabel(o), nodeMeet(o), nodePromote(o), nodeRestore(o), nodeAllow(o), nodeDeny(o))
	return c
}

func nodeList(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "ls", Short: "List the machines", Args: cobra.NoArgs,
		Example: "  honeyant node ls",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var s api.Status
			if err := api.StatusMethod.Query(cmd.Context(), o.client().Call, &s); err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, s.Nodes)
			}
			status.Nodes(os.Stdout, s.Nodes)
			return nil
		},
	}
}

func nodeShow(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "show NODE", Short: "Show a machine and its stores", Args: cobra.ExactArgs(1),
		Example: "  honeyant node show n2",
		RunE: func(cmd *cobra.Command, args []string) error {
			var show api.ShowReply
			if err := api.NodeShowMethod.Call(cmd.Context(), o.client().Call, api.Target{Node: args[0]}, &show); err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, show)
			}
			status.Nodes(os.Stdout, []api.NodeStatus{show.Node})
			fmt.Println()
			status.Stores(os.Stdout, show.Stores, console.Names{show.Node.ID: show.Node.Name})
			warn(show.LocalData)
			return nil
		},
	}
}

func nodeDrain(o *options) *cobra.Command {
	var yes, undo, noWait bool
	c := &cobra.Command{
		Use: "drain NODE", Short: "Move all data off a machine", Args: cobra.ExactArgs(1),
		Long: "Copies the machine's data to the others, verifies the copies, and then deletes the " +
			"originals. Reports whether the machine can be removed. The drain continues if you interrupt " +
			"the command; --undo cancels it. The drain works a fifth of the time. To speed it up, run " +
			"`honeyant worker pace balance 100%`.",
		Example: "  honeyant node drain n3\n  honeyant node drain n3 --undo",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !undo {
				warning := o.warningOf(cmd.Context(), api.NodeChange{Node: args[0], Drain: true})
				plan := fmt.Sprintf("All chunks of %s will be copied onto the other machines, and then dropped there.", args[0])
				if err := confirm(strings.TrimSpace(plan+"\n"+warning), yes); err != nil {
					return err
				}
			}
			if err := api.NodeDrainMethod.Call(cmd.Context(), o.client().Call, api.DrainRequest{Node: args[0], Undo: undo}, nil); err != nil {
				return err
			}
			if undo || noWait {
				return nil
			}
			return watchDrain(cmd.Context(), o, args[0])
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	c.Flags().BoolVar(&undo, "undo", false, "cancel the drain and accept new data again")
	c.Flags().BoolVar(&noWait, "no-wait", false, "return immediately; node show reports the progress")
	return c
}

// watchDrain shows a drain until it is done.
func watchDrain(ctx context.Context, o *options, target string) error {
	say := io.Writer(os.Stdout)
	if o.json {
		say = io.Discard
	}
	p, err := o.console().Drained(ctx, target, say, 0)
	if err == nil && o.json {
		err = command.PrintJSON(os.Stdout, p)
	}
	return err
}

// nameOf returns the ID and name of the machine that was typed, or else what was typed.
func (o *options) nameOf(ctx context.Context, typed string) string {
	ctx, cancel := context.WithTimeout(ctx, warningDeadline)
	defer cancel()
	var shown api.ShowReply
	err := api.NodeShowMethod.Call(ctx, o.client().Call, api.Target{Node: typed}, &shown)
	if err != nil {
		return typed
	}
	return human.Machine(shown.Node.ID, shown.Node.Name)
}

func nodeRemove(o *options) *cobra.Command {
	var yes, force bool
	c := &cobra.Command{
		Use: "remove NODE", Short: "Remove a machine from the colony permanently", Args: cobra.ExactArgs(1),
		Long: "Locks the machine out and recreates its copies elsewhere. Drain it first. Removing a " +
			"machine that holds the last copy of any data requires --force and loses that data. " +
			"For a far machine, first read `honeyant help far-copies#replace-a-far-machine`.\n\n" +
			"The join tokens that the machine made are revoked. The command lists the secrets to replace if the machine is in other hands.",
		Example: "  honeyant node drain n3 && honeyant node remove n3",
		RunE: func(cmd *cobra.Command, args []string) error {
			machine := o.nameOf(cmd.Context(), args[0])
			plan := fmt.Sprintf("Removing %s locks it out permanently: its certificate is never accepted again.", machine)
			if force {
				plan += "\nWith --force: chunks whose only copy is there are LOST."
			}
			warning := o.warningOf(cmd.Context(), api.NodeChange{Node: args[0], Remove: true})
			if !yes { // otherwise announce nothing that the leader may still refuse
				if err := confirm(strings.TrimSpace(plan+"\n"+warning), false); err != nil {
					return err
				}
			}
			var r api.RemoveReply
			if err := api.NodeRemoveMethod.Call(cmd.Context(), o.client().Call, api.RemoveRequest{Node: args[0], Force: force}, &r); err != nil {
				return err
			}
			fmt.Fprintf(os.Stderr, "%s is locked out permanently.\n", machine)
			if yes {
				warn(warning)
			}
			if len(r.Revoked) > 0 {
				warn("The join tokens that it made are revoked: " + strings.Join(r.Revoked, ", "))
			}
			console.PrintSteps(os.Stderr, "If it was stolen or broken into:", r.Replace)
			return nil
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	c.Flags().BoolVar(&force, "force", false, "remove it even if it holds the last copy of some data")
	return c
}

func nodeLabel(o *options) *cobra.Command {
	var name, zone string
	c := &cobra.Command{
		Use: "label NODE", Short: "Set a machine's name or zone", Args: cobra.ExactArgs(1),
		Long: "A zone is a group of machines that may fail together, such as those in one building or at " +
			"one provider. Copies of a file go to different zones first.\n\n" +
			"A machine without a store in the zone \"laptop\" may be off: see `honeyant help laptop`. " +
			"One in the zone \"witness\" votes when too few others can, and then has the colony's keys.",
		Example: "  honeyant node label n2 --name attic --zone home\n  honeyant node label n4 --zone laptop",
		RunE: func(cmd *cobra.Command, args []string) error {
			if name == "" && zone == "" {
				return command.Usagef("--name or --zone is required")
			}
			warning := o.warningOf(cmd.Context(), api.NodeChange{Node: args[0], Zone: zone})
			if err := handlers.NodeLabelMethod.Call(cmd.Context(), o.client().Call, handlers.LabelRequest{Node: args[0], Name: name, Zone: zone}, nil); err != nil {
				return err
			}
			defer warn(warning)
			return o.done(args[0] + " is changed; honeyant node ls shows it.")
		},
	}
	c.Flags().StringVar(&name, "name", "", "new name")
	c.Flags().StringVar(&zone, "zone", "", "new zone")
	return c
}

// stopFirst says what to do about a daemon that uses what a command needs.
func stopFirst(err error) error {
	if errors.Is(err, honeyant.Conflict) {
		return fmt.Errorf("%w; stop the daemon of this machine first: %s", err, howto.Stop())
	}
	return err
}

func nodePromote(o *options) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use: "promote", Short: "Recover the colony after losing most of its voters", Args: cobra.NoArgs,
		Long: "Use this when half or more of the machines that keep the metadata are permanently lost, for " +
			"example one of two. Run it on a surviving machine with its daemon stopped.\n\n" +
			"Changes known only to the lost machines are lost. Those machines are refused if they return " +
			"with their old state.",
		Example: "  honeyant daemon stop\n  honeyant node promote\n  honeyant daemon start",
		RunE: func(cmd *cobra.Command, _ []string) error {
			facts, err := daemon.InspectPromotion(o.dir, daemon.Parts{})
			if err != nil {
				return stopFirst(err)
			}
			if err := confirm(facts.Plan(), yes); err != nil {
				return err
			}
			return daemon.Promote(o.dir, daemon.Parts{})
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return c
}
