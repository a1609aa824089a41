package lease

import (
	"slices"

	"github.com/honeyant/honeyant"
)

// No reply may reveal a change while another session can still read the old state from its cache.
// So each change has a barrier, which counts what it waits for: its own application, the
// acknowledgements of its recalls, and earlier changes to the same inodes. The changes of one inode
// complete in the order in which they were evaluated.

// Barrier delays a reply until changes are complete. The table's lock guards all but done.
type Barrier struct {
	seq        uint64 // of the proposal that carries the change
	need       int    // number of unmet conditions
	done       chan struct{}
	touched    []OpenFile // the inodes that it changes
	gone       []OpenFile // the subset that it deletes
	dependents []*Barrier
	session    honeyant.SessionID // gets leases on touched; 0: none
	flush      honeyant.SessionID // for a Flush: its session
	grant      Grant              // valid when done
	notices    []notice           // the patches to send on completion
}

// Done is closed when the reply may be sent.
func (b *Barrier) Done() <-chan struct{} { return b.done }

// Grant returns the leases that come with the reply. It is valid after Done.
func (b *Barrier) Grant() Grant { return b.grant }

func (b *Barrier) after(dep *Barrier) {
	if dep != b {
		b.need++
		dep.dependents = append(dep.dependents, b)
	}
}

// register queues b behind the incomplete changes to the inodes that it read or touched, and
// recalls the shared leases on those that it touched.
func (t *Table) register(b *Barrier, call *Call, a *Access) {
	for _, f := range a.Read {
		if e := t.inodes[f]; e != nil && len(e.barriers) > 0 {
			b.after(e.barriers[len(e.barriers)-1])
		}
	}
	for _, f := range b.touched {
		e := t.inodes[f]
		if e == nil {
			e = &leasedInode{}
			t.inodes[f] = e
		} else if len(e.barriers) > 0 {
			b.after(e.barriers[len(e.barriers)-1])
		}
		e.barriers = append(e.barriers, b)
	}
	for _, f := range b.touched {
		e := t.inodes[f]
		for i := range e.holders {
			h := &e.holders[i]
			covered := h.recall == 0 && h.s.id == call.Session && slices.Contains(call.Cover, f)
			if !covered && !h.notify(f, b, a) {
				t.recall(f, h, b)
			}
		}
	}
}

// AfterGrace returns a barrier that opens when the grace period ends, or nil if it has ended.
func (t *Table) AfterGrace() *Barrier {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.grace {
		return nil
	}
	b := &Barrier{need: 1, done: make(chan struct{})}
	t.inGrace = append(t.inGrace, b)
	return b
}

func (t *Table) afterApplied(applied uint64, read []OpenFile) *Barrier {
	b := &Barrier{}
	for _, f := range read {
		e := t.inodes[f]
		if e == nil {
			continue
		}
		for i := len(e.barriers) - 1; i >= 0; i-- {
			if e.barriers[i].seq <= applied {
				b.after(e.barriers[i])
				break
			}
		}
	}
	if b.need == 0 {
		return nil
	}
	b.done = make(chan struct{})
	return b
}

// Applied records that the barriers' changes are applied to the state.
func (t *Table) Applied(barriers []*Barrier) {
	if len(barriers) == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.release(barriers)
}

// release marks one condition of each barrier as met, and completes those that have none left.
func (t *Table) release(barriers []*Barrier) {
	for len(barriers) > 0 {
		b := barriers[len(barriers)-1]
		barriers = barriers[:len(barriers)-1]
		b.need--
		if b.need > 0 {
			continue
		}
		for _, f := range b.touched {
			e := t.inodes[f]
			if e.barriers[0] != b {
				panic("meta: changes of an inode complete out of order")
			}
			e.barriers[0] = nil
			e.barriers = e.barriers[1:]
		}
		shared := b.sendPatches(t.inodes)
		if b.session != 0 {
			b.grant = t.grantAll(b.session, b.touched, false)
			b.grant.Shared = shared
		}
		t.forget(b.gone)
		for _, f := range b.touched {
			t.prune(f)
		}
		b.touched = nil
		b.gone = nil // slots keep b alive
		close(b.done)
		if len(b.dependents) > 0 { // clone, because the caller may own barriers
			barriers = append(slices.Clone(barriers), b.dependents...)
			b.dependents = nil
		}
	}
}
