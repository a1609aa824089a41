// This file works out the state of each service. A service without a reporting runner is known from
// its definition, or from its last owner. A service that is moving is not Down.

package availability

import (
	"cmp"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
)

// Run is what the leader knows of a service.
type Run struct {
	Definition
	Unit     string   // of a service that the colony has stored; empty for one of honeyant run
	Owner    string   // the ID of its directory's owner
	Present  bool     // the owner's runner reports
	Running  bool     // and so does its command
	Troubled bool     // the command keeps failing, which has an alert of its own
	Standby  []string // IDs

	Flawed  bool              // its settings would keep it from starting again
	Untried []string          // of Standby
	Failed  map[string]string // why its last start on a machine has failed
	Memory  int64             // that it needs
	Free    map[string]int64  // the memory of those of Standby, as far as it is known

	Copies *spec.Copies // nil unless it is an application in copies; see RunOfCopies
	// Migrates marks the service that migrates such an application. It cannot be rehearsed.
	Migrates bool
}

// Log returns the command that shows the log of a stored service.
func (r *Run) Log() string { return spec.LogCommand(r.App, r.Unit) }

// Service is the state of a service.
type Service struct {
	Run
	State   State
	CanLose int
	Lacking []UnmetRequirement

	Doubted   []UnmetRequirement // stand-bys whose trial has failed
	LocalData []UnmetRequirement
	Faults    []UnmetRequirement // the parts that fail on its owner
	Spares    []string           // the stand-bys that are fit, and have shown that they can run it
	Cramped   bool               // they may lack the memory
	Unreached []UnmetRequirement // the machines that cannot connect to its owner
	Tally     Tally              // of its copies, if it has any

	hasDatabase bool              // its application has one
	steady      int               // the fit machines on which it runs
	runners     []*Machine        // its owner and its stand-bys
	marks       map[string]string // see Verdict
}

// UnmetRequirement is why a machine that allows services cannot run one.
type UnmetRequirement struct {
	Machine  *Machine
	Problems []spec.Problem
}

func (c *Colony) services() (all []Service) {
	for _, run := range c.Services {
		s := Service{Run: run}
		s.hasDatabase = slices.ContainsFunc(c.Apps, func(a App) bool { return a.Service == s.Name && a.Database != "" })
		c.addReports(&s)
		if s.Copies != nil {
			c.tally(&s)
		}
		s.State = c.stateOf(&s)
		if s.State == Served && c.isCutOff(&s) {
			s.State = Unknown
		}
		if s.State == Served {
			c.addUnreached(&s)
			c.countSpares(&s)
		}
		c.addRunners(&s)
		all = append(all, s)
	}
	slices.SortStableFunc(all, func(a, b Service) int {
		return cmp.Or(rank(a.State, a.CanLose)-rank(b.State, b.CanLose), cmp.Compare(a.Name, b.Name))
	})
	return all
}

// cutOff reports whether connections may not arrive at a machine.
func (s *Service) cutOff(m *Machine) bool { return s.Unit != "" && len(m.Report.Forwarding) > 0 }

// isCutOff reports whether that holds for all machines on which a service runs.
func (c *Colony) isCutOff(s *Service) bool {
	hosts := slices.DeleteFunc(slices.Clone(c.Machines), func(m Machine) bool { return !s.runsOn(m.ID) })
	return len(hosts) > 0 && !slices.ContainsFunc(hosts, func(m Machine) bool { return !s.cutOff(&m) })
}

func (c *Colony) addReports(s *Service) {
	for i := range c.Machines {
		m := &c.Machines[i]
		for _, r := range m.Report.Services {
			if !m.Heard || r.Path != s.Name {
				continue
			}
			if len(r.Lacks) > 0 {
				s.Lacking = append(s.Lacking, UnmetRequirement{m, r.Lacks})
			}
			if len(r.Doubts) > 0 && slices.Contains(s.Standby, m.ID) {
				s.Doubted = append(s.Doubted, UnmetRequirement{m, r.Doubts})
			}
			if len(r.Faults) > 0 && s.runsOn(m.ID) && s.Running { // a stop ends its parts
				s.Faults = append(s.Faults, UnmetRequirement{m, r.Faults})
			}
			if len(r.LocalData) > 0 {
				s.LocalData = append(s.LocalData, UnmetRequirement{m, r.LocalData})
			}
		}
	}
}

// addUnreached leaves out what machines still say of an earlier owner.
func (c *Colony) addUnreached(s *Service) {
	for i := range c.Machines {
		m := &c.Machines[i]
		for _, u := range m.Report.Unreached {
			if u.Path == s.Name && s.runsOn(u.Owner) {
				s.Unreached = append(s.Unreached, UnmetRequirement{m, []spec.Problem{{Text: "it cannot connect to " + u.Owner + ": " + u.Cause}}})
			}
		}
	}
}

func (c *Colony) stateOf(s *Service) State {
	var possible bool // a machine may yet turn out to run it
	var unsure bool
	for i := range c.Machines {
		m := &c.Machines[i]
		if m.Up && !s.Lacks(m) && (m.ID == s.Owner || s.Unit != "" && m.Report.Allowed.Services) {
			possible, unsure = true, unsure || m.Unsure()
		}
	}
	switch {
	case s.Troubled:
		return Down
	case s.Running:
		return Served
	case s.Present, len(s.Standby)+s.Tally.Coming > 0, possible && s.Unit != "" && s.Young():
		return Starting
	case unsure, !c.Settled && (possible || s.Unit == ""):
		return Unknown
	}
	return Down
}
