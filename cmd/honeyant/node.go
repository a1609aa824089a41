package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/node"
)

func newNode(o *options) *cobra.Command {
	c := &cobra.Command{Use: "node", Short: "Manage the machines of the colony"}
	c.AddCommand(nodeList(o), nodeShow(o), nodeDrain(o), nodeRemove(o), nodeLabel(o), nodeMeet(o), nodePromote(o))
	return c
}

func nodeList(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "ls", Short: "List the machines", Args: cobra.NoArgs,
		Example: "  honeyant node ls",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var s admin.Status
			if err := o.client().Call(cmd.Context(), "status", nil, &s); err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, s.Nodes)
			}
			showNodes(os.Stdout, s.Nodes)
			return nil
		},
	}
}

func nodeShow(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "show NODE", Short: "Show a machine and its stores", Args: cobra.ExactArgs(1),
		Example: "  honeyant node show n2",
		RunE: func(cmd *cobra.Command, args []string) error {
			var show node.ShowReply
			if err := o.client().Call(cmd.Context(), "node.show", node.Target{Node: args[0]}, &show); err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, show)
			}
			showNodes(os.Stdout, []admin.NodeStatus{show.Node})
			fmt.Println()
			showStores(os.Stdout, show.Stores)
			return nil
		},
	}
}

func nodeDrain(o *options) *cobra.Command {
	var yes, undo, noWait bool
	c := &cobra.Command{
		Use: "drain NODE", Short: "Move all data off a machine", Args: cobra.ExactArgs(1),
		Long: "Copies everything that the machine holds to the others, reads the copies back, and only then deletes it there. At the end it\n" +
			"says whether the machine may go. The work goes on if you interrupt the command; --undo ends it.",
		Example: "  honeyant node drain n3\n  honeyant node drain n3 --undo",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !undo {
				plan := fmt.Sprintf("All chunks of %s will be copied onto the other machines, and then dropped there.", args[0])
				if err := confirm(plan, yes); err != nil {
					return err
				}
			}
			if err := o.client().Call(cmd.Context(), "node.drain", node.DrainRequest{Node: args[0], Undo: undo}, nil); err != nil {
				return err
			}
			if undo || noWait {
				return nil
			}
			return watchDrain(cmd.Context(), o, args[0])
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	c.Flags().BoolVar(&undo, "undo", false, "take new data again")
	c.Flags().BoolVar(&noWait, "no-wait", false, "return at once; node show tells how far it is")
	return c
}

// watchDrain shows a drain until it is done.
func watchDrain(ctx context.Context, o *options, target string) error {
	say := io.Writer(os.Stdout)
	if o.json {
		say = io.Discard
	}
	p, err := drained(ctx, o, target, say, 0)
	if err == nil && o.json {
		err = command.PrintJSON(os.Stdout, p)
	}
	return err
}

// drained waits until a node is proven to hold nothing any more, and says how far it is. It gives
// up when nothing could be moved for as long as patience; 0: never.
func drained(ctx context.Context, o *options, target string, say io.Writer, patience time.Duration) (node.DrainProgress, error) {
	last, left, moved := "", uint64(math.MaxUint64), time.Now()
	for {
		var p node.DrainProgress
		if err := o.client().Call(ctx, "node.drained", node.Target{Node: target}, &p); err != nil {
			return p, err
		}
		if line := p.String(); line != last {
			fmt.Fprintln(say, line)
			last = line
		}
		if p.Done {
			return p, nil
		}
		if p.Stuck == "" || p.Left < left {
			left, moved = p.Left, time.Now()
		}
		if patience > 0 && time.Since(moved) > patience {
			return p, fmt.Errorf("%s holds what cannot be moved. Let another machine join, make room, or keep fewer copies (honeyant policy set PATH copies=1), and say this again. To use it again: honeyant node drain %s --undo", target, target)
		}
		select {
		case <-ctx.Done():
			return p, fmt.Errorf("no longer waiting; the drain goes on (honeyant node drain %s --undo stops it)", target)
		case <-time.After(time.Second):
		}
	}
}

func nodeRemove(o *options) *cobra.Command {
	var yes, force bool
	c := &cobra.Command{
		Use: "remove NODE", Short: "Remove a machine from the colony for good", Args: cobra.ExactArgs(1),
		Long: "The others refuse the machine from now on, and make new copies of what it held. Drain it first. A machine that has the last\n" +
			"copy of something is removed with --force only, and that is then lost.",
		Example: "  honeyant node drain n3 && honeyant node remove n3",
		RunE: func(cmd *cobra.Command, args []string) error {
			plan := fmt.Sprintf("%s will be locked out for ever. Its certificate will never be accepted again.", args[0])
			if force {
				plan += "\nWith --force: chunks whose only copy is there are LOST."
			}
			if err := confirm(plan, yes); err != nil {
				return err
			}
			return o.client().Call(cmd.Context(), "node.remove", node.RemoveRequest{Node: args[0], Force: force}, nil)
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	c.Flags().BoolVar(&force, "force", false, "even if it holds the last copy of something")
	return c
}

func nodeLabel(o *options) *cobra.Command {
	var name, zone string
	c := &cobra.Command{
		Use: "label NODE", Short: "Set a machine's name or zone", Args: cobra.ExactArgs(1),
		Long: "Machines of one zone may fail together: they stand in one house, or at one provider. The copies of a file go to\n" +
			"different zones first.",
		Example: "  honeyant node label n2 --name attic --zone home",
		RunE: func(cmd *cobra.Command, args []string) error {
			if name == "" && zone == "" {
				return command.Usagef("say --name or --zone")
			}
			if err := o.client().Call(cmd.Context(), "node.label", node.LabelRequest{Node: args[0], Name: name, Zone: zone}, nil); err != nil {
				return err
			}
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
		return fmt.Errorf("%w; stop the daemon of this machine first: systemctl stop honeyant", err)
	}
	return err
}

func nodePromote(o *options) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use: "promote", Short: "Bring the colony up again when most machines are lost for good", Args: cobra.NoArgs,
		Long: "For a colony that has lost half or more of the machines that keep its metadata: above all the second of two. Run it on\n" +
			"a machine that is left, with its daemon stopped. What the lost machines alone knew is lost, and they are refused if they\n" +
			"come back with their old files.",
		Example: "  systemctl stop honeyant\n  honeyant node promote\n  systemctl start honeyant",
		RunE: func(cmd *cobra.Command, _ []string) error {
			facts, err := node.InspectPromotion(o.dir, node.Parts{})
			if err != nil {
				return stopFirst(err)
			}
			if err := confirm(facts.Plan(), yes); err != nil {
				return err
			}
			return node.Promote(o.dir, node.Parts{})
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return c
}
