//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/records/retention"
)

func backupKeep(o *options) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use: "keep [DAYS]", Short: "Show or set how long far copies keep their past", Args: cobra.MaximumNArgs(1),
		Long: "A far copy keeps older recovery points and their file data for DAYS: 7 by default, 365 at most. " +
			"With 0 it keeps only the newest. Fewer days delete the older points at once.\n\n" +
			"Without an argument, lists the points, each by the time that `honeyant backup extract --at` needs to take exactly that one.",
		Example: "  honeyant backup keep\n  honeyant backup keep 30",
		RunE: func(cmd *cobra.Command, args []string) error {
			var s retention.Status
			err := o.client().Call(cmd.Context(), "backup.past", retention.ListRequest{Selectors: len(args) == 0}, &s)
			if errors.Is(err, honeyant.Invalid) { // an older leader takes no parameters
				err = o.client().Call(cmd.Context(), "backup.past", nil, &s)
			}
			before := s.Days
			if err == nil && len(args) > 0 {
				err = setRetention(cmd.Context(), o, &s, args[0], yes)
			}
			if err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, s)
			}
			var colony admin.Status
			_ = o.client().Call(cmd.Context(), "status", nil, &colony) // the list stands without it
			showPast(s, colony.Far)
			for _, text := range lockCover(colony.Buckets, s.Days, s.Days > before) {
				command.PrintText(os.Stdout, "", text)
			}
			return nil
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return c
}

// setRetention changes the days, and brings s up to date.
func setRetention(ctx context.Context, o *options, s *retention.Status, text string, yes bool) error {
	days, err := strconv.Atoi(strings.TrimSuffix(text, "d"))
	if err != nil || days < 0 || days > retention.Max {
		return command.Usagef("%q: give a number of days from 0 to %d", text, retention.Max)
	}
	if days < s.Days && len(s.Points)+len(s.Partial) > 0 {
		plan := fmt.Sprintf("This shortens the past from %d days to %d. Older recovery points will be DELETED.", s.Days, days)
		if err := confirm(plan, yes); err != nil {
			return err
		}
	}
	return o.client().Call(ctx, "backup.keep", retention.Request{Days: days}, s)
}

// lockCover says what the locks of each bucket with Object Lock cover.
func lockCover(all []admin.BucketStatus, days int, raised bool) (texts []string) {
	for _, b := range all {
		l := b.Lock
		if l == nil || l.Mode == "" || b.Trial || b.ReadOnly {
			continue
		}
		text := fmt.Sprintf("Bucket %s has Object Lock. ", command.Clean(b.Name))
		if l.Until.IsZero() {
			text += "Not all of its contents are known to be locked yet. "
		} else {
			text += fmt.Sprintf("Its present contents are locked until %s. ", l.Until.Format(time.DateOnly))
		}
		switch {
		case l.Problem != "":
			text += "The locks are not being renewed; see `honeyant status`."
		case raised:
			text += fmt.Sprintf("Shorter locks get at least %d days in a check that begins within 7 minutes. "+
				"`honeyant status` shows the date when that has ended.", days+1)
		case l.Late:
			text += "The locks are still to be extended; `honeyant status` then shows the new date."
		default:
			text += "The colony renews the locks, so that they always last a day longer than the past."
		}
		texts = append(texts, text)
	}
	return texts
}

// emptiedNotes explains why the points of some buckets are not listed.
func emptiedNotes(places []admin.FarStatus) (texts []string) {
	for _, f := range places {
		if f.Emptied {
			texts = append(texts, fmt.Sprintf("Bucket %s was emptied or damaged, so its points are not listed. "+
				"This can be a break-in; see `honeyant help break-in`. With Object Lock, `honeyant backup find --from` still lists them. "+
				"`honeyant status` says how to go on.", command.Clean(f.Name)))
		}
	}
	return texts
}

func showPast(s retention.Status, places []admin.FarStatus) {
	emptied := emptiedNotes(places)
	for _, text := range emptied {
		command.PrintText(os.Stdout, "", text)
	}
	switch s.Days {
	case 0:
		fmt.Println("Far copies keep only their newest recovery point.")
		if len(s.Points) == 0 {
			return
		}
		fmt.Println("While that is incomplete, the last complete one stays too.")
	case 1:
		fmt.Println("Far copies keep their past for 1 day.")
	default:
		fmt.Printf("Far copies keep their past for %d days.\n", s.Days)
	}
	switch {
	case len(s.Points) > 0:
		showPoints(s.Points)
	case len(s.Partial) == 0 && len(emptied) == 0:
		fmt.Println("No far copy has a recovery point yet; see `honeyant help far`.")
	}
	for _, flaw := range []string{"incomplete", "damaged"} {
		some := slices.DeleteFunc(slices.Clone(s.Partial), func(p retention.PointStatus) bool { return p.Flaw != flaw })
		if len(some) > 0 {
			fmt.Printf("These points are %s. They restore all files but some:\n", flaw)
			showPoints(some)
		}
	}
}

func showPoints(points []retention.PointStatus) {
	var rows [][]string
	var redated, unknown bool
	for _, p := range points {
		place := p.Kind + " " + p.Name
		switch {
		case p.At.IsZero():
			p.At, unknown = p.Made, true
			place += " (?)"
		case !p.Redated.IsZero():
			redated = true
			place += ", " + redatedMark(p.Redated)
		}
		rows = append(rows, []string{p.At.Local().Format(time.RFC3339), place, strconv.FormatUint(p.Inodes, 10)})
	}
	command.PrintWideTable(os.Stdout, []string{"time", "place", "inodes"}, rows, "inodes")
	if unknown {
		command.PrintText(os.Stderr, "Note: ", "(?) marks a point whose upload the place has not confirmed just now. With Object Lock, its time may select the point before; `honeyant backup find --from` has the exact one.")
	}
	if redated {
		explainRedated()
	}
}

func redatedMark(stored time.Time) string { return "redated " + stored.Local().Format(time.RFC3339) }

func explainRedated() {
	command.PrintText(os.Stderr, "Note: ", "the server gives a redated point a later date than its own, as after a move. "+
		"With --from, it also needs --trust-until; see `honeyant help object-lock#later-dates`.")
}
