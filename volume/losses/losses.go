// Package losses remembers which files and directories lost what programs had written or changed,
// and tells each of their descriptors once, as the kernel's errseq_t does: a loss belongs to an
// inode, and every descriptor remembers how much it was told.
package losses

import (
	"container/list"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
)

// Loss is what one file or directory has lost.
type Loss struct {
	Ino     honeyant.Ino
	Dir     honeyant.Ino // in which it was made here; 0: not known
	Name    string       // that it was given there
	At      time.Time    // of the last one
	Bytes   int64        // taken in, and not stored
	Changes int          // of names or attributes
	Err     error        // why, the last time
}

// Table is what was lost, by inode. The zero Table is empty. Safe for concurrent use; it calls
// only OnUntold while it is locked.
type Table struct {
	// OnUntold, if set, learns whether an inode has a loss that no program was told of.
	OnUntold func(ino honeyant.Ino, untold bool)

	count atomic.Uint64 // of losses so far

	mu     sync.Mutex // guards what follows
	of     map[honeyant.Ino]*list.Element
	order  list.List // of *entry, the newest in front
	beyond uint64    // losses up to this one may be forgotten
}

type entry struct {
	Loss
	number uint64 // of the last one
	told   bool   // somebody knows of it
}

// Mark is the number of the last loss that a descriptor was told of, or that came before it. Safe
// for concurrent use.
type Mark struct{ number atomic.Uint64 }

// most bounds the inodes in a Table, some 200 bytes each.
const most = 8192

var errBeyond = errors.New("too many losses to track; this file may have lost data")

// Now sets the mark of a descriptor that is being opened.
func (t *Table) Now(m *Mark) { m.number.Store(t.count.Load()) }

// Add notes a loss. To be called before those are woken who wait for what was lost.
func (t *Table) Add(l Loss) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := &entry{Loss: l}
	if at := t.of[l.Ino]; at != nil {
		was := at.Value.(*entry)
		e.Bytes, e.Changes = e.Bytes+was.Bytes, e.Changes+was.Changes
		if e.Name == "" {
			e.Dir, e.Name = was.Dir, was.Name
		}
		t.order.Remove(at)
	}
	if t.of == nil {
		t.of = map[honeyant.Ino]*list.Element{}
	}
	if e.At.IsZero() {
		e.At = time.Now()
	}
	e.number = t.count.Load() + 1
	t.of[l.Ino] = t.order.PushFront(e)
	t.notify(l.Ino, true)
	if t.order.Len() > most {
		oldest := t.order.Remove(t.order.Back()).(*entry)
		t.beyond = oldest.number
		delete(t.of, oldest.Ino)
		t.notify(oldest.Ino, false)
	}
	t.count.Store(e.number)
}

func (t *Table) notify(ino honeyant.Ino, untold bool) {
	if t.OnUntold != nil {
		t.OnUntold(ino, untold)
	}
}

// Tell returns why an inode has lost something since the mark, once.
func (t *Table) Tell(ino honeyant.Ino, m *Mark) error {
	if t.count.Load() == m.number.Load() {
		return nil
	}
	return t.tell(ino, m, false, true)
}

// Miss is Tell for a call whose answer no program sees, as that of the last release: somebody else
// is still to be told.
func (t *Table) Miss(ino honeyant.Ino, m *Mark) error {
	if t.count.Load() == m.number.Load() {
		return nil
	}
	return t.tell(ino, m, false, false)
}

// TellSync is Tell for fsync, which also returns what was lost before the descriptor was opened if
// nobody knows of it: who makes something often syncs it through another descriptor than the one
// that has made it.
func (t *Table) TellSync(ino honeyant.Ino, m *Mark) error {
	if t.count.Load() == 0 {
		return nil
	}
	return t.tell(ino, m, true, true)
}

// Untold returns why an inode has lost something of which nobody knows, once.
func (t *Table) Untold(ino honeyant.Ino) error {
	var none Mark
	t.Now(&none)
	return t.TellSync(ino, &none)
}

// tell is Tell; unknown: also what came before the mark, if nobody knows of it; seen: somebody does
// now.
func (t *Table) tell(ino honeyant.Ino, m *Mark, unknown, seen bool) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	was := m.number.Swap(t.count.Load())
	if at := t.of[ino]; at != nil {
		if e := at.Value.(*entry); e.number > was || unknown && !e.told {
			e.told = e.told || seen
			t.notify(ino, !e.told)
			return e.Err
		}
		return nil
	}
	if was < t.beyond {
		return honeyant.E("losses.Tell", honeyant.Unavailable, "", errBeyond)
	}
	return nil
}

// TellAny returns why anything was lost since the mark of which nobody knows, once.
func (t *Table) TellAny(m *Mark) error {
	if t.count.Load() == m.number.Load() {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	was := m.number.Swap(t.count.Load())
	for at := t.order.Front(); at != nil; at = at.Next() {
		e := at.Value.(*entry)
		if e.number <= was {
			break
		}
		if !e.told {
			return e.Err
		}
	}
	return nil
}

// List returns which bytes and changes were lost, the newest first.
func (t *Table) List() []Loss {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := make([]Loss, 0, t.order.Len())
	for at := t.order.Front(); at != nil; at = at.Next() {
		if l := at.Value.(*entry).Loss; l.Bytes > 0 || l.Changes > 0 { // else locks
			all = append(all, l)
		}
	}
	return all
}
