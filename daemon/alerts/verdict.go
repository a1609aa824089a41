package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/availability"
)

// Effect is what a finding means now for people who work with the files.
type Effect string

// From nothing to the worst.
const (
	None       Effect = ""           // it costs money or time, or may hurt later
	Failing    Effect = "failing"    // a service's command, or some work of the leader, fails
	Weaker     Effect = "weaker"     // fewer machines or copies than wanted; files can be read and written
	Full       Effect = "full"       // nothing new can be written
	Unmounted  Effect = "unmounted"  // the programs of a machine do not reach the files
	Unreadable Effect = "unreadable" // some files cannot be read
	Stopped    Effect = "stopped"    // no file can be opened or changed
	Lost       Effect = "lost"       // what was written is gone
)

var effects = []Effect{None, Failing, Weaker, Full, Unmounted, Unreadable, Stopped, Lost}

func (e Effect) worse(than Effect) bool {
	return slices.Index(effects, e) > slices.Index(effects, than)
}

// health returns the word that scripts know.
func (e Effect) health() string {
	switch {
	case e == None:
		return "ok"
	case e.worse(Full):
		return "critical"
	}
	return "degraded"
}

// Verdict is how the colony is, in the same words for `honeyant status`, the dashboard and
// `honeyant alerts`.
type Verdict struct {
	Health   string // ok, degraded, critical
	Headline string // are my files safe, and can I work?
	Findings []Finding
}

// Spare reports how many machines may fail at once without harm.
type Spare struct {
	Machines int
	Counted  bool // all copies were looked at since the leader or a policy changed; else Machines is not known
	Checked  bool // and since a machine came or went; else nobody knows whether every file can be read

	Doubt string // what else is not known, as a sentence

	Hosted availability.Summary // zero without sites and services
}

// Sum sums up what was found.
func Sum(found []Finding, spare Spare) Verdict {
	v := Verdict{}
	for _, f := range found {
		if !f.Keep && !f.Drop {
			v.Findings = append(v.Findings, f)
		}
	}
	slices.SortStableFunc(v.Findings, func(a, b Finding) int {
		return cmp.Or(slices.Index(effects, b.Effect)-slices.Index(effects, a.Effect), b.Level.rank()-a.Level.rank())
	})
	worst := None
	if len(v.Findings) > 0 {
		worst = v.Findings[0].Effect
	}
	v.Health = worst.health()
	loss := slices.IndexFunc(v.Findings, isLoss)
	if worst == None {
		v.Headline = spare.promise()
		if loss >= 0 {
			v.Headline = v.Findings[loss].Title + " " + despiteLoss.Replace(v.Headline)
		} else if i := slices.IndexFunc(v.Findings, isDamage); i >= 0 {
			v.Headline = v.Findings[i].Title + " " + strings.Replace(v.Headline, "All is well.", "Everything works now.", 1)
		}
		return v
	}
	v.Headline = v.title(worst)
	// Lost writes stay for a day. They must not hide that other files are out of reach now.
	if i := slices.IndexFunc(v.Findings, func(f Finding) bool { return f.Effect == Stopped || f.Effect == Unreadable }); i >= 0 {
		worst = v.Findings[i].Effect
	}
	if means := meaning(worst, spare.Checked); !strings.HasPrefix(means, strings.TrimSuffix(v.Headline, ".")) {
		v.Headline += " " + means
	} else {
		v.Headline = means
	}
	if worst == Full && !slices.ContainsFunc(v.Findings, func(f Finding) bool { return f.Effect == Full && !strings.HasPrefix(f.Key, treeRoomKey) }) {
		v.Headline = strings.Replace(v.Headline, "nothing new can be written", "nothing new can be written under that policy", 1)
	}
	if loss >= 0 && v.Findings[0].Effect != Lost {
		v.Headline = strings.Replace(v.Headline, "All files are there", "Apart from the losses on record, all files are there", 1)
	}
	if slices.ContainsFunc(v.Findings, isDispute) {
		v.Headline = unproven.Replace(v.Headline)
	}
	v.Headline += spare.besides(worst)
	return v
}

// title names the worst, or all machines that are away if that is behind it.
func (v *Verdict) title(worst Effect) string {
	var away, locked []string
	for _, f := range v.Findings {
		if f.Away != "" {
			away = append(away, f.Away)
		}
		if f.Away != "" && f.Title == waitForKey([]string{f.Away}) {
			locked = append(locked, f.Away)
		}
	}
	if len(away) == 0 || worst != Unreadable && v.Findings[0].Away == "" {
		return v.Findings[0].Title
	}
	var sentences []string
	if down := slices.DeleteFunc(away, func(name string) bool { return slices.Contains(locked, name) }); len(down) > 0 {
		sentences = append(sentences, and(down)+" "+plural(uint64(len(down)), "is", "are")+" down.")
	}
	if len(locked) > 0 {
		sentences = append(sentences, waitForKey(locked))
	}
	return strings.Join(sentences, " ")
}

// meaning says what an effect comes to.
func meaning(e Effect, checked bool) string {
	switch e {
	case Failing:
		return "The colony itself works."
	case Weaker:
		if checked {
			return "All files are there, and you can go on working."
		}
		return "You can go on working. The colony is checking that every file has a copy on the other machines."
	case Full:
		return "All files are there, but nothing new can be written."
	case Unmounted:
		return "Programs there get errors instead of files."
	case Unreadable:
		return "Some files cannot be read now; all others can be used."
	case Stopped:
		return "No file can be opened or changed now. What was stored is kept on the disks."
	}
	return "All other files are there."
}

func (s Spare) text() string {
	switch {
	case !s.Counted:
		return "All is well. The copies are still being counted, so it is not known yet whether a machine can be spared."
	case s.Doubt != "":
		return "Everything works, but it is not certain that a machine can be spared: " + s.Doubt
	case s.Machines == 0:
		return "Everything works, but no machine can be spared: if one fails, files are unavailable or lost."
	case s.Machines == 1:
		return "All is well. Any one machine can fail, and all files are still there."
	}
	return fmt.Sprintf("All is well. Any %d machines can fail at once, and all files are still there.", s.Machines)
}

// Text returns the whole finding in one line.
func (f *Finding) Text() string {
	return strings.Join(slices.DeleteFunc([]string{f.Title, f.Cause, f.Do}, func(s string) bool { return s == "" }), " ")
}

// Now judges a snapshot of this moment by what the last look knows of the machines, and by the
// settings of then. What lasts has its beginning.
func (w *Watcher) Now(s *Snapshot) []Finding {
	p := w.seen.Load()
	if p == nil {
		return Judge(s, &Settings{}, nil)
	}
	known := map[string]*Machine{}
	for i := range p.snapshot.Machines {
		known[p.snapshot.Machines[i].ID.String()] = &p.snapshot.Machines[i]
	}
	for i := range s.Machines {
		if old := known[s.Machines[i].ID.String()]; old != nil {
			m := &s.Machines[i]
			m.Facts, m.Plan, m.Habits = old.Facts, old.Plan, old.Habits
		}
	}
	s.Rates, s.Former = p.snapshot.Rates, p.snapshot.Former
	standing := map[string]*Alert{}
	var keys []string
	for i := range p.alerts {
		standing[p.alerts[i].Key] = &p.alerts[i]
		keys = append(keys, p.alerts[i].Key)
	}
	found := Judge(s, p.settings, keys)
	for i := range found {
		f := &found[i]
		a := standing[f.Key]
		switch {
		case a == nil:
		case f.Keep && a.Gone.IsZero():
			*f = Finding{Key: a.Key, Level: a.Level, Effect: a.Effect, Title: a.Title, Cause: a.Cause, Do: a.Do, Since: a.unbroken()}
		default:
			f.Since = a.unbroken()
		}
	}
	found = append(found, undelivered(p.posts, s.Now)...)
	return slices.DeleteFunc(found, func(f Finding) bool { return f.Effect == None && f.Hold > 0 && !f.atOnce && standing[f.Key] == nil })
}

func (l Level) rank() int { return slices.Index([]Level{Notice, Warning, Critical}, l) }

// and joins names as people do.
func and(names []string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + " and " + names[len(names)-1]
}

// clock is a moment as people say it: without the date if it is today.
func clock(t, now time.Time) string {
	if t.Format(time.DateOnly) == now.Format(time.DateOnly) {
		return t.Format("15:04:05")
	}
	return t.Format("2006-01-02 15:04")
}
