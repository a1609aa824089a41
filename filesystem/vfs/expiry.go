package vfs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

// expiry decides which locks and changes of an ended session the next one gets.
type expiry struct {
	v *Volume
	s *session.Session

	// As they were at the end.
	locks   map[honeyant.Ino]filelock.List // of programs
	written []honeyant.Ino                 // see locks.Table.Written

	mu         sync.Mutex            // held by prepare; guards what follows, after begin
	holder     *session.Session      // of the kept locks: s, or the last one that prepare has returned
	kept, lost map[honeyant.Ino]bool // each file with a lock or a delegation is in one of them
	unclaimed  []honeyant.Ino        // lost, and no descriptor is fenced for it
	aside      map[honeyant.Ino]bool // their buffered bytes go to copies
}

var errLostInSilence = errors.New("it was written under a lock or in an owned directory, which the machine lost while it was silent; see `honeyant losses`")

func (e *expiry) cause() error {
	if e.s.Expired() {
		return honeyant.E("volume.Flush", honeyant.Unavailable, "", errLostInSilence)
	}
	return e.death()
}

func (e *expiry) death() error {
	return honeyant.E("volume.Flush", honeyant.Unavailable, fmt.Sprintf("session %d", e.s.Meta.ID()), honeyant.Fenced)
}

// loseAll is for a session of which the leader has kept nothing.
func (e *expiry) loseAll() {
	v := e.v
	v.o.Log.Error("metadata session is dead; what it had not committed is lost", "session", uint64(e.s.Meta.ID()))
	changed := v.state.LoseAll(e.s)
	for _, in := range v.inodes.all() {
		l := changed[in.ino]
		delete(changed, in.ino)
		l.Err = e.death()
		v.writer.loseSession(in, l)
	}
	for _, l := range changed {
		l.Err = e.death()
		v.writer.loseInode(l)
	}
	v.state.Reset(e.s)
}

// lose sets aside the bytes for which fenced is true, and marks such records for DropFenced.
func (e *expiry) lose(fenced func(honeyant.Ino, metacache.Origin) bool) {
	e.v.state.MarkFenced(fenced)
	for _, in := range e.v.inodes.written() {
		in.mu.Lock()
		origin := metacache.Origin{Authors: in.authors, Tree: in.attr.Tree}
		done := e.aside[in.ino] && in.allAside()
		in.mu.Unlock()
		if !done && fenced(in.ino, origin) {
			e.setAside(in)
		}
	}
}

// setAside sends a file's uncommitted bytes to its copy. That needs a journal.
func (e *expiry) setAside(in *inode) {
	e.aside[in.ino] = true
	l := Loss{Ino: in.ino, Err: e.cause()}
	if e.s.Exclusive {
		e.v.writer.setAside(l, e.v.state.CopyOf(in.ino))
	} else {
		e.v.writer.loseSession(in, l)
	}
}

// Succeed is the first part of Volume.Reset. Call it before the ledger names the next session,
// because a later daemon would flush all that is there. After an error, close that session.
func (h Handover) Succeed(ctx context.Context, next Meta) error {
	_, err := h.v.ended.Load().prepare(ctx, next)
	return err
}

// prepare drops all changes if the metadata were replaced meanwhile. Otherwise it fences those that
// relied on a tree or a lock that this machine has lost. It does so once for each next session.
func (e *expiry) prepare(ctx context.Context, m Meta) (*session.Session, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.holder != e.s && e.holder.Meta.ID() == m.ID() {
		return e.holder, nil
	}
	next := session.New(m)
	err := e.v.state.AwaitLastFlush(ctx)
	switch {
	case err != nil || !e.s.Expired():
	case m.Incarnation() != e.s.Meta.Incarnation():
		e.loseLocks(e.keptFiles())
		e.loseAll()
	default:
		err = e.loseTrees(ctx, next)
		if err == nil {
			err = e.inheritLocks(ctx, next)
		}
		e.v.writer.makeOverdue()
	}
	if err == nil {
		err = e.v.state.DropFenced(ctx, e.s, e.cause())
	}
	if err != nil {
		return nil, err
	}
	e.passLocks(next)
	return next, nil
}

// loseTrees fences the changes in the trees that were taken from this machine.
func (e *expiry) loseTrees(ctx context.Context, next *session.Session) error {
	v := e.v
	now, err := meta.Do(ctx, next.Meta, &meta.ListOwners{Volume: v.o.Volume})
	if err != nil {
		return err
	}
	lost := map[honeyant.TreeID]bool{}
	for _, tree := range v.owners.settled.Load().Owners {
		if tree.Node == now.Self && now.ByID(tree.ID).Node != now.Self {
			lost[tree.ID] = true
		}
	}
	if len(lost) == 0 {
		return nil
	}
	e.barWriters(lost, now)
	e.lose(func(_ honeyant.Ino, o metacache.Origin) bool { return lost[o.Tree] })
	var mu sync.Mutex // guards e.aside
	// A file may have entered a tree since its attributes were cached.
	return visit(ctx, v.inodes.written(), visitsAtOnce, func(ctx context.Context, in *inode) error {
		if lost[in.tree()] {
			return nil
		}
		r, err := meta.Do(ctx, next.Meta, &meta.GetAttr{Volume: v.o.Volume, Ino: in.ino})
		if gone(err) {
			return nil
		}
		if err == nil && lost[r.Attr.Tree] {
			mu.Lock()
			defer mu.Unlock()
			e.setAside(in)
		}
		return err
	})
}

// barWriters fences the descriptors in lost trees before Owners does, so that their programs keep
// no locks elsewhere.
func (e *expiry) barWriters(lost map[honeyant.TreeID]bool, now *meta.OwnersReply) {
	v, files := e.v, map[honeyant.Ino]fence.State{}
	for _, in := range v.inodes.all() {
		if id := in.tree(); lost[id] {
			tree := now.ByID(id)
			files[in.ino] = verdict(&tree, now.Self)
		}
	}
	fenced := v.fences.Shut(files)
	if len(fenced) > 0 {
		slices.Sort(fenced)
		v.bg.start(func() { v.state.Invalidate(slices.Compact(fenced), metacache.ChangedRemotely) })
	}
}

// close lets the leader forget an expired session, once its changes are stored and its calls have
// ended. If that fails, the daemon's next start does it.
func (e *expiry) close() {
	v := e.v
	ctx, cancel := session.Patient(v.bg.ctx)
	defer cancel()
	err := wait.For(ctx, v.o.Deadline)
	if err == nil {
		err = v.Drain(ctx)
	}
	if err == nil {
		_, err = v.link.Current().Meta.Do(ctx, &meta.CloseSession{Session: e.s.Meta.ID()})
	}
	if err != nil && ctx.Err() == nil {
		v.o.Log.Warn("cannot close an expired session", "session", uint64(e.s.Meta.ID()), "error", err)
	}
}
