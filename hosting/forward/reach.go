// This file reports a service's owner that this machine cannot reach, since the leader tests only
// some paths. The report ends by itself once a link works or the owner changes.

package forward

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// unreachedAfter outlasts the restart of the owner's daemon.
	unreachedAfter = 10 * time.Second
	// reachPace is the pause between two tries at an owner that was not reached.
	reachPace = 5 * time.Second
)

// watchReach follows a connection that has failed at another machine.
func (l *listener) watchReach(owner honeyant.NodeID) {
	if l.watching.Swap(true) {
		return
	}
	l.f.work.Go(func() {
		defer l.watching.Store(false)
		defer l.f.setUnreached(l, nil)
		for began := time.Now(); l.lastOwner() == owner && !l.inCopies.Load(); <-l.look() {
			d := l.f.dialTo(owner)
			<-d.done
			if d.err == nil {
				return
			}
			if time.Since(began) >= unreachedAfter {
				l.f.setUnreached(l, &spec.Unreached{Path: l.Path, Owner: owner.String(), Cause: honeyant.Plain(d.err)})
			}
			if wait.For(l.ctx, reachPace) != nil {
				return
			}
		}
	})
}

// setUnreached replaces a listener's report. nil ends it.
func (f *Forwarder) setUnreached(l *listener, u *spec.Unreached) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.unreached, l)
	if u != nil {
		f.unreached[l] = *u
	}
	byPath := func(a, b spec.Unreached) int { return cmp.Compare(a.Path, b.Path) }
	f.o.Unreached(slices.SortedFunc(maps.Values(f.unreached), byPath))
}
