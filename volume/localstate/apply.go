package localstate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume/session"
)

// Apply does an operation under the leases that are held, and invalidates what others cache; done
// false: they do not suffice, and nothing was done. It asks nobody, but changes wait while the
// leader is behind with what was done before.
func (st *State) Apply(ctx context.Context, s *session.Session, op meta.Op) (r meta.Reply, done bool, err error) {
	if s == nil || !s.Exclusive || !canEvaluate(op) {
		return nil, false, nil
	}
	if !meta.ReadOnly(op) {
		if err := st.waitForFlush(ctx, s); err != nil {
			return nil, true, err
		}
	}
	r, done, changed, err := st.evaluate(s, op, st.requestOf(ctx))
	if done {
		st.cache.invalidateTouched(ctx, changed)
		if removed, ok := op.(*meta.Rmdir); ok && err == nil {
			st.takeAhead(s, removed)
		}
	}
	return r, done, err
}

// maxTakes bounds the leases that are asked for to do one operation.
const maxTakes = 6

// takeAndApply asks for the leases that an operation misses, and does it then; done false: it is
// not worth them, or did not get them.
func (st *State) takeAndApply(ctx context.Context, s *session.Session, op meta.Op) (r meta.Reply, done bool, err error) {
	if !s.Exclusive || !canEvaluate(op) {
		return nil, false, nil
	}
	take := st.takeFor
	if meta.ReadOnly(op) {
		take = st.takeForLookup
	}
	for n := 0; n < maxTakes && !done && take(ctx, s, op); n++ {
		r, done, err = st.Apply(ctx, s, op)
	}
	return r, done, err
}

// endChange is called when the leader has answered what prepareChange was called for.
func (st *State) endChange(op meta.Op, inos []honeyant.Ino) {
	if len(inos) > 0 {
		st.mu.Lock()
		defer st.mu.Unlock()
		st.clearReturning(inos)
		st.turns.noteChange(op)
	}
}

// canEvaluate reports whether an operation can be evaluated here.
func canEvaluate(op meta.Op) bool {
	switch op := op.(type) {
	case *meta.Make, *meta.Link, *meta.Unlink, *meta.Rmdir, *meta.Rename, *meta.SetAttr, *meta.SetXattr, *meta.RemoveXattr,
		*meta.Lookup, *meta.GetAttr, *meta.ReadDir, *meta.ReadLink, *meta.GetXattr, *meta.ListXattr, *meta.Extents:
		return true
	case *meta.Commit:
		return !op.Append
	}
	return false
}

// evaluate evaluates an operation over what is held; done false if that does not suffice.
// changed is set only if something is cached outside of the volume.
func (st *State) evaluate(s *session.Session, op meta.Op, request uint64) (r meta.Reply, done bool, changed []meta.Touched, err error) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if !st.leasesValid(s) || !meta.ReadOnly(op) && st.inodes.left() < 2 || st.metadataFullFor(op) {
		return nil, false, nil, nil
	}
	l := meta.Local{Op: op, Now: honeyant.TimeOf(time.Now())}
	switch o := op.(type) {
	case *meta.Make:
		with := *o
		with.Open = false
		l.Op, l.Ino = &with, st.inodes.next
	case *meta.Commit:
		with := *o
		with.LowWater = 0 // the Flush says it
		l.Op = &with
	case *meta.SetXattr:
		with := *o
		with.Value = bytes.Clone(o.Value) // the caller's, and the record outlives the call
		l.Op = &with
	}
	var touched []meta.Touched
	r, touched, err = st.shadow.Do(l)
	if errors.Is(err, meta.ErrNotHeld) {
		if ino := st.deletedInode(op); ino != 0 {
			return nil, true, nil, honeyant.E("volume.Journal", honeyant.Stale, fmt.Sprintf("inode %d", ino), nil)
		}
		return nil, false, nil, nil
	}
	if err == nil && !meta.ReadOnly(op) {
		st.append(s, l, touched, request)
		st.turns.noteChange(op)
		if _, commit := op.(*meta.Commit); !commit && st.cache.watched() { // of commits the file tells
			changed = touched
		}
		if e, ok := r.(*meta.EntryReply); ok && l.Ino != 0 && e.Attr.Ino == l.Ino {
			st.inodes.take()
		}
	}
	st.stats.local.Add(1)
	return r, true, changed, err
}

// deletedInode is an inode that an operation names and that was deleted here, 0 if there is none:
// there is nothing to ask the leader for, who may not know it yet, and would lend what the flush
// deletes. st.mu is held.
func (st *State) deletedInode(op meta.Op) honeyant.Ino {
	for _, n := range namedBy(op) {
		if st.journal.pending[n.ino] > 0 && !st.shadow.Has(n.ino) {
			return n.ino
		}
	}
	return 0
}
