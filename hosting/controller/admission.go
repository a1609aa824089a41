// This file lets the leader admit visitors to a release that has passed its probes. The admission
// is in the journal before any gate learns of it, so it cannot race with a rollback. Visitors are
// kept out only while the release can still be rolled back.

package controller

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
)

const (
	// warmingHold is how long visitors wait for a part that is still starting. That shows a part
	// which crashes at once, but Docker's first health check often comes after 30 s.
	warmingHold = 5 * time.Second
	// faultHold is how long they wait for a part that fails. The way back needs time too.
	faultHold = 30 * time.Second
)

// admit tells a gate whether it may open on a release.
func (k *Coordinator) admit(ctx context.Context, r spec.Release) (admitted bool, _ error) {
	now, err := k.look(ctx)
	if err != nil {
		return false, err
	}
	err = k.with(ctx, func(b *registryState) error {
		if !b.names(r) { // it was taken back, and the gate has yet to learn that
			return nil
		}
		h := &evaluation{Coordinator: k, state: b, now: now, trial: b.tries(r)}
		if h.trial != nil && h.trial.reversible() && b.keepsOut(r) && h.shown() != shownAll {
			return nil
		}
		admitted = true
		return k.noteVisited(ctx, b, r)
	})
	return admitted && err == nil, err
}

// names reports whether a site runs a release.
func (b *registryState) names(r spec.Release) bool {
	return slices.ContainsFunc(b.after(nil), func(d definition) bool { return d.site.Release == r })
}

// tries returns the newest open change that makes a release live, or nil.
func (b *registryState) tries(r spec.Release) *pendingChange {
	for _, t := range b.open() {
		if t.App == r.App && t.Release == r.Number {
			return t
		}
	}
	return nil
}

func (b *registryState) keepsOut(r spec.Release) bool {
	return slices.ContainsFunc(b.trials, func(t *pendingChange) bool { return t.KeepsOut(r) })
}

// showing is how far a release has come behind its gates.
type showing int

const (
	shownNothing showing = iota
	shownFault           // a part of its service fails
	shownPages           // its sites work, and a part of its service is still starting
	shownAll
)

// shown takes a site without any answer for one that works: it may be waiting at the gate for a
// request of its own.
func (h *evaluation) shown() showing {
	least := shownAll
	for _, s := range h.trial.Steps {
		switch {
		case s.isService() && len(s.After) > 0:
			least = min(least, h.shownByService(s))
		case s.isDeployed():
			p := h.poll(s)
			if p.good+p.unanswered == 0 || h.keepsVisitors() && len(p.errors)+p.pending+p.closed > 0 {
				return shownNothing
			}
		}
	}
	return least
}

func (h *evaluation) shownByService(s step) showing {
	status := h.now.service(s.path())
	c := h.now.crew(s.path(), h.state.entries[s.Key].Version, status.Node)
	answers := c.answers && status.State == failover.Running
	if s.inCopies() {
		c = h.now.crew(s.path(), h.state.entries[s.Key].Version, "")
		answers = slices.ContainsFunc(h.copiesOf(s), spec.Copy.Answers)
	}
	switch {
	case !answers:
		return shownNothing
	case len(c.faults) > 0:
		return shownFault
	case c.warming:
		return shownPages
	}
	return shownAll
}

// checkVisitors keeps them from waiting long for a part of the service. It also clears the mark of
// a release that works, since one without a site has no gate that would ask.
func (h *evaluation) checkVisitors(ctx context.Context, v checkResult) (checkResult, error) {
	r := spec.Release{App: h.trial.App, Number: h.trial.Release}
	if !h.state.keepsOut(r) {
		return v, nil
	}
	c := h.clocks
	switch shown := h.shown(); {
	case !slices.ContainsFunc(h.steps, step.isDeployed):
	case shown == shownPages:
		c.warming += c.tick
	case shown == shownFault && v.health == failing && !h.trial.Patient:
		c.faulty += c.tick
	}
	switch {
	case v.health == well, c.warming >= warmingHold:
		return v, h.noteVisited(ctx, h.state, r)
	case c.faulty >= faultHold:
		v.health = broken
		return v.and(because(broken, "Its visitors cannot wait any longer.", "If that part needs longer to start, add --trial 10m.")), nil
	}
	return v, nil
}

// noteVisited also clears the mark of a change that has ended, whose release may be tried again.
func (k *Coordinator) noteVisited(ctx context.Context, b *registryState, r spec.Release) error {
	for _, t := range b.trials {
		if !t.KeepsOut(r) {
			continue
		}
		t.Unvisited = false
		if err := k.journal.write(ctx, t); err != nil {
			return err
		}
	}
	return nil
}
