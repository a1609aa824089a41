// This file records which files and directories have lost writes or changes, and reports each
// loss once per descriptor. It works like the kernel's errseq_t: a loss belongs to an inode, and
// each descriptor remembers the last one that it has seen.

package session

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
	Dir     honeyant.Ino // where this volume created it; 0 if unknown
	Name    string       // the name it was created with
	At      time.Time    // time of the last loss
	Bytes   int64        // accepted but not stored
	Changes int          // of names or attributes
	Err     error        // cause of the last loss
}

// Losses records losses by inode. The zero Table is empty. It is safe for concurrent use, and calls
// nothing but OnUntold with its lock held.
type Losses struct {
	// OnUntold, if set, is told whether an inode has a loss that no program has seen.
	OnUntold func(ino honeyant.Ino, untold bool)

	count atomic.Uint64 // of losses so far

	mu     sync.Mutex // guards what follows
	of     map[honeyant.Ino]*list.Element
	order  list.List // of *entry, the newest in front
	beyond uint64    // losses up to this number may have been evicted
}

type entry struct {
	Loss
	number uint64 // of the inode's last loss
	told   bool   // a program has seen it
}

// LossMark is the number of the last loss that a descriptor has seen or that preceded its open. It
// is safe for concurrent use.
type LossMark struct{ number atomic.Uint64 }

// most bounds the inodes in a Table, some 200 bytes each.
const most = 8192

var errBeyond = errors.New("too many losses to track; this file may have lost data")

// Now sets the mark of a descriptor that is being opened.
func (t *Losses) Now(m *LossMark) { m.number.Store(t.count.Load()) }

// Count returns how many losses there have been.
func (t *Losses) Count() uint64 { return t.count.Load() }

// Add records a loss. Call it before waking those who wait for the lost data.
func (t *Losses) Add(l Loss) {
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

func (t *Losses) notify(ino honeyant.Ino, untold bool) {
	if t.OnUntold != nil {
		t.OnUntold(ino, untold)
	}
}

// Tell returns the error of the inode's loss since the mark, if any, and advances the mark.
func (t *Losses) Tell(ino honeyant.Ino, m *LossMark) error {
	if t.count.Load() == m.number.Load() {
		return nil
	}
	return t.tell(ino, m, false, true)
}

// Miss is Tell for a call whose result no program sees, such as the last release. The loss still
// counts as unreported.
func (t *Losses) Miss(ino honeyant.Ino, m *LossMark) error {
	if t.count.Load() == m.number.Load() {
		return nil
	}
	return t.tell(ino, m, false, false)
}

// TellSync is Tell for fsync. It also returns an unreported loss from before the descriptor was
// opened, because programs often sync through a different descriptor than they wrote through.
func (t *Losses) TellSync(ino honeyant.Ino, m *LossMark) error {
	if t.count.Load() == 0 {
		return nil
	}
	return t.tell(ino, m, true, true)
}

// Untold returns the error of an inode's unreported loss, once.
func (t *Losses) Untold(ino honeyant.Ino) error {
	var none LossMark
	t.Now(&none)
	return t.TellSync(ino, &none)
}

// tell implements Tell. With unknown, it also returns an unreported loss from before the mark. With
// seen, it marks the loss as reported.
func (t *Losses) tell(ino honeyant.Ino, m *LossMark, unknown, seen bool) error {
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

// TellAny returns the error of an unreported loss of any inode since the mark, and advances the
// mark.
func (t *Losses) TellAny(m *LossMark) error {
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

// Unreported lists the inodes with a loss that no program has seen.
func (t *Losses) Unreported() (inos []honeyant.Ino) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for ino, at := range t.of {
		if !at.Value.(*entry).told {
			inos = append(inos, ino)
		}
	}
	return inos
}

// List returns the losses of bytes and changes, newest first.
func (t *Losses) List() []Loss {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := make([]Loss, 0, t.order.Len())
	for at := t.order.Front(); at != nil; at = at.Next() {
		if l := at.Value.(*entry).Loss; l.Bytes > 0 || l.Changes > 0 { // the others are lost locks
			all = append(all, l)
		}
	}
	return all
}
