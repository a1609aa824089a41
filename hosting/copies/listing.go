// This file tells forwarders where an application's connections go, and people how its copies fare.

package copies

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/forward"
)

// Apps names the applications of which a machine has lately reported.
func (b *Board) Apps() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	for name, a := range b.apps {
		maps.DeleteFunc(a.copies, func(_ place, e *entry) bool { return e.isDead() })
		if len(a.copies) == 0 {
			delete(b.apps, name)
		}
	}
	return slices.Sorted(maps.Keys(b.apps))
}

// Targets returns the copies that take connections. The caller began to read w at asked.
func (b *Board) Targets(name string, w Wanted, asked time.Time) forward.Targets {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.apps[name] == nil {
		return forward.Targets{}
	}
	a := b.define(name, w, asked)
	a.chooseServed()
	return forward.Targets{Release: a.served, Served: a.targets(a.served), Live: a.targets(a.Live)}
}

func (a *app) targets(r spec.Release) (all []forward.Target) {
	for _, e := range a.of(r, (*entry).takesConnections) {
		all = append(all, forward.Target{Node: e.Node, Port: e.Port})
	}
	return all
}

// Describe returns the copies of an application, by their machines.
func (b *Board) Describe(name string, w Wanted, asked time.Time, nameOf func(honeyant.NodeID) string) *spec.Copies {
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.define(name, w, asked)
	a.chooseServed()
	described := &spec.Copies{Live: a.Live, Served: a.served, All: []spec.Copy{}}
	inOrder := func(x, y *entry) int {
		return cmp.Or(cmp.Compare(x.Node, y.Node), cmp.Compare(x.Release.Number, y.Release.Number),
			cmp.Compare(x.Release.Restarts, y.Release.Restarts))
	}
	for _, e := range slices.SortedFunc(maps.Values(a.copies), inOrder) {
		if e.isPresent() || e.placed {
			described.All = append(described.All, spec.Copy{Node: e.Node.String(), Machine: nameOf(e.Node), Release: e.Release,
				State: a.state(e), Exits: e.Exits, Failure: e.Failure, Memory: e.Memory})
		}
	}
	return described
}

func (a *app) state(e *entry) spec.CopyState {
	switch {
	case !e.isPresent():
		return spec.CopySilent
	case e.Draining:
		return spec.CopyStopping
	case e.takesConnections() && e.Release == a.served:
		return spec.CopyServing
	case e.takesConnections():
		return spec.CopyReady
	case e.Exits >= spec.ManyCrashes:
		return spec.CopyFailing
	case e.placed:
		return spec.CopyStarting
	case a.isCramped(e):
		return spec.CopyCramped
	}
	return spec.CopySpare
}
