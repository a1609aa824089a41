// This file lists a far copy's recovery points. Each printed time selects its point, or is marked
// as unconfirmed.

package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/storage/retention"
)

// LockCover says what the locks of each bucket with Object Lock cover.
func LockCover(all []api.BucketStatus, days int, raised bool) (texts []string) {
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
func emptiedNotes(places []api.FarStatus) (texts []string) {
	for _, f := range places {
		if f.Emptied {
			texts = append(texts, fmt.Sprintf("Bucket %s was emptied or damaged, so its points are not listed. "+
				"This can be a break-in; see `honeyant help break-in`. With Object Lock, `honeyant backup find --from` still lists them. "+
				"`honeyant status` says how to go on.", command.Clean(f.Name)))
		}
	}
	return texts
}

// ShowPast lists the recovery points, and says how long they are kept.
func ShowPast(s retention.Status, places []api.FarStatus) {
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
		ExplainRedated()
	}
}

const (
	keptDeadline = time.Minute // for the far copies to keep a point
	keptPoll     = 500 * time.Millisecond
)

// AwaitKept waits until each far copy keeps a point that is newer than a backup. It returns a time
// that selects these points, or zero if the colony keeps no past.
func AwaitKept(ctx context.Context, c console.Console, backup uint32) (none time.Time, _ error) {
	var past retention.Status
	for began := time.Now(); ; {
		if err := retention.BackupPastMethod.Query(ctx, c.Client().Call, &past); err != nil || past.Days == 0 {
			return none, err
		}
		var s api.Status
		if err := api.StatusMethod.Query(ctx, c.Client().Call, &s); err != nil || len(s.Far) == 0 {
			return none, err
		}
		i := slices.IndexFunc(s.Far, func(f api.FarStatus) bool { return !keepsAfter(past, f, backup) })
		if i < 0 { // a locked bucket counts a point from the end of its upload
			at := time.Now().Truncate(time.Second).Add(time.Second)
			err := wait.For(ctx, time.Until(at)+time.Second) // later changes must get a later time
			return notBeforeUploads(ctx, c, at, backup), err
		}
		if f := s.Far[i]; f.Problem != "" {
			return none, fmt.Errorf("%s %s is stuck: %s", f.Kind, f.Name, f.Problem)
		} else if f.Lacks != "" && keepsAfter(retention.Status{Points: past.Partial}, f, backup) {
			return none, fmt.Errorf("the recovery point in %s %s has all but %s", f.Kind, f.Name, f.Lacks)
		}
		if time.Since(began) > keptDeadline || wait.For(ctx, keptPoll) != nil {
			return none, errors.New("`honeyant backup keep` lists it once it has arrived")
		}
	}
}

// notBeforeUploads moves a time to the end of the uploads of the first points after a backup, if
// the clock of a bucket's server is ahead of this machine's.
func notBeforeUploads(ctx context.Context, c console.Console, at time.Time, backup uint32) time.Time {
	var past retention.Status
	if retention.BackupPastMethod.Call(ctx, c.Client().Call, retention.ListRequest{Selectors: true}, &past) != nil {
		return at
	}
	seen := map[string]bool{}
	for _, p := range slices.Backward(past.Points) {
		if p.Number <= backup || seen[p.Kind+p.Name] {
			continue
		}
		seen[p.Kind+p.Name] = true
		if p.At.After(at) {
			at = p.At.Local()
		}
	}
	return at
}

func keepsAfter(past retention.Status, f api.FarStatus, backup uint32) bool {
	return slices.ContainsFunc(past.Points, func(p retention.PointStatus) bool {
		return p.Kind == f.Kind && p.Name == f.Name && p.Number > backup
	})
}
