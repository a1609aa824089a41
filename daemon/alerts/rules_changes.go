// This file reports changes that the leader has rolled back, for a day or until the same thing is
// changed again. It raises an alert only if the command had reported success, or a person must act.

package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/parse"
)

func (v *hostingView) changes() {
	var all []Finding
	for i := range v.Trials {
		c := &v.Trials[i]
		subject := parse.Clean(c.Subject())
		purpose := "A" + strings.TrimPrefix(c.Purpose(), "a")
		f := Finding{Key: availability.ChangeAlert + "/" + c.ID, Level: Notice, Shown: true}
		switch {
		case c.Pause && c.Migration && v.isMigrating(c.App): // that finding says more
			continue
		case c.Pause && c.State.Open():
			f.Level, f.Effect = Warning, Failing
			f.Title = purpose + " has stopped " + subject + "."
			if len(c.Why) == 0 {
				f.Cause = "It starts again by itself."
			} else { // it needs a person
				f.Shown, f.Hold, f.Repeat = false, time.Minute, day
			}
		case c.State != spec.TakenBack, len(c.Why) == 0, v.Now.Sub(c.Ended) > day, v.changedAgain(c):
			continue
		case c.Pause:
			f.Title = purpose + " of " + subject + " was interrupted, and it was started again."
		default:
			f.Title = "A change of " + subject + " was taken back."
			if c.Release != 0 {
				f.Title = fmt.Sprintf("Release %d of the application %s was taken back.", c.Release, parse.Clean(c.App))
			}
			if c.Worked {
				f.Level, f.Shown = Warning, false
			}
		}
		for _, p := range c.Why {
			f.Cause = strings.TrimSpace(f.Cause + " " + sentence(p.Text))
			f.Do = cmp.Or(f.Do, parse.Clean(p.Do))
		}
		if c.Release != 0 {
			f.Do = cmp.Or(f.Do, "Read its log: honeyant app logs "+parse.Clean(c.App))
		}
		all = append(all, f)
	}
	for _, p := range v.colony.Purges {
		all = append(all, stuckPurge(p))
	}
	for i := range v.colony.Migrations {
		all = append(all, migration(&v.colony.Migrations[i]))
	}
	v.addSome(availability.ChangeAlert, "change", all)
}

func (v *hostingView) isMigrating(app string) bool {
	return slices.ContainsFunc(v.colony.Migrations, func(r spec.MigrationReport) bool { return r.App == app && r.Open })
}

// migration raises an alert only if the application or its data need a person.
func migration(r *spec.MigrationReport) Finding {
	f := Finding{Key: fmt.Sprintf("%s/%s.%d", availability.ChangeAlert, r.App, r.Release), Level: Warning,
		Title: parse.Clean(r.Title()), Cause: strings.TrimSpace(sentence(r.Failure) + " " + parse.Clean(r.Data())), Do: parse.Clean(r.Do())}
	switch {
	case r.Stuck != "":
		f.Effect, f.Hold, f.Repeat = Failing, time.Minute, day
	case r.Open:
		f.Effect, f.Shown = Failing, true
	case r.RunsOnMigratedData():
		f.Effect, f.Repeat = Failing, day
	case r.Flaw == "":
		f.Level, f.Shown = Notice, true
	}
	return f
}

func stuckPurge(p spec.StuckPurge) Finding {
	app := parse.Clean(p.App)
	return Finding{Key: availability.ChangeAlert + "/" + p.ID, Level: Warning, Hold: time.Minute, Repeat: day, atOnce: true,
		Title: "The removal of the application " + app + " has not finished.", Cause: "The last try has failed: " + sentence(p.Why), Do: spec.StuckPurgeAdvice(app)}
}

func (v *hostingView) changedAgain(c *spec.Change) bool {
	shared := func(key string) bool { return slices.Contains(c.Keys, key) }
	return slices.ContainsFunc(v.Trials, func(later spec.Change) bool {
		return later.Began.After(c.Ended) && slices.ContainsFunc(later.Keys, shared)
	})
}
