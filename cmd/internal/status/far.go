// This file prints a far copy's lag and coverage. No figure is rounded in the colony's favour.

package status

import (
	"fmt"
	"io"
	"math"
	"path"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/internal/human"
)

// stalePast is the age of an audit from which on status tells it. One is due each day.
const stalePast = 48 * time.Hour

// Far prints the lag of the far copies. It rounds up, since the lag is a promise.
func Far(w io.Writer, places []api.FarStatus) {
	for _, f := range places {
		lag := "cannot restore yet"
		if f.Lacks != "" {
			lag = "has no complete recovery point"
		}
		if f.Emptied {
			lag = "was emptied or damaged"
		}
		if f.LagSeconds != nil {
			lag = fmt.Sprintf("%.0f s behind (as of %s)", math.Ceil(*f.LagSeconds), f.AsOf.Local().Format("2 January 15:04:05"))
		}
		bytes := "counting what is left to copy"
		if f.Counted {
			bytes = human.Size(f.LagBytes) + " to copy"
		}
		console.Line(w, "far", "%s %s: %s, %s", f.Kind, command.Clean(f.Name), lag, bytes)
		if f.Lacks != "" {
			console.Line(w, "", "a newer recovery point (%s) has all but %s", f.IncompleteAt.Local().Format("2 January 15:04:05"), command.Clean(f.Lacks))
		}
		if f.Partial {
			console.Line(w, "", "a policy has changed since then; the files that it adds cannot be restored yet")
		}
		if f.PastPoints > 0 {
			console.Line(w, "", "reaches back to %s; honeyant backup keep lists the times", f.PastFrom.Local().Format(time.DateTime))
			if !f.PastChecked.IsZero() && time.Since(f.PastChecked) > stalePast {
				console.Line(w, "", "that was last checked %s ago; see honeyant fsck", human.About(time.Since(f.PastChecked)))
			}
		} else if f.LagSeconds != nil && f.PastDamaged == 0 {
			console.Line(w, "", "has no past, so it follows every deletion; see honeyant backup keep")
		}
		if f.PastDamaged > 0 {
			console.Line(w, "", "damaged recovery points: %d; see honeyant backup keep", f.PastDamaged)
		}
		if f.Problem != "" {
			console.Line(w, "", "stuck: %s", command.Clean(f.Problem))
		}
	}
}

// shownDirs is how many directories of a list status prints; --json has more.
const shownDirs = 8

// showOffSite prints how much would outlive the near machines, and names what would not.
func showOffSite(w io.Writer, s *api.Status) {
	o := s.OffSite
	if o == nil {
		return
	}
	if len(o.Covered) == 0 && o.CoveredBytes+o.PendingBytes == 0 {
		console.Line(w, "offsite", "nothing has a copy in a far zone or a bucket (honeyant help far)")
		return
	}
	console.Line(w, "offsite", "%s", offSiteFigures(o))
	here := func(dir string) string {
		if len(s.Mounts) > 0 {
			dir = path.Join(s.Mounts[0].Path, dir)
		}
		return command.Clean(dir)
	}
	for _, u := range o.Uncovered[:min(len(o.Uncovered), shownDirs)] {
		except := ""
		if u.Path == "/" && len(o.Covered) > 0 {
			var dirs []string
			for _, dir := range o.Covered[:min(len(o.Covered), shownDirs)] {
				dirs = append(dirs, here(dir))
			}
			if more := len(o.Covered) + o.MoreCovered - len(dirs); more > 0 {
				dirs = append(dirs, fmt.Sprintf("and %d more", more))
			}
			except = ", except " + strings.Join(dirs, ", ")
		}
		console.Line(w, "", "not covered: %s (%s)%s", here(u.Path), u.Reason, except)
	}
	switch more := len(o.Uncovered) + o.MoreUncovered - shownDirs; {
	case more > 0:
		console.Line(w, "", "not covered: %d more (honeyant status --json)", more)
	case len(o.Uncovered) == 0 && o.UncoveredBytes > 0 && !o.Applying:
		console.Line(w, "", "not covered: some data that only the trash or a snapshot has")
	}
}

// offSiteFigures rounds the share down, since it is a promise.
func offSiteFigures(o *api.OffSiteStatus) string {
	if !o.Counted {
		return "counting what has a copy there"
	}
	text := "no file data yet"
	if o.Bytes > 0 {
		text = fmt.Sprintf("%s of %s is covered (%d%%)", human.Size(o.CoveredBytes), human.Size(o.Bytes), 100*o.CoveredBytes/o.Bytes)
	}
	if o.PendingBytes > 0 {
		text += ", " + human.Size(o.PendingBytes) + " on its way"
	}
	if o.UncoveredBytes > 0 {
		text += ", " + human.Size(o.UncoveredBytes) + " left out"
	}
	if o.Behind {
		text += "; the newest changes have not arrived yet"
	}
	if o.Applying && o.UncoveredBytes > 0 {
		text += "; a policy has not reached all its files yet"
	}
	return text
}
