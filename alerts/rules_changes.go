// The leader takes a change back also when the person who made it has gone.
//
// Invariant: status tells of that for a day, or until the same thing is changed again. Only a
// change whose command has reported success raises an alert.

package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/availability"
	"github.com/honeyant/honeyant/internal/ui/typed"
)

func (v *hostingView) changes() {
	var all []Finding
	for i := range v.Trials {
		c := &v.Trials[i]
		subject := typed.Clean(c.Subject())
		purpose := "A" + strings.TrimPrefix(c.Purpose(), "a")
		f := Finding{Key: availability.ChangeAlert + "/" + c.ID, Level: Notice, Shown: true}
		switch {
		case c.Pause && c.State.Open():
			f.Level, f.Effect = Warning, Failing
			f.Title, f.Cause = purpose+" has stopped "+subject+".", "It starts again by itself."
		case c.State != hosting.TakenBack, len(c.Why) == 0, v.Now.Sub(c.Ended) > day, v.changedAgain(c):
			continue
		case c.Pause:
			f.Title = purpose + " of " + subject + " was interrupted, and it was started again."
		default:
			f.Title = "A change of " + subject + " was taken back."
			if c.Release != 0 {
				f.Title = fmt.Sprintf("Release %d of the application %s was taken back.", c.Release, typed.Clean(c.App))
			}
			if c.Worked {
				f.Level, f.Shown = Warning, false
			}
		}
		for _, p := range c.Why {
			f.Cause = strings.TrimSpace(f.Cause + " " + sentence(p.Text))
			f.Do = cmp.Or(f.Do, typed.Clean(p.Do))
		}
		if c.Release != 0 {
			f.Do = cmp.Or(f.Do, "Read its log: honeyant app logs "+typed.Clean(c.App))
		}
		all = append(all, f)
	}
	for _, p := range v.colony.Purges {
		all = append(all, stuckPurge(p))
	}
	v.addSome(availability.ChangeAlert, "change", all)
}

func stuckPurge(p hosting.StuckPurge) Finding {
	app := typed.Clean(p.App)
	return Finding{Key: availability.ChangeAlert + "/" + p.ID, Level: Warning, Hold: time.Minute, Repeat: day, atOnce: true,
		Title: "The removal of the application " + app + " has not finished.", Cause: "The last try has failed: " + sentence(p.Why), Do: hosting.StuckPurgeAdvice(app)}
}

func (v *hostingView) changedAgain(c *hosting.Change) bool {
	shared := func(key string) bool { return slices.Contains(c.Keys, key) }
	return slices.ContainsFunc(v.Trials, func(later hosting.Change) bool {
		return later.Began.After(c.Ended) && slices.ContainsFunc(later.Keys, shared)
	})
}
