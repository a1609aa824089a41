// This file judges an application that runs in copies. Only the release that gets the visitors
// counts, so a release on trial can neither raise an alarm nor make a promise.

package availability

import (
	"cmp"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
)

// RunOfCopies returns the Run of an application in copies. It has no owner, and its stand-bys are
// the machines that could start one more copy.
func RunOfCopies(c *spec.Copies) Run {
	r := Run{Copies: c}
	for _, one := range judged(c) {
		r.Memory = max(r.Memory, one.Memory)
		switch {
		case one.State == spec.CopyServing:
			r.Running = true
		case keepsExiting(one):
			r.Troubled = true
		case one.State == spec.CopySpare && !runsAnother(c, one):
			r.Standby = append(r.Standby, one.Node)
		}
	}
	r.Present = r.Running || slices.ContainsFunc(c.All, func(one spec.Copy) bool { return isComing(one) && one.Release == c.Live })
	r.Troubled = r.Troubled && !r.Running
	return r
}

// judged returns the copies of the release that gets the visitors, or else is about to.
func judged(c *spec.Copies) []spec.Copy { return c.Of(cmp.Or(c.Served, c.Live)) }

// runsAnother reports whether a copy's machine is busy with another release. It may have stopped
// this one to make room for that.
func runsAnother(c *spec.Copies, one spec.Copy) bool {
	return slices.ContainsFunc(c.All, func(other spec.Copy) bool {
		return other.Node == one.Node && other.Release != one.Release && other.State != spec.CopySpare
	})
}

// keepsExiting also holds while such a copy has just started again.
func keepsExiting(c spec.Copy) bool {
	return c.State == spec.CopyFailing || c.Exits >= spec.ManyCrashes
}

// isComing reports whether a copy is on its way to serve.
func isComing(c spec.Copy) bool {
	return !keepsExiting(c) && slices.Contains([]spec.CopyState{spec.CopyCramped, spec.CopyStarting, spec.CopyReady}, c.State)
}

// onTrial reports whether the live release is tried beside the one that gets the visitors.
func onTrial(c *spec.Copies) bool {
	return c != nil && c.Served != (spec.Release{}) && c.Live != (spec.Release{}) && c.Served != c.Live
}

// runsOn reports whether a machine owns the service, or has a copy that serves.
func (r *Run) runsOn(id string) bool {
	if r.Copies == nil {
		return id == r.Owner
	}
	return slices.ContainsFunc(r.Copies.All, func(c spec.Copy) bool { return c.Node == id && c.State == spec.CopyServing })
}

// SharesMachine reports whether another service would move if a machine of this one failed.
func (s *Service) SharesMachine(other *Run) bool {
	return slices.ContainsFunc(s.runners, func(m *Machine) bool { return s.runsOn(m.ID) && other.movesFrom(m.ID) })
}

// movesFrom reports whether the service would need another machine's memory if this one failed.
func (r *Run) movesFrom(id string) bool {
	return r.runsOn(id) && (r.Copies == nil || len(r.Standby) > 0)
}

// Tally counts the copies of the release that gets the visitors.
type Tally struct {
	Serving int
	Coming  int                // they are prepared, start, or wait for the copy that they replace
	Exiting []UnmetRequirement // with the cause of the last exit
	// Expected is how many were asked for, as far as the colony has machines for them.
	Expected int
	// Changing means that a deploy is under way, which itself tells how it ends.
	Changing bool
}

// Short reports whether fewer copies serve than should, and no start will make up for that.
func (t *Tally) Short() bool { return t.Serving+t.Coming < t.Expected }

// tally needs the machines' reports in s.
func (c *Colony) tally(s *Service) {
	t, asked, all := &s.Tally, cmp.Or(s.Copies.Served, s.Copies.Live).Copies, judged(s.Copies)
	t.Changing = onTrial(s.Copies)
	if t.Changing { // the machines report on the release on trial
		s.Lacking, s.Doubted, s.Faults = nil, nil, nil
	}
	s.Free = map[string]int64{}
	for i := range c.Machines {
		m := &c.Machines[i]
		if m.FreeMemory > 0 {
			s.Free[m.ID] = m.FreeMemory
		}
		if m.Report.Allowed.Services && (asked != spec.OnEachMachine || m.Up && !s.Lacks(m)) {
			t.Expected++
		}
		at := slices.IndexFunc(all, func(one spec.Copy) bool { return one.Node == m.ID })
		if at < 0 {
			if !t.Changing && prepares(m, s.Name) {
				t.Coming++
			}
			continue
		}
		switch one := all[at]; {
		case keepsExiting(one):
			t.Exiting = append(t.Exiting, UnmetRequirement{m, []spec.Problem{{Text: cmp.Or(one.Failure, "it keeps exiting")}}})
		case one.State == spec.CopyServing:
			t.Serving++
		case isComing(one):
			t.Coming++
		}
	}
	if asked != spec.OnEachMachine {
		t.Expected = min(t.Expected, int(asked))
	}
}

// prepares reports whether a machine still fetches what the live release needs.
func prepares(m *Machine, path string) bool {
	return m.Heard && slices.ContainsFunc(m.Report.Services, func(r spec.ServiceReport) bool { return r.Path == path && r.Preparing })
}

// Lacks reports whether a machine has said that it cannot run the service.
func (s *Service) Lacks(m *Machine) bool { return names(s.Lacking, m) }

func names(all []UnmetRequirement, m *Machine) bool {
	return slices.ContainsFunc(all, func(l UnmetRequirement) bool { return l.Machine.ID == m.ID })
}

// copiesPart is the part of an application in copies.
func (s *Service) copiesPart() part {
	p := part{state: s.State, canLose: s.CanLose}
	switch {
	case s.Troubled:
		p.why, p.do = "its copies keep exiting", "See: "+s.Log()
	case s.State == Down:
		p.why = "no copy of it runs"
	case s.State == Starting:
		p.why = "its copies are starting"
	case s.State == Unknown:
		p.why = "no copy of it has been seen to work"
	case len(s.Faults) > 0:
		p.why = "a part of one of its copies fails"
	case len(s.LocalData) > 0:
		p.why = "its copies may have data outside the colony"
	case s.Cramped:
		p.why = "a copy may not fit into the memory of another machine"
	case len(s.Tally.Exiting) > 0:
		p.why, p.do = "one of its copies keeps exiting", "See: "+s.Log()
	case s.Tally.Serving > s.steady:
		p.why = "a machine that runs a copy of it is not fit"
	case s.Tally.Coming > 0:
		p.why = "its other copies are still starting"
	case s.Tally.Changing:
		p.why = "only one copy serves while a release is on trial"
	default:
		p.why = "only one copy serves, and no other machine is ready to start one"
	}
	return p
}

// addCopies tells in a verdict how many copies serve, and who would wait after a failure.
func (s *Service) addCopies(v *Verdict, hasDatabase bool) {
	if s.Copies == nil {
		return
	}
	v.Copies = SumUpCopies(s.Copies)
	switch {
	case v.CanLose == 0:
	case s.steady < 2:
		v.Text = "It survives the failure of any one machine, but visitors wait some seconds if another has to start a copy."
	case hasDatabase:
		v.Text = "It survives the failure of any one machine, but visitors wait some seconds if its database has to move."
	default:
		v.Text, v.KeepsServing = "It survives the failure of any one machine, and its other copies keep serving.", true
	}
}
