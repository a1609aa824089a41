package metacache

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// Taking the lease on a directory that other machines use pays only for several changes in a row. A
// single change is cheaper at the leader: it costs two round trips, and the others keep their
// caches (lease.Patch).

// Work is hurried after so many changes of names, each within turnLeast of the last.
const hurriedAfter = 4

// paces follows the changes of names, in tables by hash. It is guarded by State.mu.
type paces struct {
	threads [paceSlots]pace
	// Threads queue for a directory's lock in the kernel, so each may seem to pause while the
	// directory never does.
	dirs [paceSlots]pace
}

const paceSlots = 64

// note records an operation that began at the given time, and has just ended.
func (ps *paces) note(thread uint32, op meta.Op, began time.Time) {
	ps.threads[thread%paceSlots].note(op, began)
	ps.dirs[InodeOf(op)%paceSlots].note(op, began)
}

// hurried reports whether the thread's next change in a directory is worth a turn.
func (ps *paces) hurried(thread uint32, dir honeyant.Ino) bool {
	return ps.threads[thread%paceSlots].hurried() || ps.dirs[dir%paceSlots].hurried()
}

// pace counts changes of names without a pause. The time spent in other operations is no pause.
type pace streak

func (p *pace) note(op meta.Op, began time.Time) {
	paused := began.Sub(p.last) >= turnLeast
	if !changesName(op) {
		// It ends no run, and adds no time twice: another thread's change may be in progress.
		if !paused {
			p.last = p.last.Add(min(time.Since(began), time.Since(p.last)))
		}
		return
	}
	if paused {
		p.n = 0
	}
	p.last = time.Now()
	p.n++
}

func (p *pace) hurried() bool { return p.n >= hurriedAfter && time.Since(p.last) < turnLeast }
