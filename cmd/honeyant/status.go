//go:build linux && !desk

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/cmd/internal/status"
	"github.com/honeyant/honeyant/internal/human"
)

func newStatus(o *options) *cobra.Command {
	var watch bool
	c := &cobra.Command{
		Use:   "status",
		Short: "Show whether applications and files are safe, and what to do",
		Long: "Shows whether your files are safe and usable, and your sites and services available. Then lists " +
			"problems, worst first, with the next step for each. Applications, sites and services follow, and then machines, space and local mounts.\n\n" +
			"  leases    files and directories that this machine serves locally\n" +
			"  journal   local changes not yet sent to the leader\n\n" +
			"Exit codes:\n" +
			"  0  the colony is ok or degraded, also if a site or service is down\n" +
			"  1  critical: files cannot be read or written, or written data was lost in the last day\n" +
			"  3  this machine's daemon does not answer",
		Example: "  honeyant status\n  honeyant status --watch\n  honeyant status --json | jq .health",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if watch {
				return watchStatus(cmd.Context(), o)
			}
			return printStatus(cmd.Context(), o, os.Stdout)
		},
	}
	c.Flags().BoolVar(&watch, "watch", false, "refresh every two seconds")
	return c
}

func printStatus(ctx context.Context, o *options, w io.Writer) error {
	if err := o.client().Ping(ctx); err != nil {
		return err
	}
	var s api.Status
	if err := api.StatusMethod.Query(ctx, o.client().Call, &s); err != nil {
		return err
	}
	open := findOpen(ctx, o.client().Call, &s)
	if o.json {
		whole := struct {
			api.Status
			openStatus
		}{s, open}
		if err := command.PrintJSON(w, whole); err != nil {
			return err
		}
	} else {
		showStatus(w, &s)
		open.show(w)
	}
	if s.Health == "critical" {
		return command.Silent(command.Failed)
	}
	return nil
}

func showStatus(w io.Writer, s *api.Status) {
	status.Health(w, s)
	fmt.Fprintln(w)
	if len(s.Applications.Shown)+len(s.Sites)+len(s.Services) > 0 {
		status.Apps(w, s.Applications)
		status.Sites(w, s)
		showServiceLines(w, s.Services)
		fmt.Fprintln(w)
	}
	status.Nodes(w, s.Nodes)
	status.Paths(w, s)
	fmt.Fprintln(w)
	if s.Leader == "" { // what only a leader knows would read as if all were gone
		fmt.Fprintf(w, "space   %s used of %s (last known)\n", human.Size(s.Bytes.Used), human.Size(s.Bytes.Capacity))
	} else {
		status.Colony(w, s)
	}
	status.Encryption(w, s.Nodes)
	for _, m := range s.Mounts {
		console.Line(w, "mount", "%s at %s: %d files open, %s unwritten, %s read ahead",
			m.Volume, m.Path, m.OpenFiles, human.Size(m.DirtyBytes), human.Size(m.ReadCacheBytes))
	}
	if len(s.Mounts) > 0 {
		status.Leases(w, &s.Mounts[0]) // the same for all: they share the node's session
	}
	status.Exports(w, s.Exports)
	console.Line(w, "memory", "%s resident, cap %s", human.Size(s.Memory.RSSBytes), human.Size(s.Memory.CapBytes))
}

func watchStatus(ctx context.Context, o *options) error {
	tick := time.NewTicker(2 * time.Second)
	defer tick.Stop()
	for {
		if command.IsTerminal(os.Stdout) && !o.json {
			fmt.Print("\033[H\033[2J")
		}
		if err := printStatus(ctx, o, os.Stdout); err != nil && api.Unreachable(err) {
			fmt.Fprintln(os.Stderr, "honeyant:", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}
