// This file raises one alert for an application in copies that serves, but from too few machines.
// A deploy raises none, and neither does a wish for more copies than the colony has machines.

package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/parse"
)

func (v *hostingView) servingCopies() {
	var all []Finding
	for i := range v.served.Services {
		s := &v.served.Services[i]
		if s.Copies == nil || s.State != availability.Served {
			continue
		}
		if f := v.fewCopies(s); f.Title != "" {
			all = append(all, f)
		}
	}
	v.addSome(availability.ServingAlert, "application", all)
}

// fewCopies returns a finding without a title if nothing is the matter.
func (v *hostingView) fewCopies(s *availability.Service) Finding {
	app, t, summary := "the application "+parse.Clean(s.App), &s.Tally, availability.SumUpCopies(s.Copies)
	f := Finding{Key: availability.ServingAlert + "/" + parse.Clean(s.App), Level: Warning, Hold: hostingHold, Repeat: day,
		Over: "Enough copies of " + app + " serve again.", atOnce: true}
	f.Cause, f.Do = v.obstacles(s)
	notice := false
	switch {
	case len(t.Exiting) > 0:
		f.Title = fmt.Sprintf("The copy of %s on %s keeps exiting.", app, t.Exiting[0].Machine)
		f.Cause, f.Do = exits(s)
		notice = t.Serving >= t.Expected && s.CanLose > 0 // another machine has taken its place
		v.failsIf(&f, !notice)
	case v.awaitsCopies(s):
	case t.Short():
		f.Title = fmt.Sprintf("Only %d of %d copies of %s %s.", t.Serving, t.Expected, app, plural(uint64(t.Serving), "serves", "serve"))
	case t.Serving == 1 && len(s.Standby) == 0 && len(v.colony.Machines) > 1:
		f.Title = "No other machine can run a copy of " + app + "."
	case s.Cramped:
		f.Title = "A copy of " + app + " may not fit on another machine."
		f.Cause, f.Do = v.memoryOf(s)
	case len(s.Lacking) > 0:
		f.Title, notice = fmt.Sprintf("%s cannot run a copy of %s.", s.Lacking[0].Machine, app), true
	case int(summary.Asked) > t.Expected:
		f.Title, notice = fmt.Sprintf("The colony has too few machines for %d copies of %s.", summary.Asked, app), true
		f.Cause = fmt.Sprintf("A machine runs one copy, and %s services.", plural(uint64(t.Expected), "only one allows", fmt.Sprintf("only %d allow", t.Expected)))
		f.Do = strings.TrimSuffix(f.Do, ".") + ". Or deploy it with --copies all."
	}
	switch {
	case notice && v.standing(f.Key): // that alert ends first
		return Finding{}
	case notice:
		f.Level, f.Shown, f.Hold = Notice, true, 0
	}
	return f
}

// awaitsCopies reports whether the number of copies that serve may be about to grow.
func (v *hostingView) awaitsCopies(s *availability.Service) bool {
	t := &s.Tally
	return t.Changing || !v.colony.Settled || t.Coming > 0 && !t.Short() || t.Short() && s.Young()
}

// exits says why copies keep exiting.
func exits(s *availability.Service) (cause, do string) {
	cause, _ = quote(s.Tally.Exiting)
	return cause, fmt.Sprintf("Read its log on %s: %s", s.Tally.Exiting[0].Machine, s.Log())
}

// noCopy is the runner's alert of an application in copies.
func (v *hostingView) noCopy(s *availability.Service) Finding {
	f, app := v.noRunner(s), "the application "+parse.Clean(s.App)
	f.Title, f.Over = "No copy of "+app+" serves.", "A copy of "+app+" serves again."
	switch {
	case len(s.Tally.Exiting) > 0:
		f.Cause, f.Do = exits(s)
		f.Cause = "Its copies keep exiting. " + f.Cause
	case len(s.Standby) > 0:
		f.Cause, f.Do = "Machines could run one, but none has started it.", "Read its log: "+s.Log()
	}
	return f
}

// hasCopy reports whether a machine's copy is accounted for, so that the machine is no obstacle.
func hasCopy(s *availability.Service, m *availability.Machine) bool {
	return s.Copies != nil && slices.ContainsFunc(s.Copies.Of(cmp.Or(s.Copies.Served, s.Copies.Live)), func(c spec.Copy) bool {
		return c.Node == m.ID && c.State != spec.CopySilent
	})
}

func (v *hostingView) servingUnfound(app string) (keep, drop bool) {
	i := slices.IndexFunc(v.served.Services, func(s availability.Service) bool { return s.Copies != nil && parse.Clean(s.App) == app })
	if i < 0 {
		return false, true
	}
	s := &v.served.Services[i]
	if s.State != availability.Served {
		return s.State != availability.Down, true
	}
	return v.awaitsCopies(s), false
}
