package locks

import (
	"context"
	"math"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/filelock"
)

// The leader may give a freed lock to another machine at once. So whatever was written under it
// goes first: the file's mapped pages, and then the buffered bytes. Under a delegation no other
// machine has a lock on the file, and nothing has to go.

// beforeRelease is due before the leader gets f.list in place of locks that may be stronger. The
// caller holds f's turn.
func (t *Table) beforeRelease(ctx context.Context, f *file) error {
	if f.written.Load() {
		if err := t.writeBack(ctx, f, sharesPages(f.list)); err != nil {
			return err
		}
	}
	if t.o.BeforeRelease != nil {
		if err := t.o.BeforeRelease(ctx, f.ino); err != nil {
			return err
		}
	}
	f.written.Store(slices.ContainsFunc(f.list, func(l filelock.Lock) bool { return l.Write }))
	return nil
}

// afterGrant is due when a lock is granted, by the leader or under a delegation.
func (t *Table) afterGrant(ctx context.Context, f *file, lock filelock.Lock) {
	if lock.Write {
		f.written.Store(true)
	}
	if compare := !f.delegated && sharesPages(f.list); compare != f.compares {
		_ = t.writeBack(ctx, f, compare) // the pages then stay, and the caller's refresh fails too
	}
}

// Written returns the files whose pages may have changed under a session's write locks, and are not
// written back. Programs may have released these locks.
func (t *Table) Written(s Session) (inos []honeyant.Ino) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for ino, f := range t.files {
		if f.owner() == s && f.written.Load() {
			inos = append(inos, ino)
		}
	}
	return inos
}

func (t *Table) writeBack(ctx context.Context, f *file, compare bool) error {
	if t.o.WriteBack == nil {
		return nil
	}
	err := t.o.WriteBack(ctx, f.ino, compare)
	if err == nil {
		f.compares, f.loosened = compare, false
	}
	return err
}

// sharesPages reports whether programs may write under these locks while others do elsewhere.
func sharesPages(list filelock.List) bool {
	return slices.ContainsFunc(list, func(l filelock.Lock) bool { return l.Write && (l.Start > 0 || l.End < math.MaxInt64) })
}

// weakens reports whether a request turns a write lock of its owner into a read lock.
func weakens(list filelock.List, want filelock.Lock) bool {
	return !want.Write && writeLocked(list, want)
}

// writeLocked reports whether the owner of want has a write lock in its range.
func writeLocked(list filelock.List, want filelock.Lock) bool {
	return slices.ContainsFunc(list, func(l filelock.Lock) bool {
		return l.Write && l.Kind == want.Kind && l.Owner == want.Owner && l.Overlaps(&want)
	})
}

// arrived is due when the leader has granted a lock or a delegation.
func (t *Table) arrived() {
	if t.o.Granted != nil {
		t.o.Granted()
	}
}

func (t *Table) forgetReleased(f *file) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f.released = nil
}
