// This file decides which machines run a release. A copy that runs is never moved, and a new
// release prefers the machines of the served one.

package copies

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
)

const (
	// otherPatience is how long a release waits for the machines of the served one.
	otherPatience = 3 * time.Second
	// memoryPatience is how long it waits for a machine with enough free memory.
	memoryPatience = 2 * otherPatience
)

func (a *app) order(e *entry) failover.Verb {
	stays := slices.Contains(a.needed(), e.Release) && (e.Release == a.Live || e.Node != a.yields)
	switch {
	case a.Live == (spec.Release{}) && e.Running && time.Since(a.defined) < orphanLimit:
		return failover.Keep
	case e.placed && (!stays || a.isSurplus(e)):
		e.placed = e.Running
		return failover.Leave
	case !stays || e.Resting:
		return failover.Wait
	}
	e.placed = e.placed || a.admits(e)
	if e.placed {
		return failover.Keep
	}
	return failover.Wait
}

// isSurplus is true only after a change of leader, or a silence shorter than the timeout.
func (a *app) isSurplus(e *entry) bool {
	n := int(e.Release.Copies)
	return n > 0 && slices.Index(a.of(e.Release, (*entry).takesConnections), e) >= n
}

// admits reports whether a machine is to start a copy.
func (a *app) admits(e *entry) bool {
	wanted := int(e.Release.Copies)
	placed := len(a.of(e.Release, func(other *entry) bool { return other.placed }))
	if wanted > 0 && placed >= wanted {
		return false
	}
	waited := time.Since(e.first)
	switch {
	case a.isCramped(e):
		if placed == 0 && a.yields == 0 && e.Release == a.Live && waited >= memoryPatience {
			a.yields = e.Node
		}
		return false
	case wanted < 0 || e.Node == a.yields:
		return true
	case !a.fits(e):
		return waited >= memoryPatience
	}
	isUsual := e.Release == a.served || a.runsAnother(e) || len(a.of(a.served, (*entry).isRunning)) < wanted
	return isUsual || waited >= otherPatience
}

// isCramped reports whether a machine lacks the memory for a copy beside the one that it runs.
func (a *app) isCramped(e *entry) bool { return !e.placed && a.runsAnother(e) && !a.fits(e) }

func (a *app) runsAnother(e *entry) bool {
	for _, other := range a.copies {
		if other.Node == e.Node && other != e && other.Running {
			return true
		}
	}
	return false
}

// fits takes the largest copy of any release, and an eighth more, for what the next one needs.
func (a *app) fits(e *entry) bool {
	var most int64
	for _, other := range a.copies {
		most = max(most, other.Memory)
	}
	return e.Free == 0 || e.Free >= most+most/8
}
