// This file judges a changed service, which works once its machine reports an answer under the new
// definition. The timeout pauses while the old command stops, a machine prepares, the new command
// works on its files, or the colony stalls. Exits of the old command do not count.

package controller

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
)

const (
	// manyExits end a trial at once.
	manyExits = 3
	// A machine that moves workBytes within workSpan may be recovering a database.
	workBytes = 512 << 10
	workSpan  = 10 * time.Second
)

// run tells a service's starts apart.
type run struct{ epoch, version uint64 }

// serviceClocks are what this leader has seen of one changed service.
type serviceClocks struct {
	run     run           // the last one that answered
	broke   bool          // such a run has stopped answering by itself
	lacking time.Duration // for which no machine could run it

	counting bool // the old command has ended
	oldExits int
	excused  bool // oldExits has those during an outage of a database

	bytes   uint64 // that its machine had moved at sampled
	sampled time.Time
	working bool
}

// crew is what the machines that allow services have made of one version of a definition.
type crew struct {
	owner     *spec.Machine // nil unless it follows that version, and lacks nothing
	answers   bool
	idle      bool
	faults    []spec.Problem // of the owner, or of the copies
	warming   bool
	able      int
	pending   int // they have not reported on it
	preparing bool
	lacks     spec.Notes
}

func (l *look) crew(path string, version uint64, owner string) (c crew) {
	for i := range l.machines {
		m := &l.machines[i]
		if !m.Up || !m.Report.Allowed.Services {
			continue
		}
		at := slices.IndexFunc(m.Report.Services, func(r spec.ServiceReport) bool { return r.Path == path && r.Version == version })
		if at < 0 {
			c.pending++
			continue
		}
		r := m.Report.Services[at]
		c.preparing = c.preparing || r.Preparing && (owner == "" || owner == m.ID)
		for _, lack := range r.Lacks {
			c.lacks.Add("", m.Name, &lack)
		}
		if len(r.Lacks) > 0 {
			continue
		}
		c.able++
		if m.ID == owner {
			c.owner, c.answers, c.idle = m, r.Answers, r.Idle
		}
		if m.ID == owner || owner == "" && r.Answers { // copies have no owner
			c.faults, c.warming = append(c.faults, r.Faults...), c.warming || r.Warming
		}
	}
	return c
}

func (h *evaluation) service(s step) checkResult {
	if h.clocks.services[s.Key] == nil {
		h.clocks.services[s.Key] = &serviceClocks{}
	}
	seen := h.clocks.services[s.Key]
	if s.inCopies() {
		return h.copies(s, seen)
	}
	status := h.now.service(s.path())
	version := h.state.entries[s.Key].Version
	c := h.now.crew(s.path(), version, status.Node)
	outage := h.trial.Worked && h.lostDatabase()
	switch {
	case outage:
		seen.counting, seen.excused = false, true
	case s.Write && status.Version == version && !seen.excused: // it has dropped the old exits itself
		seen.counting, seen.oldExits = true, 0
	}
	now := run{status.Epoch, version}
	seen.broke = seen.broke || now == seen.run && status.State == failover.Starting
	exits := seen.newExits(&status, &c)
	lacking := seen.lacking
	seen.lacking = 0
	def := decode[spec.Service](s.After)
	switch {
	case c.answers && status.State == failover.Running:
		seen.noteAnswer(now, h.clocks)
		return h.parts(&c, outage)
	case c.owner != nil && c.owner.Report.Stalled:
		return checkResult{health: unknown}
	case exits != nil && exits.Kind == failover.Exits: // the scheduler's advice is for a definition that stays
		return because(broken, exits.Text, "Read its log there: "+spec.LogCommand(def.Release.App, def.Unit()))
	case exits != nil:
		return because(broken, exits.Text, exits.Do)
	case c.owner == nil && hasRunner(&status):
		return checkResult{health: unknown}
	case outage, status.State == failover.Stopping:
		return silence(slow, &def, &status)
	case c.preparing, c.owner != nil && seen.works(c.owner) && !c.idle, c.able == 0 && c.pending > 0:
		return silence(slow, &def, &status)
	case c.able > 0:
		return silence(failing, &def, &status)
	}
	return h.unable(&c, seen, lacking)
}

// unable judges a definition that no machine runs, after they have all lacked something for so
// long.
func (h *evaluation) unable(c *crew, seen *serviceClocks, lacking time.Duration) (v checkResult) {
	if h.trial.Worked || len(c.lacks) == 0 || c.able > 0 { // the machines have changed, not the definition
		return checkResult{health: unknown}
	}
	seen.lacking = lacking + h.clocks.tick
	if seen.lacking < h.Steady { // the old command may still have had the port
		return checkResult{health: unknown}
	}
	for _, n := range c.lacks {
		v = v.and(because(broken, fmt.Sprintf("%s cannot run it: %s.", spec.Listed(n.Machines), strings.TrimSuffix(n.Text, ".")), n.Do))
	}
	return v
}

// parts judges a service that answers. A part may fail for a while because it waits for another.
func (h *evaluation) parts(c *crew, outage bool) (v checkResult) {
	for _, p := range c.faults {
		health := failing
		if outage {
			health = slow
		}
		v = v.and(because(health, p.Text, p.Do))
	}
	if len(c.faults) == 0 && c.warming && !h.trial.Worked {
		return because(slow, "A part of it is still starting.", "See: honeyant app ls")
	}
	return v
}

// noteAnswer keeps the starts of a rehearsal or a fail-over from adding up to a failure.
func (seen *serviceClocks) noteAnswer(now run, c *clocks) {
	if now == seen.run {
		return
	}
	seen.run, c.well = now, 0
	if !seen.broke {
		c.failed = 0
	}
}

// lostDatabase reports whether a recipe's server has stopped since the change. Applications exit
// then. Any other service may have stopped because it needs the changed one.
func (h *evaluation) lostDatabase() bool {
	return slices.ContainsFunc(h.trial.Running, func(path string) bool {
		def := decode[spec.Service](h.state.entries[spec.ServiceKey(path)].Value)
		return def.Recipe != "" && h.now.service(path).State != failover.Running
	})
}

// neverRan reports whether a step replaces a service whose start has failed, and which is down.
func (l *look) neverRan(b *registryState, s step) bool {
	last := slices.IndexFunc(b.trials, func(t *pendingChange) bool { return t.State != spec.TakenBack && slices.Contains(t.Keys, s.Key) })
	return s.isService() && last >= 0 && b.trials[last].State == spec.Failed && l.service(s.path()).State != failover.Running
}

// newExits returns the problem of a command that forks or keeps exiting under the new definition.
func (seen *serviceClocks) newExits(status *api.ServiceStatus, c *crew) *api.ServiceProblem {
	var p api.ServiceProblem
	for _, one := range status.Problems {
		if one.Kind == failover.Exits || one.Kind == failover.Forked {
			p = one
		}
	}
	switch {
	case !seen.counting:
		seen.oldExits = p.Count
		seen.counting = c.pending == 0 || c.owner != nil
	case p.Count < seen.oldExits: // the scheduler has begun a new row
		seen.oldExits = 0
	}
	isFinal := p.Kind == failover.Forked || strings.Contains(p.Text, failover.FirstBuildFailed)
	if count := p.Count - seen.oldExits; count >= manyExits || count > 0 && isFinal {
		return &p
	}
	return nil
}

// works reports whether a machine has lately read or written much in the colony.
func (seen *serviceClocks) works(m *spec.Machine) bool {
	if span := time.Since(seen.sampled); span >= workSpan {
		seen.working = span < 2*workSpan && m.Report.Bytes >= seen.bytes+workBytes
		seen.bytes, seen.sampled = m.Report.Bytes, time.Now()
	}
	return seen.working
}

func silence(h health, def *spec.Service, status *api.ServiceStatus) checkResult {
	log := "Read its log there: " + spec.LogCommand(def.Release.App, def.Unit())
	switch {
	case status.Name == "":
		return because(h, "It runs on no machine.", "Read its log on each: "+spec.LogCommand(def.Release.App, def.Unit()))
	case def.Port == 0:
		return because(h, "It does not keep running on "+status.Name+".", log)
	case def.Release.App != "":
		log = "If it listens on another port, deploy it with --port. " + log
	}
	return because(h, fmt.Sprintf("It does not answer at %s on %s.", failover.Address(def.Port), status.Name), log)
}
