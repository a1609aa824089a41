package localstate

import (
	"time"

	"github.com/honeyant/honeyant/meta"
)

// Taking the lease on a directory that other machines use pays only for several changes in a row. A
// single change is cheaper at the leader: it costs two round trips, and the others keep their
// caches (lease.Patch).

// A thread is hurried after so many changes of names, each within turnLeast of the last.
const hurriedAfter = 4

// paces follows the changes of names by a hash of the thread. It is guarded by State.mu.
type paces [64]streak

// note records an operation that began at the given time, and has just ended. The time spent in
// operations that change no name does not count as a pause.
func (ps *paces) note(thread uint32, op meta.Op, began time.Time) {
	p := &ps[thread%uint32(len(ps))]
	if began.Sub(p.last) >= turnLeast {
		p.n = 0
	}
	if changesName(op) {
		p.last = time.Now()
		p.n++
	} else if p.n > 0 {
		p.last = p.last.Add(time.Since(began))
	}
}

// hurried reports whether the thread's next change is worth a turn.
func (ps *paces) hurried(thread uint32) bool {
	p := &ps[thread%uint32(len(ps))]
	return p.n >= hurriedAfter && time.Since(p.last) < turnLeast
}
