//go:build linux && !desk

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/ui/human"
)

func newLosses(o *options) *cobra.Command {
	c := &cobra.Command{
		Use: "losses", Short: "List what the colony has given up", Args: cobra.NoArgs,
		Long: "Lists the losses that nobody has acknowledged, the oldest first. Paths begin at the root of the volume.\n\n" +
			"  write     a machine accepted changes and could not store them\n" +
			"  sync-log  the last second of a file that was synced often may be missing\n" +
			"  trash     deleted files of this directory left the trash early\n" +
			"  file      fsck --give-up gave the file up\n" +
			"  store     a machine was removed with the last copy\n" +
			"  rollback  a promotion or a restore went back to older metadata\n" +
			"  restore   a restore could not bring this back\n\n" +
			"Exit codes:\n" +
			"  0  the colony's record was read\n" +
			"  3  it was not; only what this machine holds is listed",
		Example: "  honeyant losses\n  honeyant losses ack",
		RunE:    func(cmd *cobra.Command, _ []string) error { return listLosses(cmd.Context(), o, false) },
	}
	c.AddCommand(&cobra.Command{
		Use: "ack", Short: "List the losses once more, and take them off the record", Args: cobra.NoArgs,
		Long: "Removes only what it has printed. Status, fsck and the alerts then stop showing these losses. " +
			"The colony keeps no copy of the list.",
		Example: "  honeyant losses ack\n  honeyant losses ack --json > losses.json",
		RunE:    func(cmd *cobra.Command, _ []string) error { return listLosses(cmd.Context(), o, true) },
	})
	return c
}

func listLosses(ctx context.Context, o *options, ack bool) error {
	var list admin.LossList
	if err := o.client().Call(ctx, "losses.ls", nil, &list); err != nil {
		return err
	}
	var text strings.Builder
	if !o.json {
		showLosses(&text, &list)
	} else if err := command.PrintJSON(&text, list); err != nil {
		return err
	}
	if _, err := io.WriteString(os.Stdout, text.String()); err != nil { // what nobody got stays on record
		return err
	}
	last := "When you have dealt with them: honeyant losses ack"
	if ack && len(list.Losses) > 0 {
		if err := o.client().Call(ctx, "losses.ack", list.Seen, nil); err != nil {
			return err
		}
		last = "The losses above are acknowledged."
	}
	if !o.json && len(list.Losses) > 0 {
		fmt.Println(last)
	}
	if list.Unreached != "" {
		return command.Silent(command.Unreachable)
	}
	return nil
}

func showLosses(w io.Writer, list *admin.LossList) {
	for i := range list.Losses {
		l := &list.Losses[i]
		fmt.Fprintf(w, "%s  %-8s  %s\n", l.Last.Local().Format(time.DateTime), l.Kind, command.Clean(lossText(l)))
	}
	switch {
	case list.Unreached != "":
		fmt.Fprintf(w, "The colony's record cannot be read now: %s\n", command.Clean(list.Unreached))
	case len(list.Losses)+len(list.Elsewhere) == 0:
		fmt.Fprintln(w, "No loss is on record.")
	}
	if len(list.Elsewhere) > 0 {
		fmt.Fprintf(w, "Further losses are held by %s. Run this command there.\n", strings.Join(list.Elsewhere, ", "))
	}
}

// lossText says what was lost, how much, and why.
func lossText(l *admin.Loss) string {
	what := l.Path
	switch {
	case l.Rest:
		what = "further ones in " + cmp.Or(what, "/")
	case what == "" && l.Inode != 0:
		what = fmt.Sprintf("inode %d", l.Inode)
	case what == "":
		what = "no path"
	}
	var facts []string
	if l.Node != "" {
		facts = append(facts, l.Node)
	}
	if l.Count > 1 {
		facts = append(facts, countText(l.Count))
	}
	if l.Bytes > 0 {
		facts = append(facts, human.Size(int64(l.Bytes)))
	}
	if l.Changes > 0 {
		facts = append(facts, "names or attributes")
	}
	if l.Last.Sub(l.First) >= time.Minute {
		facts = append(facts, "since "+l.First.Local().Format(time.DateTime))
	}
	if l.Searching {
		facts = append(facts, "still looking for paths")
	}
	if len(facts) > 0 {
		what += " (" + strings.Join(facts, ", ") + ")"
	}
	return strings.TrimSuffix(what+": "+l.Detail, ": ")
}
