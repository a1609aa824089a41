//go:build linux && !desk

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/cli/console"
	"github.com/honeyant/honeyant/internal/ui/human"
)

func newLosses(o *options) *cobra.Command {
	c := &cobra.Command{
		Use: "losses", Short: "List what the colony has given up", Args: cobra.NoArgs,
		Long: "Lists the losses that nobody has acknowledged, the oldest first (in each page of 8,192). Paths begin at the root of the volume.\n\n" +
			"  write     a machine accepted changes and could not store them\n" +
			"  conflict  two machines changed a file; the entry says where the other version is\n" +
			"  sync-log  the last second of a file that was synced often may be missing\n" +
			"  trash     deleted files of this directory left the trash early\n" +
			"  file      honeyant fsck --give-up gave the file up\n" +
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
		Long: "Acknowledges only the losses that this command prints. Status, fsck and the alerts then stop showing these losses. " +
			"The colony keeps no copy of the list.",
		Example: "  honeyant losses ack\n  honeyant losses ack --json > losses.json",
		RunE:    func(cmd *cobra.Command, _ []string) error { return listLosses(cmd.Context(), o, true) },
	})
	return c
}

// listLosses goes page by page, and acknowledges only what it could print.
func listLosses(ctx context.Context, o *options, ack bool) error {
	var page admin.LossList
	printed := 0
	names := sync.OnceValue(func() console.Names { return o.console().Names(ctx) })
	for more := true; more; more = len(page.Seen.Next) > 0 {
		last := page.Seen
		page = admin.LossList{}
		if err := o.client().Call(ctx, "losses.ls", last, &page); err != nil {
			return err
		}
		var text strings.Builder
		if !o.json {
			showLosses(&text, &page, printed, names)
		} else if err := encodeLosses(&text, page, printed); err != nil {
			return err
		}
		if _, err := io.WriteString(os.Stdout, text.String()); err != nil {
			return err
		}
		if printed += len(page.Losses); ack && len(page.Losses) > 0 {
			if err := o.client().Call(ctx, "losses.ack", page.Seen, nil); err != nil {
				return err
			}
		}
	}
	switch {
	case o.json || printed == 0:
	case ack:
		fmt.Println("The losses above are acknowledged.")
	default:
		fmt.Println("When you have dealt with them: honeyant losses ack")
	}
	if page.Unreached != "" {
		return command.Silent(command.Unreachable)
	}
	return nil
}

// encodeLosses writes a page's part of one JSON document, which may not fit into memory.
func encodeLosses(w *strings.Builder, page admin.LossList, printed int) error {
	var frame strings.Builder
	all := page.Losses
	page.Losses = []admin.Loss{}
	if err := command.PrintJSON(&frame, page); err != nil {
		return err
	}
	head, tail, _ := strings.Cut(frame.String(), `"losses": [`)
	if printed == 0 {
		w.WriteString(head + `"losses": [`)
	}
	for i, l := range all {
		text, err := json.Marshal(l)
		if err != nil {
			return err
		}
		if printed+i > 0 {
			w.WriteByte(',')
		}
		fmt.Fprintf(w, "\n    %s", text)
	}
	if len(page.Seen.Next) == 0 {
		w.WriteString(tail)
	}
	return nil
}

func showLosses(w io.Writer, page *admin.LossList, printed int, names func() console.Names) {
	for i := range page.Losses {
		l := &page.Losses[i]
		fmt.Fprintf(w, "%s  %-8s  %s\n", l.Last.Local().Format(time.DateTime), l.Kind, command.Clean(lossText(l, names)))
	}
	switch {
	case len(page.Seen.Next) > 0:
		return
	case page.Unreached != "":
		fmt.Fprintf(w, "The colony's record cannot be read now: %s\n", command.Clean(page.Unreached))
	case printed+len(page.Losses)+len(page.Elsewhere) == 0:
		fmt.Fprintln(w, "No loss is on record.")
	}
	if page.ConflictBytes > 0 {
		fmt.Fprintf(w, "The versions in /.conflicts take %s. They stay until you delete them.\n", human.Size(page.ConflictBytes))
	}
	if len(page.Elsewhere) > 0 {
		fmt.Fprintf(w, "Further losses are held by %s. Run this command there.\n", command.Clean(names().Join(page.Elsewhere, ", ")))
	}
}

// lossText says what was lost, how much, and why.
func lossText(l *admin.Loss, names func() console.Names) string {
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
		facts = append(facts, names().Of(l.Node))
	}
	if l.Count > 1 {
		facts = append(facts, console.CountText(l.Count))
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
