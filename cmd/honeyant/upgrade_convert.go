//go:build linux && !desk

// This file shows what an upgrade will close, and afterwards what it has closed. Only the daemon's
// child process converts; the other commands read.

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/hosting/agent"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/convert"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/provision/fleet"
)

func newConvert(o *options) *cobra.Command {
	return &cobra.Command{
		Use: controller.ConvertArgument, Short: "Close what older releases have left open; the daemon starts this", Args: cobra.NoArgs, Hidden: true,
		Example: "  honeyant " + controller.ConvertArgument,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return agent.ServeChild(os.Stdin, func(string, struct{}) error {
				colony, err := openColony(cmd.Context(), o)
				if err != nil {
					return err
				}
				colony.Say, colony.Changes.Warn = func(string) {}, func(string) {} // its output is its error
				return convert.Run(cmd.Context(), convert.Patient(colony), convert.Steps())
			})
		},
	}
}

// upgradeReport is what `upgrade` prints.
type upgradeReport struct {
	api.UpgradeReply
	Closes     []convert.Item    `json:"-"`
	Conversion *convert.Progress `json:"conversion,omitempty"`
}

func showUpgrade(cmd *cobra.Command, o *options, hold, finish bool) (err error) {
	ctx, call := cmd.Context(), o.client().Call
	if stored, _ := cmd.Flags().GetBool(fleet.StoredFlag); stored {
		return printStoredColony(o.dir)
	}
	var r upgradeReport
	if only, _ := cmd.Flags().GetBool(fleet.ListFlag); only { // upgrade.go defines it
		if level, err := formatLevel(ctx, call); err == nil && level < feature.Conversion {
			showCloses(os.Stdout, listCloses(ctx, o), wire.Level(level) < wire.Oldest)
		}
		return nil
	}
	if err := api.UpgradeMethod.Call(ctx, call, api.UpgradeRequest{Hold: hold, Finish: finish}, &r.UpgradeReply); err != nil {
		return err
	}
	switch {
	case finish && r.Next >= feature.Conversion:
		r.Conversion, err = awaitConversion(ctx, call, &r.UpgradeReply)
	case r.Level >= feature.Conversion:
		r.Conversion = pendingConversion(ctx, call)
	case !hold && !finish && !o.json:
		r.Closes = listCloses(ctx, o)
	}
	if err != nil {
		return err
	}
	if o.json {
		err = command.PrintJSON(os.Stdout, r)
	} else {
		r.show(os.Stdout, finish)
	}
	if err == nil && finish && r.Conversion != nil && len(r.Conversion.Failures) > 0 {
		return command.Silent(command.Failed)
	}
	return err
}

// awaitConversion brings the reply up to date, since the level may rise only meanwhile.
func awaitConversion(ctx context.Context, call daemonCall, r *api.UpgradeReply) (*convert.Progress, error) {
	if !mayReadRegistry(ctx, call) {
		return nil, nil
	}
	p, err := convert.Await(ctx, call)
	if err == nil && r.Level < r.Next {
		err = api.UpgradeMethod.Call(ctx, call, api.UpgradeRequest{}, r)
	}
	return &p, err
}

// mayReadRegistry is false on a client, and below the level that has a registry.
func mayReadRegistry(ctx context.Context, call daemonCall) bool {
	_, err := spec.LoadConversion(ctx, registry.Client{Call: controller.Patient(call)})
	return err == nil
}

// pendingConversion returns nil if it is done, is not due, or cannot be read in time.
func pendingConversion(ctx context.Context, call daemonCall) *convert.Progress {
	ctx, cancel := context.WithTimeout(ctx, glanceDeadline)
	defer cancel()
	colony := registry.Client{Call: call}
	state, err := spec.LoadConversion(ctx, colony)
	if err != nil || state.Done || needLevel(ctx, call, feature.Conversion, "") != nil {
		return nil
	}
	p, err := convert.ReadProgress(ctx, colony)
	if err != nil || p.Done || nobodyHosts(ctx, call) {
		return nil
	}
	return &p
}

// nobodyHosts reports whether no machine allows sites or services. Nothing is served or run then,
// and the conversion begins when the first one does.
func nobodyHosts(ctx context.Context, call daemonCall) bool {
	var machines []spec.Machine
	err := spec.HostingMachinesMethod.Query(ctx, call, &machines)
	return err == nil && !slices.ContainsFunc(machines, func(m spec.Machine) bool {
		return !m.Up || m.Report.Allowed.Sites || m.Report.Allowed.Services
	})
}

// listCloses also works with the daemon of an older release.
func listCloses(ctx context.Context, o *options) []convert.Item {
	hosts, err := spec.HostsAnything(ctx, registry.Client{Call: o.client().Call})
	if err != nil || !hosts { // a client cannot tell, and an early release has no registry
		return nil
	}
	colony, err := openColony(ctx, o)
	var items []convert.Item
	if colony != nil { // also below the level of applications
		items, err = convert.List(ctx, convert.Colony{Colony: colony}, convert.Steps())
	}
	if err != nil {
		items = append(items, convert.Item{Text: "Perhaps more, which could not be listed: " + err.Error()})
	}
	return items
}

// showCloses gets stops for an older colony, whose upgrade always finishes at once.
func showCloses(w io.Writer, items []convert.Item, stops bool) {
	if len(items) == 0 {
		return
	}
	fmt.Fprintln(w, "The upgrade closes what older releases have left open. To keep one open, run its command after the finish:")
	for _, item := range items {
		fmt.Fprintln(w, "*", command.Clean(item.Text))
		for line := range strings.Lines(item.Keep) {
			fmt.Fprintln(w, "   ", command.Clean(strings.TrimSpace(line)))
		}
	}
	if stops {
		fmt.Fprintln(w, "Such downloads and calls fail until you have run the commands.")
		return
	}
	fmt.Fprintln(w, "There is a gap: files, ports and callers close as the machines are upgraded, and the commands need the finish.")
	fmt.Fprintln(w, "Such downloads and calls fail until you have run them. To shorten that, upgrade with --finish, which rules out --back.")
	fmt.Fprintln(w, "A site keeps its downloads throughout if it gets --private publish first, which serves all its files.")
}

func (r *upgradeReport) show(w io.Writer, finish bool) {
	showCloses(w, r.Closes, wire.Level(r.Level) < wire.Oldest)
	p := r.Conversion
	if p != nil && len(p.Outcomes) > 0 {
		fmt.Fprintln(w, "What the upgrade has done:")
		for _, text := range p.Outcomes {
			fmt.Fprintln(w, "*", command.Clean(text))
		}
	}
	if p == nil || p.Done {
		fmt.Fprintln(w, r.Text(finish))
		if len(r.Waits) == 0 && r.Next < uint32(wire.Newest) {
			fmt.Fprintln(w, "This program is newer than theirs. To install it: honeyant upgrade USER@HOST...")
		}
		return
	}
	fmt.Fprintln(w, "The colony uses the new formats.")
	showPending(w, p)
}

// showPending is also a part of status.
func showPending(w io.Writer, p *convert.Progress) {
	if p == nil {
		return
	}
	if len(p.Failures) == 0 {
		console.Line(w, "upgrade", "still closes what older releases have left open; that needs a mounted machine that allows sites or services")
	}
	for _, text := range p.Failures {
		console.Line(w, "upgrade", "could not convert this, and tries again: %s", command.Clean(text))
	}
}
