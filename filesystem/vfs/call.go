package vfs

import (
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// client runs metadata operations under the live session, locally or at the leader. It is safe for
// concurrent use.
type client struct {
	o        *Options
	link     *session.Link
	state    *metacache.State
	fences   *fence.Table
	removed  recentlyRemoved
	names    recentNames
	lostLogs lostLogs

	// fence cleans up after a dead session.
	fence func(*session.Session)
	// overQuota retries an operation that failed with err, of the kind Quota.
	overQuota func(ctx context.Context, s *session.Session, op meta.Op, err error) (meta.Reply, error)
}

// fault wraps err with the call's name and the kind that programs see. A canceled call becomes
// Interrupted. Timeouts and errors about the leader or the session become Unavailable.
func fault(ctx context.Context, name, object string, err error) error {
	kind := honeyant.KindOf(err)
	switch kind {
	case honeyant.Other, honeyant.Unavailable, honeyant.Interrupted:
		switch {
		case errors.Is(context.Cause(ctx), context.Canceled):
			kind = honeyant.Interrupted
		case kind == honeyant.Other && (errors.Is(err, session.ErrDeadline) || errors.Is(err, context.DeadlineExceeded)):
			kind = honeyant.Unavailable
		case kind == honeyant.Other:
			kind = honeyant.Internal
		}
	case honeyant.NotLeader, honeyant.Superseded, honeyant.Fenced:
		kind = honeyant.Unavailable
	}
	return honeyant.E(name, kind, object, err)
}

// do runs op under the live session. If the leader or the session changes, reads are retried until
// the deadline. A change is retried only if its session expired before it ran: an outcome that the
// session could not determine stays unknown.
func (cl *client) do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	for backoff := wait.Backoff(5 * time.Millisecond); ; {
		s, err := cl.link.Live(ctx)
		if err != nil {
			return nil, err
		}
		if !meta.ReadOnly(op) && metacache.InodeOf(op) != 0 {
			if err := cl.checkCaller(ctx); err != nil {
				return nil, err
			}
			if cl.fences.TakeWarning(metacache.ThreadOf(ctx)) {
				return nil, honeyant.E("volume.Fence", honeyant.Unavailable, "", errFollowsLoss)
			}
		}
		var r meta.Reply
		if err = cl.lostLogs.tell(ctx, cl.state, s); err == nil {
			r, err = cl.state.Do(ctx, s, op)
		}
		if honeyant.KindOf(err) == honeyant.Quota {
			r, err = cl.overQuota(ctx, s, op, err)
		}
		switch honeyant.KindOf(err) {
		case honeyant.Fenced:
			cl.fence(s)
			notRun := errors.Is(err, meta.ErrExpired) && metacache.InodeOf(op) != 0
			if !meta.ReadOnly(op) && !notRun {
				return nil, err
			}
			continue
		case honeyant.NotLeader, honeyant.Superseded:
			if !meta.ReadOnly(op) {
				return nil, err
			}
		default:
			return r, err
		}
		if err := backoff.Wait(ctx); err != nil {
			return nil, err
		}
	}
}

// ask runs op within the deadline. name identifies the call in errors.
func ask[R meta.Reply](ctx context.Context, cl *client, name string, op meta.Request[R]) (R, error) {
	ctx, cancel := cl.o.within(ctx)
	defer cancel()
	r, err := meta.Do(ctx, cl, op)
	if err != nil {
		var none R
		if cl.justRemoved(ctx, op, err) {
			return none, honeyant.E(name, honeyant.NotExist, "", err)
		}
		return none, fault(ctx, name, "", err)
	}
	return r, nil
}

// Do implements meta.Doer. It sends op to the linked buckets if it concerns one, else to the
// colony.
func (cl *client) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	if cl.o.Linked != nil && cl.o.Linked.Answers(op) {
		return cl.o.Linked.Do(ctx, colonyDoer{cl}, op)
	}
	return cl.do(ctx, op)
}

// colonyDoer runs the operations that the linked buckets need from the colony.
type colonyDoer struct{ cl *client }

// Do implements meta.Doer.
func (d colonyDoer) Do(ctx context.Context, op meta.Op) (meta.Reply, error) { return d.cl.do(ctx, op) }

// askFreed is ask for an operation that may have to wait until the extents of an earlier truncation
// are freed. The leader returns Conflict until then. sent is when the last attempt was sent.
func askFreed[R meta.Reply](ctx context.Context, cl *client, name string, op meta.Request[R]) (r R, sent time.Time, err error) {
	ctx, cancel := cl.o.within(ctx)
	defer cancel()
	for backoff := wait.Backoff(10 * time.Millisecond); ; {
		sent = time.Now()
		r, err = ask(ctx, cl, name, op)
		if honeyant.KindOf(err) != honeyant.Conflict {
			return r, sent, err
		}
		if backoff.Wait(ctx) != nil {
			return r, sent, honeyant.E(name, honeyant.Unavailable, "", err)
		}
	}
}

// justRemoved reports whether op failed because this volume has just removed its inode's last name.
func (cl *client) justRemoved(ctx context.Context, op meta.Op, err error) bool {
	if honeyant.KindOf(err) != honeyant.Stale {
		return false
	}
	switch op.(type) {
	case *meta.Open, *meta.GetAttr, *meta.SetAttr, *meta.ReadLink, *meta.GetXattr, *meta.ListXattr, *meta.SetXattr, *meta.RemoveXattr:
		return cl.removed.includes(ctx, metacache.InodeOf(op))
	}
	return false
}

type (
	fileKey    struct{} // fenceable
	sessionKey struct{} // honeyant.SessionID
)

var (
	errLockLost    = errors.New("the program lost a file lock, or its machine the directory; it must close its files and open them again")
	errFollowsLoss = errors.New("a file that the program or its script wrote has gone to /.conflicts; see `honeyant losses`")
	errSessionOver = errors.New("the session that held the caller's locks is over")
)

// fenceable is the File through which a program makes a call.
type fenceable interface {
	FenceState() fence.State
	Fenced() error
	checkOwner() error
}

// checkSession returns an error if the caller's locks belong to a session that is over.
func (cl *client) checkSession(ctx context.Context) error {
	if id, ok := ctx.Value(sessionKey{}).(honeyant.SessionID); ok && id != cl.session() {
		return honeyant.E("volume.Fence", honeyant.Unavailable, "", errSessionOver)
	}
	return nil
}

// session returns the live session, or 0.
func (cl *client) session() honeyant.SessionID {
	if s := cl.link.Current(); !s.Over() {
		return s.Meta.ID()
	}
	return 0
}

// checkCaller returns an error if the caller has lost a lock, a tree or a name. It may read /proc:
// hold no lock.
func (cl *client) checkCaller(ctx context.Context) error {
	if cl.fences.BarsChanges(metacache.ThreadOf(ctx)) {
		return honeyant.E("volume.Fence", honeyant.Unavailable, "", metacache.ErrNameLost)
	}
	return cl.checkReader(ctx)
}

// checkReader is checkCaller for a caller that only reads, which the loser of a name may.
func (cl *client) checkReader(ctx context.Context) error {
	f, through := ctx.Value(fileKey{}).(fenceable)
	if through {
		if err := f.checkOwner(); err != nil {
			return err
		}
	}
	if err := cl.checkSession(ctx); err != nil || !cl.fences.Any() {
		return err
	}
	if through && f.FenceState() != fence.Clear {
		return f.Fenced()
	}
	if cl.fences.Bars(metacache.ThreadOf(ctx)) {
		cl.fences.Told(metacache.ThreadOf(ctx))
		return honeyant.E("volume.Fence", honeyant.Unavailable, "", errLockLost)
	}
	return nil
}

// knownChild returns what a name refers to, or 0 if that would need a request.
func knownChild(state *metacache.State, parent honeyant.Ino, name string) honeyant.Ino {
	if ino, _ := state.Renamed(&meta.Rename{OldParent: parent, OldName: name}); ino != 0 {
		return ino
	}
	return state.CachedChild(parent, name)
}
