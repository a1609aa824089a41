//go:build linux && !desk

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/frontend/fuse"
	"github.com/honeyant/honeyant/internal/ui/human"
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
	var s admin.Status
	if err := o.client().Call(ctx, "status", nil, &s); err != nil {
		return err
	}
	open := findOpen(ctx, o.client().Call, &s)
	if o.json {
		whole := struct {
			admin.Status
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

func showStatus(w io.Writer, s *admin.Status) {
	showHealth(w, s)
	fmt.Fprintln(w)
	if len(s.Applications.Shown)+len(s.Sites)+len(s.Services) > 0 {
		showAppLines(w, s.Applications)
		showSiteLines(w, s)
		showServiceLines(w, s.Services)
		fmt.Fprintln(w)
	}
	showNodes(w, s.Nodes)
	showPaths(w, s)
	fmt.Fprintln(w)
	if s.Leader == "" { // what only a leader knows would read as if all were gone
		fmt.Fprintf(w, "space   %s used of %s (last known)\n", human.Size(s.Bytes.Used), human.Size(s.Bytes.Capacity))
	} else {
		showColony(w, s)
	}
	showEncryption(w, s.Nodes)
	for _, m := range s.Mounts {
		line(w, "mount", "%s at %s over %s: %d files open, %s unwritten, %s read ahead",
			m.Volume, m.Path, fuse.Transport(m.Transport).Text(), m.OpenFiles, human.Size(m.DirtyBytes), human.Size(m.ReadCacheBytes))
	}
	if len(s.Mounts) > 0 {
		showLeases(w, &s.Mounts[0]) // the same for all: they share the node's session
	}
	showExports(w, s.Exports)
	line(w, "memory", "%s resident, cap %s", human.Size(s.Memory.RSSBytes), human.Size(s.Memory.CapBytes))
}

// showEncryption says on which machines the disks are encrypted, as far as they have told.
func showEncryption(w io.Writer, nodes []admin.NodeStatus) {
	var parts []string
	for _, kind := range [][2]string{{"on", "encrypted"}, {"off", "not encrypted"}} {
		var machines []string
		for _, n := range nodes {
			if n.Encryption == kind[0] {
				machines = append(machines, human.Machine(n.ID, n.Name))
			}
		}
		switch len(machines) {
		case 0:
		case len(nodes):
			parts = append(parts, kind[1])
		default:
			parts = append(parts, kind[1]+" on "+strings.Join(machines, ", "))
		}
	}
	if len(parts) > 0 {
		line(w, "disks", "%s", strings.Join(parts, "; "))
	}
}

// showColony prints the leader's figures.
func showColony(w io.Writer, s *admin.Status) {
	used := human.Size(s.Bytes.Used) + " used"
	divided := s.Bytes.Files+s.Bytes.Snapshots+s.Bytes.Waste > 0 // an older leader tells only the trash
	if s.Bytes.Trash > 0 && !divided {
		used += " (" + human.Size(s.Bytes.Trash) + " by the trash)"
	}
	line(w, "space", "%s, %s available of %s", used, human.Size(s.Bytes.Available), human.Size(s.Bytes.Capacity))
	if b := &s.Bytes; divided {
		line(w, "", "files %s, trash %s, snapshots %s, waste %s (before compression)", human.Size(b.Files), human.Size(b.Trash), human.Size(b.Snapshots), human.Size(b.Waste))
	}
	if b := &s.Balance; b.Bytes > 0 {
		text := human.Size(b.Bytes) + " move to emptier machines or other zones"
		if b.Paused {
			text += "; paused (honeyant worker resume balance)"
		} else if b.ETASeconds > 0 {
			text += ", for about " + human.Duration(seconds(b.ETASeconds))
		}
		line(w, "", "%s", text)
	}
	showBuckets(w, s.Buckets)
	showLinks(w, s.Links)
	showFar(w, s.Far)
	showOffSite(w, s)
	line(w, "chunks", "%d, %d short of copies, %d unreadable now", s.Chunks.Total, s.Chunks.UnderReplicated, s.Chunks.Lost)
	if c := &s.Chunks; c.Sparse+c.Rewritten > 0 {
		line(w, "", "%d sparse, %s reclaimable by compaction; %d compacted under this leader, %s freed",
			c.Sparse, human.Size(c.Unused), c.Rewritten, human.Size(c.Freed))
		if c.Stuck != "" {
			line(w, "", "compaction is blocked: %s", c.Stuck)
		}
	}
	if !s.MetadataAgreed.IsZero() {
		line(w, "agreed", "the machines that answered had the same metadata %s ago", human.Duration(max(0, time.Since(s.MetadataAgreed))))
	}
	if b := s.Backup; b != nil {
		line(w, "backup", "metadata saved %s ago on %d stores, %s", human.Duration(seconds(b.AgeSeconds)), b.Copies, human.Size(b.Bytes))
		if b.Warning != "" {
			line(w, "", "%s", b.Warning)
		}
	} else {
		line(w, "backup", "no metadata backup yet")
	}
	if s.Drill != nil {
		line(w, "drill", "%s", drillText(s.Drill))
	}
	showSilence(w, s.Patience)
	if n := &s.Snapshots; n.Count > 0 {
		count := "1 snapshot"
		if n.Count > 1 {
			count = fmt.Sprintf("%d snapshots", n.Count)
		}
		line(w, "kept", "%s of %s, the newest %s old (honeyant snapshot ls)", count, countText(n.Inodes), human.Duration(time.Since(n.Newest)))
	}
}

// showLeases tells what this node may do without asking the leader, and what it has not told it
// yet.
func showLeases(w io.Writer, m *admin.MountStatus) {
	line(w, "leases", "%d files and directories for this node alone, %d shared; %d recalled so far", m.HeldInodes, m.SharedInodes, m.RecalledInodes)
	journal := "empty"
	if m.JournalRecords > 0 {
		journal = fmt.Sprintf("%d changes (%s) not yet sent to the leader, the oldest %s old",
			m.JournalRecords, human.Size(m.JournalBytes), human.Duration(seconds(m.JournalAgeSeconds)))
	}
	if m.SlowestFlush > 0 {
		journal += "; slowest flush so far " + human.Duration(seconds(m.SlowestFlush))
	}
	line(w, "journal", "%s", journal)
	if m.LostChanges > 0 {
		line(w, "", "%d local changes were lost to conflicts during a disconnection or could not be committed; see the log", m.LostChanges)
	}
}

func watchStatus(ctx context.Context, o *options) error {
	tick := time.NewTicker(2 * time.Second)
	defer tick.Stop()
	for {
		if command.IsTerminal(os.Stdout) && !o.json {
			fmt.Print("\033[H\033[2J")
		}
		if err := printStatus(ctx, o, os.Stdout); err != nil && admin.Unreachable(err) {
			fmt.Fprintln(os.Stderr, "honeyant:", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}
