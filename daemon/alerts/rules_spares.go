// This file explains why a service with stand-bys may still not survive its machine, and gives the
// next step. A stand-by that is merely untested raises no alert.

package alerts

import (
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/parse"
)

func (v *hostingView) spares() {
	var all []Finding
	for i := range v.served.Services {
		s := &v.served.Services[i]
		path := parse.Clean(s.Name)
		f := Finding{Key: availability.SpareAlert + "/" + path, Level: Warning, Hold: hostingHold, Repeat: day, atOnce: true,
			Over: "The service in " + path + " would survive its machine."}
		switch {
		case len(s.LocalData) > 0:
			f.Title = "The service in " + path + " may have data outside the colony."
			f.Cause, f.Do = quote(s.LocalData)
		case s.State != availability.Served, s.Copies != nil, s.Migrates: // see servingCopies
		case s.Cramped:
			f.Title = "The service in " + path + " may not fit on another machine."
			f.Cause, f.Do = v.memoryOf(s)
		default:
			v.unproven(s, &f)
		}
		if f.Title != "" {
			v.nameUsers(&f, s)
			all = append(all, f)
		}
	}
	v.addSome(availability.SpareAlert, "service", all)
}

// quote returns what the machines have said.
func quote(all []availability.UnmetRequirement) (cause, do string) {
	causes := sayOnce(all, func(p spec.Problem) string { return sentence(p.Text) })
	steps := sayOnce(all, func(p spec.Problem) string { return strings.TrimSuffix(p.Do, ".") })
	return strings.Join(causes, " "), strings.Join(steps, ". ")
}

func (v *hostingView) memoryOf(s *availability.Service) (cause, do string) {
	var free []string
	var others int64
	for i := range v.colony.Machines {
		if m := &v.colony.Machines[i]; slices.Contains(s.Spares, m.ID) {
			free = append(free, human.Size(s.Free[m.ID])+" on "+m.String())
		}
	}
	for _, other := range v.colony.Services {
		if other.Name != s.Name && s.SharesMachine(&other) {
			others += other.Memory
		}
	}
	cause = "It needs " + human.Size(s.Memory) + " of memory"
	if others > 0 {
		cause += ", and the other services of its machine " + human.Size(others)
	}
	do = "Stop other programs there, give the machines more memory, or add one: honeyant up --allow services USER@HOST"
	if slices.ContainsFunc(s.Untried, func(id string) bool { return s.Free[id] >= s.Memory }) {
		do = "An untried machine has room. Move it there and back: " + parse.Clean(s.Rehearsal())
	}
	return cause + ". Free: " + some(free) + ".", do
}

// unproven gives f a title if a stand-by has failed, or if all are untried.
func (v *hostingView) unproven(s *availability.Service, f *Finding) {
	var failed []availability.UnmetRequirement
	var untried []string
	for i := range v.colony.Machines {
		m := &v.colony.Machines[i]
		if cause, has := s.Failed[m.ID]; has && slices.Contains(s.Standby, m.ID) {
			failed = append(failed, availability.UnmetRequirement{Machine: m, Problems: []spec.Problem{{Text: cause}}})
		}
		if slices.Contains(s.Untried, m.ID) {
			untried = append(untried, m.String())
		}
	}
	path := parse.Clean(s.Name)
	unable := slices.Concat(s.Doubted, failed)
	f.Cause, f.Do = quote(unable)
	if len(s.Doubted) == 0 && len(failed) > 0 {
		log := "its log"
		if s.Unit != "" {
			log = "`" + s.Log() + "`"
		}
		f.Do = fmt.Sprintf("Mend what %s shows on %s. Then try again: %s", log, failed[0].Machine, parse.Clean(s.Rehearsal()))
	}
	switch {
	case len(unable) > 0 && len(s.Spares) == 0:
		f.Title = "No stand-by has shown that it can run the service in " + path + "."
		return
	case len(s.Spares) > 0 && v.standing(f.Key): // that alert ends first
	case len(unable) > 0:
		f.Title = fmt.Sprintf("The service in %s has failed to start on %s.", path, unable[0].Machine)
	case len(untried) > 0 && len(s.Spares) == 0:
		f.Title = "The stand-bys of the service in " + path + " are untried."
		f.Cause = fmt.Sprintf("It has not run on %s since it was added, was changed or last failed there.", some(untried))
		f.Do = "Move it there and back, which restarts it: " + parse.Clean(s.Rehearsal())
	}
	f.Level, f.Shown, f.Hold = Notice, true, 0
}
