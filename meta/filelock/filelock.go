// Package filelock implements the list of locks on one inode: which locks conflict, and how one
// owner's locks split and merge. Storing the list and queueing waiters is left to its users:
// package meta for a colony, and package filesystem/vfs/locks for the programs of one machine.
package filelock

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// Kind is a family of locks. As on Linux, locks of different kinds never conflict.
type Kind uint8

// The kinds of locks.
const (
	Posix Kind = iota + 1 // fcntl(2), byte ranges
	Flock                 // flock(2), whole files
	Share                 // share modes of NFS opens, as ranges; from level 2
)

// Lock is one lock. The range is [Start, End], End inclusive, 2^63-1 for "to the end".
type Lock struct {
	Kind    Kind
	Write   bool
	Session honeyant.SessionID
	Owner   uint64 // the kernel's lock owner, unique within a session
	PID     uint32
	Start   uint64
	End     uint64
}

// Fields encodes or decodes the lock.
func (l *Lock) Fields(c *wire.Codec) {
	wire.Uint(c, &l.Kind)
	c.Bool(&l.Write)
	wire.Uint(c, &l.Session)
	wire.Uint(c, &l.Owner)
	wire.Uint(c, &l.PID)
	wire.Uint(c, &l.Start)
	wire.Uint(c, &l.End)
}

// Max bounds the locks of one inode.
const Max = 2048

// MaxEnd is the End of a lock that extends to the end of the file, however large that grows.
const MaxEnd = 1<<63 - 1

// List holds the locks of an inode, ordered by start. One owner's locks of one kind never overlap,
// and adjacent ones of the same type (read or write) are merged. Not safe for concurrent use.
type List []Lock

// normal validates a lock and returns its stored form: owned by session s, and covering the whole
// file if it is a flock.
func (l Lock) normal(op string, s honeyant.SessionID) (Lock, error) {
	l.Session = s
	switch {
	case l.Kind == Flock:
		l.Start, l.End = 0, MaxEnd
	case l.Kind != Posix && l.Kind != Share:
		return l, honeyant.E(op, honeyant.Invalid, "", fmt.Errorf("lock kind %d", l.Kind))
	case l.Start > MaxEnd:
		return l, honeyant.E(op, honeyant.Invalid, "", fmt.Errorf("lock from %d", l.Start))
	}
	l.End = min(l.End, MaxEnd)
	if l.Start > l.End {
		return l, honeyant.E(op, honeyant.Invalid, "", fmt.Errorf("lock from %d to %d", l.Start, l.End))
	}
	return l, nil
}

// Same reports whether two locks have the same kind, session and owner.
func (l *Lock) Same(o *Lock) bool {
	return l.Kind == o.Kind && l.Session == o.Session && l.Owner == o.Owner
}

// Overlaps reports whether two locks have bytes in common.
func (l *Lock) Overlaps(o *Lock) bool { return l.Start <= o.End && o.Start <= l.End }

// Lock takes a lock for a session, or changes its type. If another owner holds a conflicting lock,
// it returns that lock and grants nothing. It returns NoLocks if the list would exceed Max.
func (l *List) Lock(s honeyant.SessionID, want Lock) (conflict Lock, granted bool, err error) {
	const op = "meta.Lock"
	if want, err = want.normal(op, s); err != nil {
		return Lock{}, false, err
	}
	if c, ok := l.conflict(&want); ok {
		return c, false, nil
	}
	kept := *l
	kept.release(&want)
	kept.add(want)
	if len(kept) > Max {
		return Lock{}, false, honeyant.E(op, honeyant.NoLocks, "", fmt.Errorf("more than %d locks", Max))
	}
	*l = kept
	return Lock{}, true, nil
}

// Unlock releases a range of an owner's locks, and reports whether any lock changed. If splitting a
// lock would exceed Max, it changes nothing and returns NoLocks.
func (l *List) Unlock(s honeyant.SessionID, give Lock) (changed bool, err error) {
	const op = "meta.Unlock"
	if give, err = give.normal(op, s); err != nil {
		return false, err
	}
	kept := *l
	changed = kept.release(&give)
	if len(kept) > max(len(*l), Max) {
		return false, honeyant.E(op, honeyant.NoLocks, "", fmt.Errorf("cutting a lock in two would make more than %d", Max))
	}
	*l = kept
	return changed, nil
}

// Weaken downgrades an owner's write locks to read locks in the range of asked. It is for a read
// lock request whose outcome is unknown.
func (l *List) Weaken(s honeyant.SessionID, asked Lock) {
	asked, err := asked.normal("meta.Lock", s)
	if err != nil || asked.Write {
		return
	}
	for _, h := range slices.Clone(*l) {
		if h.Write && h.Same(&asked) && h.Overlaps(&asked) {
			h.Write, h.Start, h.End = false, max(h.Start, asked.Start), min(h.End, asked.End)
			l.release(&h)
			l.add(h)
		}
	}
}

// Conflict returns a lock that conflicts with the one that session s wants (F_GETLK).
func (l List) Conflict(s honeyant.SessionID, want Lock) (Lock, bool, error) {
	want, err := want.normal("meta.GetLock", s)
	if err != nil {
		return Lock{}, false, err
	}
	c, ok := l.conflict(&want)
	return c, ok, nil
}

// conflict returns another owner's lock that conflicts with want.
func (l List) conflict(want *Lock) (Lock, bool) {
	for n := range l {
		if h := &l[n]; h.Kind == want.Kind && !h.Same(want) && h.Overlaps(want) && (h.Write || want.Write) {
			return *h, true
		}
	}
	return Lock{}, false
}

// release removes a range from the owner's locks, splitting them as needed. It reports whether
// anything changed. It leaves the old array alone, so that a caller can go back to it.
func (l *List) release(give *Lock) bool {
	changed, split := false, false
	kept := make(List, 0, len(*l)+1)
	for _, h := range *l {
		if !h.Same(give) || !h.Overlaps(give) {
			kept = append(kept, h)
			continue
		}
		changed = true
		if h.Start < give.Start {
			left := h
			left.End = give.Start - 1
			kept = append(kept, left)
		}
		if h.End > give.End {
			right := h
			right.Start = give.End + 1
			kept, split = append(kept, right), true
		}
	}
	if *l = kept; split {
		l.sort()
	}
	return changed
}

// add inserts a lock, and merges it with the owner's adjacent locks of the same type. It must not
// overlap any of that owner's locks.
func (l *List) add(want Lock) {
	kept := (*l)[:0]
	for _, h := range *l {
		if h.Same(&want) && h.Write == want.Write && (h.End+1 == want.Start || want.End+1 == h.Start) {
			want.Start, want.End = min(h.Start, want.Start), max(h.End, want.End)
			continue
		}
		kept = append(kept, h)
	}
	at := len(kept)
	for at > 0 && compare(kept[at-1], want) > 0 {
		at--
	}
	*l = slices.Insert(kept, at, want)
}

func (l List) sort() { slices.SortStableFunc(l, compare) }

func compare(a, b Lock) int {
	return cmp.Or(cmp.Compare(a.Start, b.Start), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Session, b.Session), cmp.Compare(a.Owner, b.Owner))
}

// Holds reports whether a session has any lock in the list.
func (l List) Holds(s honeyant.SessionID) bool {
	return slices.ContainsFunc(l, func(h Lock) bool { return h.Session == s })
}
