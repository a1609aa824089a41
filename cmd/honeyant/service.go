package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/failover"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/node/commands"
)

const (
	// handOverDeadline allows for a slow stop and both hooks, of 30 s each.
	handOverDeadline = 2 * time.Minute
	handOverPace     = 100 * time.Millisecond
)

func newService(o *options) *cobra.Command {
	c := &cobra.Command{Use: "service", Short: "List and hand over the services of honeyant run"}
	c.AddCommand(serviceList(o), serviceHandOver(o))
	return c
}

func serviceList(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "ls", Short: "Show where each service runs, and which machines stand by", Args: cobra.NoArgs,
		Example: "  honeyant service ls",
		RunE: func(cmd *cobra.Command, _ []string) error {
			all, err := o.services(cmd.Context())
			if err != nil {
				return err
			}
			return o.showServices(all, "No service. Start one with: honeyant run --one DIR -- COMMAND")
		},
	}
}

func (o *options) services(ctx context.Context) (all []admin.ServiceStatus, err error) {
	err = o.client().Call(ctx, "service.ls", nil, &all)
	return all, err
}

func (o *options) showServices(all []admin.ServiceStatus, none string) error {
	if o.json {
		return command.PrintJSON(os.Stdout, append([]admin.ServiceStatus{}, all...))
	}
	if len(all) == 0 {
		fmt.Println(none)
		return nil
	}
	var rows [][]string
	for _, s := range all {
		rows = append(rows, []string{s.Path, s.State, cmp.Or(s.Name, "none"), cmp.Or(strings.Join(s.Standby, ", "), command.Paint(os.Stdout, command.Bad, "none"))})
	}
	command.PrintTable(os.Stdout, []string{"directory", "state", "machine", "standing by"}, rows)
	return nil
}

func serviceHandOver(o *options) *cobra.Command {
	var to string
	c := &cobra.Command{
		Use: "handover [DIR]", Short: "Move a service to a machine that stands by", Args: cobra.MaximumNArgs(1),
		Long: "Stops the command with its --stop-signal, and waits until another machine has started it. " +
			"Without DIR, it moves all services that run on this machine. The old machine then stands by.",
		Example: "  honeyant service handover\n  honeyant service handover /srv/colony/app --to n2",
		RunE: func(cmd *cobra.Command, args []string) error {
			all, err := o.servicesToMove(cmd.Context(), args)
			for i := 0; err == nil && i < len(all); i++ {
				all[i], err = o.handOver(cmd.Context(), all[i], to)
			}
			if err != nil {
				return err
			}
			return o.showServices(all, "No service runs on this machine.")
		},
	}
	c.Flags().StringVar(&to, "to", "", "name or ID of the next machine (default: any that stands by)")
	return c
}

func (o *options) servicesToMove(ctx context.Context, args []string) ([]admin.ServiceStatus, error) {
	all, err := o.services(ctx)
	if err != nil || len(args) == 0 {
		return slices.DeleteFunc(all, func(s admin.ServiceStatus) bool { return !s.Here }), err
	}
	path, err := serviceDirectory(args[0])
	if err != nil {
		return nil, err
	}
	place, err := failover.Find(ctx, o.client(), path)
	all = slices.DeleteFunc(all, func(s admin.ServiceStatus) bool { return s.Inode != uint64(place.Dir) || s.Node == "" })
	if err == nil && len(all) == 0 {
		err = command.Usagef("%s: no service runs there; see: honeyant service ls", path)
	}
	return all, err
}

// handOver repeats its request, since a new leader does not know of it.
func (o *options) handOver(ctx context.Context, old admin.ServiceStatus, to string) (admin.ServiceStatus, error) {
	if to != "" && (to == old.Name || to == old.Node) {
		return old, nil
	}
	ctx, cancel := context.WithTimeout(ctx, handOverDeadline)
	defer cancel()
	req := commands.HandOverRequest{Dir: honeyant.Ino(old.Inode), Epoch: old.Epoch, To: to}
	for first := true; ; first = false {
		if err := o.client().Call(ctx, "service.handover", req, nil); err != nil && first {
			return old, fmt.Errorf("%s: %w", old.Path, err)
		}
		all, _ := o.services(ctx) // a change of leader passes
		for _, s := range all {
			switch {
			case s.Inode != old.Inode || s.State != failover.Running || s.Epoch == old.Epoch && s.Node == old.Node:
			case s.Node == old.Node || to != "" && to != s.Name && to != s.Node:
				return s, fmt.Errorf("%s runs on %s, because the next machine did not keep it; see the log of honeyant run there", s.Path, s.Name)
			default:
				return s, nil
			}
		}
		if err := wait.For(ctx, handOverPace); errors.Is(err, context.DeadlineExceeded) {
			return old, fmt.Errorf("%s does not run on another machine after %s; see: honeyant service ls", old.Path, handOverDeadline)
		} else if err != nil {
			return old, errors.New("interrupted; the hand-over goes on")
		}
	}
}
