// This file orders the definitions of a change. A service that is removed or changes its port loses
// its connections, so it is stored after the remaining sites have drained their requests.

package controller

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

// gatePatience is how long the Coordinator waits for the gates to leave a release.
// No other change is made meanwhile, so the wait must end.
const gatePatience = 30 * time.Second

// inOrder returns the steps as they are stored.
func (b *registryState) inOrder(t *pendingChange) []step {
	dropped, others := splitDropped(t.Steps)
	steps := append(dropped, others...)
	movesPort := func(s step) bool { return b.movesPort(s, s.After) }
	if t.Pause || slices.ContainsFunc(steps, movesPort) {
		return servicesLast(steps)
	}
	return steps
}

// inOrderBack returns steps as they are taken back.
func (b *registryState) inOrderBack(steps []step) []step {
	movesPort := func(s step) bool { return b.movesPort(s, s.Before) }
	if slices.ContainsFunc(steps, movesPort) {
		return servicesLast(steps)
	}
	return steps
}

// movesPort reports whether the step is an application's service that runs, and has another port in
// the next definition.
func (b *registryState) movesPort(s step, next []byte) bool {
	if !s.isService() || len(next) == 0 {
		return false
	}
	now := decode[spec.Service](b.entries[s.Key].Value)
	if now.Release.App == "" || now.Release.Paused {
		return false
	}
	return now.Port != decode[spec.Service](next).Port
}

func servicesLast(steps []step) []step {
	sites := slices.DeleteFunc(slices.Clone(steps), step.isService)
	services := slices.DeleteFunc(slices.Clone(steps), func(s step) bool { return !s.isService() })
	return append(sites, services...)
}

func splitDropped(steps []step) (dropped, others []step) {
	for _, s := range steps {
		if s.dropsSite() {
			dropped = append(dropped, s)
		} else {
			others = append(others, s)
		}
	}
	return dropped, others
}

// awaitDrain returns when no request runs from before the release that the change's sites name now.
func (k *Coordinator) awaitDrain(ctx context.Context, b *registryState, t *pendingChange) {
	for _, s := range t.Steps {
		named := decode[spec.Site](b.entries[s.Key].Value).Release
		if s.isSite() && named.App != "" { // all sites of an application have one gate
			k.awaitMachines(ctx, func(machines []spec.Machine) bool { return len(spec.Undrained(machines, named)) == 0 })
			return
		}
	}
}

// awaitGates delays a dropped site's return while a gate is still open on the failed release. After
// gatePatience the site returns all the same: one machine must not keep it from all the others.
func (k *Coordinator) awaitGates(ctx context.Context, t *pendingChange) {
	isOpen := func(m spec.Machine) bool {
		g := m.Report.Gate(t.App)
		return m.Up && g.State == spec.GateOpen && g.Release.Number == t.Release
	}
	k.awaitMachines(ctx, func(machines []spec.Machine) bool { return !slices.ContainsFunc(machines, isOpen) })
}

func (k *Coordinator) awaitMachines(ctx context.Context, done func([]spec.Machine) bool) {
	ctx, cancel := context.WithTimeout(ctx, gatePatience)
	defer cancel()
	for began := time.Now(); ctx.Err() == nil; {
		var machines []spec.Machine
		err := spec.HostingMachinesMethod.Query(ctx, k.Call, &machines)
		if err == nil && done(machines) {
			return
		}
		_ = wait.For(ctx, min(urgently(time.Since(began)), quickPace)) // the loop sees the end
	}
}
