package localstate

import (
	"time"

	"github.com/honeyant/honeyant/meta"
)

// A turn in a directory that other machines use pays only if it holds several changes. A single
// one costs the leader two round trips, and leaves the others their caches (lease.Patch).

// hurriedAfter changes of names in a row, each less than a turn after the last, are worth a turn.
const hurriedAfter = 4

// paces follows the changes of names by a hash of the thread. It is guarded by State.mu.
type paces [64]streak

// note records an operation that began at the given time, and has just ended. A wait for any other
// operation is no pause.
func (ps *paces) note(thread uint32, op meta.Op, began time.Time) {
	p := &ps[thread%uint32(len(ps))]
	if began.Sub(p.last) >= turnLeast {
		p.n = 0
	}
	if changesName(op) {
		p.last, p.n = time.Now(), p.n+1
	} else if p.n > 0 {
		p.last = p.last.Add(time.Since(began))
	}
}

// hurried reports whether the thread's next change is worth a turn.
func (ps *paces) hurried(thread uint32) bool {
	p := &ps[thread%uint32(len(ps))]
	return p.n >= hurriedAfter && time.Since(p.last) < turnLeast
}
