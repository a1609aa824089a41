package alerts

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/ui/human"
)

// Far is a zone or bucket that gets far copies.
type Far struct {
	Kind, Name string
	Restorable bool          // it has a recovery point
	Lag        time.Duration // of that
	Every      time.Duration // how often it should get one
	Bytes      int64         // that have not arrived
	Problem    string

	Unconfirmed bool // a zone that keeps old data after a restore
}

// A far copy is late after so many intervals, but not before leastFarLimit.
const (
	farIntervals  = 3
	leastFarLimit = 10 * time.Minute
)

func (f *Far) key() string { return "far/" + f.Kind + "/" + f.Name }

// far is about far copies that are missing or late.
func (v *view) far() {
	v.farAlone()
	for _, one := range v.Far {
		place, limit := one.Kind+" "+one.Name, max(leastFarLimit, farIntervals*one.Every)
		if one.Unconfirmed {
			v.add(Finding{Key: "unconfirmed/zone/" + one.Name, Level: Notice, Shown: true,
				Title: fmt.Sprintf("The far zone %s keeps all data from before the last restore.", one.Name),
				Do:    "If your files are all there, let it delete what is unused: honeyant fsck --confirm-incarnation"})
		}
		f := Finding{Key: one.key(), Level: Warning, Effect: Weaker, Stage: 1, Repeat: day,
			Over: fmt.Sprintf("The far copy in %s is up to date.", place)}
		switch {
		case v.onlyReads(&one):
			continue
		case !one.Restorable:
			f.Title, f.Hold = fmt.Sprintf("The far copy in %s cannot restore the colony yet.", place), limit
		case one.Lag > limit:
			// A new leader does not know at first that an old point is still current.
			f.Title, f.Hold = fmt.Sprintf("The far copy in %s is %s behind.", place, human.About(one.Lag)), time.Minute
			if one.Lag > 10*limit {
				f.Stage = 2
			}
		default:
			continue
		}
		if one.Bytes > 0 {
			f.Cause = fmt.Sprintf("%s of file data has not arrived. ", human.Size(one.Bytes))
		}
		f.Cause += "Writes go on."
		f.Do = "Watch it with honeyant status. If it does not catch up, the link is too slow for the writes."
		if one.Problem != "" {
			f.Cause += fmt.Sprintf(" The copy is stuck: %s.", strings.TrimSuffix(one.Problem, "."))
			f.Do = "Remove the cause. The copy then goes on by itself."
		}
		v.add(f)
	}
}

// farAlone is about a colony that was restored in its far zone, and still waits for the near one.
func (v *view) farAlone() {
	var away []string
	for _, m := range v.Servers() {
		if len(m.Stores) > 0 && m.State == honeyant.NodeUp {
			return
		} else if len(m.Stores) > 0 {
			away = append(away, m.ID.String())
		}
	}
	if len(away) > 0 && slices.ContainsFunc(v.Machines, func(m Machine) bool { return m.Far && m.Leads }) {
		v.add(Finding{Key: "far-alone", Level: Warning, Shown: true, Effect: Full, Title: "Only far machines are up, and they take no new files.",
			Do: fmt.Sprintf("If the near ones are lost for good, run for %s: honeyant node remove NODE --force", and(away))})
	}
}

// hasFar reports whether a policy still names the place of an alert.
func (v *view) hasFar(key string) bool {
	return slices.ContainsFunc(v.Far, func(f Far) bool { return f.key() == key })
}
