package metacache

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/posix"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	keys "github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/meta/shadow"
)

// Under exclusive leases an operation needs no request: it runs on the shadow, with the leader's
// own code. The change and its journal record are made under one hold of the lock, so the shadow
// never has a change that neither the journal nor the leader has. A change that may act as a lock
// can also have to wait until the leader has confirmed it (see waiting).

// applier runs operations on the held state, and records the changes in the journal.
type applier struct {
	o        *Options
	mu       *syncx.SpinMutex // the State's lock
	journal  *journal
	requests *requests
	held     *heldInodes
	watchers *watchers
	usage    *usage
	taker    *taker
	flusher  *flusher

	local atomic.Uint64 // operations run without the leader
}

// Apply runs an operation locally under exclusive leases, and invalidates the front ends' caches.
// If the leases do not cover the operation, it does nothing and done is false. It requests no
// leases, but a change waits if the journal has a backlog.
func (ap *applier) Apply(ctx context.Context, s *session.Session, op meta.Op) (r meta.Reply, done bool, err error) {
	return ap.apply(ctx, s, op, ifShared)
}

// apply implements Apply.
func (ap *applier) apply(ctx context.Context, s *session.Session, op meta.Op, w waiting) (r meta.Reply, done bool, err error) {
	if s == nil || !s.Exclusive || !canEvaluate(op) {
		return nil, false, nil
	}
	var by fence.Authors
	if !meta.ReadOnly(op) {
		by = ap.authorsOf(ctx, op)
		if err := ap.held.waitForFlush(ctx, s, op); err != nil {
			return nil, true, err
		}
	}
	lost := ap.flusher.Lost()
	request := ap.requests.requestOf(ctx)
	e := ap.evaluate(ctx, s, op, request, w, by)
	for ; e.early; e = ap.evaluate(ctx, s, op, request, w, by) {
		if err := ap.journal.Flush(ctx); err != nil {
			return nil, true, err
		}
	}
	if !e.done {
		return nil, false, nil
	}
	ap.watchers.invalidateTouched(ctx, e.changed)
	if removed, ok := op.(*meta.Rmdir); ok && e.err == nil {
		ap.taker.takeAhead(s, removed)
	}
	if e.awaited != nil {
		if done, err := ap.confirm(ctx, e.awaited, lost); !done || err != nil {
			return nil, done, err
		}
	}
	return e.reply, true, e.err
}

// finishPut runs the rename that ends a put (see put.go) in the journal, so that the leader refuses
// it if it refuses the file's bytes. If a lease is missing, it flushes those bytes and done is
// false. It does nothing for other calls.
func (ap *applier) finishPut(ctx context.Context, s *session.Session, op meta.Op) (r meta.Reply, done bool, err error) {
	if ctx.Value(putKey{}) == nil {
		return nil, false, nil
	}
	r, done, err = ap.apply(ctx, s, op, hidden)
	if done {
		return r, true, err
	}
	if err = ap.journal.Flush(ctx); err == nil {
		err = putLost(ctx)
	}
	return nil, err != nil, err
}

// takeAndApply requests the leases that an operation lacks, and then applies it. done is false if
// the leases are not worth requesting or were not granted.
func (ap *applier) takeAndApply(ctx context.Context, s *session.Session, op meta.Op) (r meta.Reply, done bool, err error) {
	if !s.Exclusive || !canEvaluate(op) {
		return nil, false, nil
	}
	take := ap.taker.takeForLookup
	if !meta.ReadOnly(op) {
		hurried := ap.taker.hurried(ctx, op)
		take = func(ctx context.Context, s *session.Session, op meta.Op) bool {
			return ap.taker.takeFor(ctx, s, op, hurried)
		}
	}
	for n := 0; n < maxTakes && !done && take(ctx, s, op); n++ {
		r, done, err = ap.Apply(ctx, s, op)
	}
	return r, done, err
}

// canEvaluate reports whether an operation can be evaluated here.
func canEvaluate(op meta.Op) bool {
	switch op := op.(type) {
	case *meta.Make, *meta.Link, *meta.Unlink, *meta.Rmdir, *meta.Rename, *meta.SetAttr, *meta.SetXattr, *meta.RemoveXattr,
		*meta.Allocate, *meta.Lookup, *meta.GetAttr, *meta.ReadDir, *meta.ReadLink, *meta.GetXattr, *meta.ListXattr, *meta.Extents:
		return true
	case *meta.Commit:
		return !op.Append
	}
	return false
}

// evaluation is the outcome of running an operation locally.
type evaluation struct {
	done    bool // false if the leases do not cover the operation
	early   bool // not done: another change must be confirmed first
	reply   meta.Reply
	err     error
	changed []keys.Touched // set only if a front end watches the cache
	awaited *record        // the record that the leader must confirm, or nil
}

func (ap *applier) evaluate(ctx context.Context, s *session.Session, op meta.Op, request uint64, w waiting, by fence.Authors) evaluation {
	ap.mu.Lock()
	defer ap.mu.Unlock()
	if ap.journal.seesUnconfirmed(op) {
		return evaluation{early: true}
	}
	if !ap.held.mayEvaluate(s, op, ap.o.late) || !meta.ReadOnly(op) && ap.held.inodes.left() < 2 || ap.flusher.metadataFullFor(op) {
		return evaluation{}
	}
	if err := ap.o.refuseLoser(op, by); err != nil {
		return evaluation{done: true, err: err}
	}
	if w == hidden {
		if err := putLost(ctx); err != nil {
			return evaluation{done: true, err: err}
		}
	}
	l := meta.Local{Op: op, Now: honeyant.TimeOf(time.Now())}
	switch o := op.(type) {
	case *meta.Make:
		with := *o
		with.Open = false
		l.Op = &with
		l.Ino = ap.held.inodes.next
	case *meta.Commit:
		if ap.held.diverged[o.Ino] {
			return evaluation{}
		}
		with := *o.AsOf(time.Now()) // it may have waited for its lease
		with.LowWater = 0           // the Flush carries the mark
		l.Op = &with
	case *meta.SetXattr:
		with := *o
		with.Value = bytes.Clone(o.Value) // the record outlives the caller's buffer
		l.Op = &with
	case *meta.Allocate:
		l.Op = ap.asSetAttr(o)
		if l.Op == nil {
			return evaluation{}
		}
	}
	premise, tree := ap.basisOf(l.Op)
	r, touched, err := ap.held.shadow.Do(l)
	if errors.Is(err, shadow.ErrNotHeld) {
		if ino := ap.held.deletedInode(op); ino != 0 {
			// The volume learns of a removal only when that call returns, and the leader may still
			// refuse it. A commit that failed before then would count as a lost write.
			if op.Code() == meta.CodeCommit && len(ap.journal.awaited) > 0 {
				return evaluation{early: true}
			}
			return evaluation{done: true, err: honeyant.E("volume.Journal", honeyant.Stale, fmt.Sprintf("inode %d", ino), nil)}
		}
		return evaluation{}
	}
	if op.Code() == meta.CodeCommit && errors.Is(err, honeyant.Exist) {
		return evaluation{} // only the leader knows whether this machine's sync log has changed it
	}
	result := evaluation{done: true, reply: r, err: err}
	if err == nil && !meta.ReadOnly(op) {
		rec := ap.append(s, l, touched, request)
		if rec != nil {
			rec.premise = premise
			rec.origin = Origin{by, tree}
			rec.bulk = w == ifShared
			renamed, ok := r.(*meta.RenameReply)
			rec.linked = ok && renamed.Moved.Nlink > 1
		}
		switch {
		case rec == nil:
		case w == hidden:
			ap.journal.awaited = append(ap.journal.awaited, rec)
		case (w == always || w == ifShared && mayLock(op) && ap.usage.shared(op)) && !ap.lazyNames(op):
			ap.journal.await(rec, request)
			result.awaited = rec
		}
		ap.usage.noteChange(op)
		// For commits, learnCommit in package vfs decides.
		if _, commit := op.(*meta.Commit); !commit && ap.watchers.watched() {
			result.changed = touched
		}
		if e, ok := r.(*meta.EntryReply); ok && l.Ino != 0 && e.Attr.Ino == l.Ino {
			ap.held.inodes.take()
			if result.awaited != nil {
				ap.held.keep(ctx, s, l.Ino)
			}
		}
	}
	ap.local.Add(1)
	return result
}

// lazyNames reports whether all directories of a change have the policy names=lazy. Only the answer
// for held directories is exact. A name that ends in ".lock" asks for more. mu is held.
func (ap *applier) lazyNames(op meta.Op) bool {
	if ap.o.LazyNames == nil || namesLock(op) {
		return false
	}
	for _, n := range namedBy(op) {
		at, held := ap.held.shadow.PolicyAt(n.ino)
		if !held {
			at = n.ino
		}
		if n.name != "" && !ap.o.LazyNames(at) {
			return false
		}
	}
	return true
}

// asSetAttr returns a change with the effect of op that a journal may have. It is right only while
// the file is held. It returns nil if the file is not, or has privileges to lose. mu is held.
func (ap *applier) asSetAttr(op *meta.Allocate) meta.Op {
	i, held := ap.held.shadow.Inode(op.Volume, op.Ino)
	if !held || i.Attr.Mode&posix.Bits != 0 || i.Marks&keys.MarkCaps != 0 {
		return nil
	}
	size := i.Attr.Size
	if !op.KeepSize {
		size = max(size, op.Offset+op.Length)
	}
	return &meta.SetAttr{Volume: op.Volume, Ino: op.Ino, Valid: meta.SetSize, Size: size}
}

// authorsOf returns who makes a change. It may read /proc.
func (ap *applier) authorsOf(ctx context.Context, op meta.Op) fence.Authors {
	if commit, ok := op.(*meta.Commit); ok && !commit.Append || ap.o.AuthorOf == nil {
		by, _ := ctx.Value(AuthorsKey{}).(fence.Authors)
		return by
	}
	if ap.o.AuthorAmidNames != nil && (op.Code() != meta.CodeCommit || ap.journal.naming.Load()) {
		return ap.o.AuthorAmidNames(ThreadOf(ctx))
	}
	return ap.o.AuthorOf(ThreadOf(ctx))
}

// Naming reports whether the journal may have a change of a name. It takes no lock.
func (ap *applier) Naming() bool { return ap.journal.naming.Load() }

// basisOf returns the premise and the tree of a change that is about to be made. mu is held.
func (ap *applier) basisOf(op meta.Op) (*meta.Premise, honeyant.TreeID) {
	if meta.ReadOnly(op) {
		return nil, 0
	}
	premise := ap.held.shadow.PremiseOf(ap.o.Volume, op)
	i, _ := ap.held.shadow.Inode(ap.o.Volume, InodeOf(op))
	return &premise, i.Attr.Tree
}

// append records a change, and returns nil if it changed nothing. mu is held.
func (ap *applier) append(s *session.Session, l meta.Local, touched []keys.Touched, request uint64) *record {
	r := ap.journal.begin(s, l, touched)
	if r == nil {
		return nil
	}
	r.rec.Closed = ap.held.allClosed(touched)
	if r.rec.Closed && l.Op.Code() == meta.CodeUnlink {
		ap.held.dropUnlinked(touched)
	}
	ap.journal.notes.record(r, ap.held.base, request)
	ap.requests.ring.Add(handover.Request{Number: request, Value: uint64(r.rec.Ino)})
	ap.journal.push(r)
	ap.journal.keepOrder(r, ap.held.nameless)
	return r
}

var errUnconfirmed = errors.New("the leader has not confirmed the change")

// confirm waits until the leader has decided an awaited record. done is false if it was refused and
// the operation can be sent to the leader instead. lost is the value of State.Lost before the
// record was made.
func (ap *applier) confirm(ctx context.Context, r *record, lost uint64) (done bool, err error) {
	if err := ap.journal.flushUpTo(ctx, r.seq); err != nil {
		return true, err
	}
	ap.mu.Lock()
	defer ap.mu.Unlock()
	switch {
	case !r.lost && !r.skipped:
		return true, nil
	case (r.refused || r.skipped) && (!namesFile(r.rec.Op) || ap.flusher.Lost() == lost):
		// A link or rename is retried only if nothing was lost: the file might lack its bytes.
		return false, nil
	}
	return true, honeyant.E("volume.Flush", honeyant.Unavailable, "", errUnconfirmed)
}
