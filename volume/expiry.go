package volume

import (
	"context"
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume/localstate"
	"github.com/honeyant/honeyant/volume/session"
)

// expiry decides which changes of an ended session the next one may store.
type expiry struct {
	v *Volume
	s *session.Session
}

var errLostInSilence = errors.New("it was written under a lock or in an owned directory, which the machine lost while it was silent; see `honeyant losses`")

func (e expiry) cause() error {
	if e.s.Expired() {
		return honeyant.E("volume.Flush", honeyant.Unavailable, "", errLostInSilence)
	}
	return e.death()
}

func (e expiry) death() error {
	return honeyant.E("volume.Flush", honeyant.Unavailable, fmt.Sprintf("session %d", e.s.Meta.ID()), honeyant.Fenced)
}

// loseAll is for a session of which the leader has kept nothing.
func (e expiry) loseAll() {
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

// loseLocked fences the changes of the files that had locks, and those made under these locks.
func (e expiry) loseLocked(files map[honeyant.Ino]bool) {
	relied := e.v.fences.Relied(files)
	e.lose(func(ino honeyant.Ino, o localstate.Origin) bool {
		_, fencedWriter := e.v.fences.OnFile(ino)
		return files[ino] || fencedWriter || relied(o.Authors)
	})
	e.v.writer.logs.endAll()
	e.v.writer.makeOverdue()
}

// lose sets aside the bytes for which fenced is true, and marks such records for DropFenced.
func (e expiry) lose(fenced func(honeyant.Ino, localstate.Origin) bool) {
	e.v.state.MarkFenced(fenced)
	for _, in := range e.v.inodes.written() {
		in.mu.Lock()
		origin := localstate.Origin{Authors: in.authors, Tree: in.attr.Tree}
		in.mu.Unlock()
		if fenced(in.ino, origin) {
			e.setAside(in)
		}
	}
}

// setAside sends a file's uncommitted bytes to its copy. That needs a journal.
func (e expiry) setAside(in *inode) {
	l := Loss{Ino: in.ino, Err: e.cause()}
	if e.s.Exclusive {
		e.v.writer.setAside(l, e.v.state.CopyOf(in.ino))
	} else {
		e.v.writer.loseSession(in, l)
	}
}

// prepare drops all changes if the metadata were replaced meanwhile. Otherwise it fences those in
// trees that this machine has lost.
func (e expiry) prepare(ctx context.Context, next *session.Session) error {
	switch {
	case !e.s.Expired():
	case next.Meta.Incarnation() != e.s.Meta.Incarnation():
		e.loseAll()
	default:
		if err := e.loseTrees(ctx, next); err != nil {
			return err
		}
	}
	return e.v.state.DropFenced(ctx, e.s, e.cause())
}

// loseTrees fences the changes in the trees that were taken from this machine.
func (e expiry) loseTrees(ctx context.Context, next *session.Session) error {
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
	e.lose(func(_ honeyant.Ino, o localstate.Origin) bool { return lost[o.Tree] })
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
			e.setAside(in)
		}
		return err
	})
}

// close lets the leader forget an expired session, once its changes are stored and its calls have
// ended. If that fails, the daemon's next start does it.
func (e expiry) close() {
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
