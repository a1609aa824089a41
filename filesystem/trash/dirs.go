package trash

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
)

// target is a directory that receives restored files.
type target struct {
	ready chan struct{}
	ino   honeyant.Ino
	gate  acl.Gate  // its own
	gates acl.Gates // from the root down to it
	made  bool      // by this call
	err   error
}

// dir finds or makes a directory, once.
func (r *restoring) dir(ctx context.Context, at string) *target {
	r.mu.Lock()
	d, begun := r.dirs[at]
	if !begun {
		d = &target{ready: make(chan struct{})}
		r.dirs[at] = d
	}
	r.mu.Unlock()
	if !begun {
		r.fillTarget(ctx, d, at)
	}
	<-d.ready
	return d
}

// fillTarget fills in a new target. Others wait for it, so it gets ready after a panic too.
func (r *restoring) fillTarget(ctx context.Context, d *target, at string) {
	defer close(d.ready)
	defer worker.Catch(ctx, &d.err)
	parent := &target{ino: honeyant.RootIno}
	d.ino = parent.ino
	if at != "/" {
		parent = r.dir(ctx, path.Dir(at))
		d.ino, d.made, d.err = r.findDir(ctx, parent, at)
	}
	if d.err == nil {
		d.gate, d.err = meta.GateOf(ctx, r.Meta, r.Volume, d.ino)
	}
	d.gates = parent.gates.With(d.gate)
	if d.err == nil && r.As != nil && !d.gate.Allows(*r.As, acl.Search) {
		d.err = errDenied
	}
}

// mayWrite refuses a directory in which the caller could not create a file.
func (r *restoring) mayWrite(d *target) error {
	if d.err == nil && r.As != nil && !d.made && d.gate.UID != r.As.UID && !d.gate.Allows(*r.As, acl.Write|acl.Search) {
		return errDenied
	}
	return d.err
}

// actor returns the user who restores.
func (r *restoring) actor() uint32 {
	if r.As != nil {
		return r.As.UID
	}
	return r.daemon
}

// keeps reports whether gates guard a file of an owner as the old ones did.
func (r *restoring) keeps(gates, old acl.Gates, owner uint32) bool {
	return gates.Keep(old, owner, r.actor(), r.daemon)
}

// findDir looks a directory up. A missing one comes from the trash, or is made.
func (r *restoring) findDir(ctx context.Context, parent *target, at string) (ino honeyant.Ino, made bool, err error) {
	if parent.err != nil {
		return 0, false, parent.err
	}
	was := at
	if within(at, r.w.To) {
		was = path.Join(r.w.Path, strings.TrimPrefix(at, r.w.To))
	}
	old, known, err := r.readOldDir(ctx, was)
	if err != nil {
		return 0, false, err
	}
	e, err := meta.Do(ctx, r.Meta, &meta.Lookup{Volume: r.Volume, Parent: parent.ino, Name: path.Base(at)})
	switch {
	case errors.Is(err, honeyant.NotExist):
		if err := r.mayWrite(parent); err != nil {
			return 0, false, err
		}
	case err != nil:
		return 0, false, err
	case e.Attr.Ino.InSnapshot() || meta.ShowsBucket(e.Attr.Ino):
		return 0, false, honeyant.E("", honeyant.ReadOnly, at, errors.New("nothing can be restored there"))
	case !e.Attr.IsDir():
		return 0, false, honeyant.NotDir
	case known && within(at, r.w.To): // so new that the choice has missed it
		return 0, false, errTwin
	case known && e.Attr.UID != old.uid && old.at >= cmp.Or(r.w.Since, r.w.Run).UnixNano() && (!r.moved || e.Attr.UID != r.actor()):
		return 0, false, errOwner
	default:
		return e.Attr.Ino, false, nil
	}
	top, need := r.moved && at == r.w.To, r.above
	if known {
		ino, need, err = r.undeleteDir(ctx, old, parent, at, top)
	} else {
		ino, err = r.makeDir(ctx, parent, at, was)
	}
	if err == nil && top {
		var closed bool
		if closed, err = meta.Guard(ctx, r.Meta, r.Volume, ino, parent.gates, need, r.actor()); closed {
			r.note(noteClosed)
		}
	}
	return ino, true, err
}

// readOldDir is oldDir for concurrent use.
func (r *restoring) readOldDir(ctx context.Context, was string) (old item, known bool, err error) {
	r.reading.Lock()
	defer r.reading.Unlock()
	old, known = r.oldDir(ctx, was)
	return old, known, r.err
}

// undeleteDir takes a directory from the trash, and returns the gates that were above it.
func (r *restoring) undeleteDir(ctx context.Context, old item, parent *target, at string, top bool) (honeyant.Ino, acl.Gates, error) {
	origin, err := r.originOf(old)
	if err == nil && !top && !r.keeps(parent.gates, origin.Gates, old.uid) {
		err = errOpen
	}
	if err != nil {
		return 0, nil, err
	}
	a, err := r.undelete(ctx, old, parent.ino, at, 0)
	if err != nil || origin.Policy == "" {
		return a.Ino, origin.Gates, err
	}
	p, err := meta.Do(ctx, r.Meta, &meta.GetPolicy{Volume: r.Volume, Ino: a.Ino})
	if err == nil && p.At != a.Ino {
		r.note(fmt.Sprintf("%q has lost its policy, which named a store that was removed.", path.Base(at)))
	}
	return a.Ino, origin.Gates, err
}

// makeDir makes a directory that the trash does not have. If it stands for one that was not
// deleted, it gets that one's permissions. Otherwise it is private.
func (r *restoring) makeDir(ctx context.Context, parent *target, at, was string) (honeyant.Ino, error) {
	like, exists, err := r.walk(ctx, was)
	if err != nil {
		return 0, err
	}
	owner, group := r.actor(), uint32(0)
	if r.As != nil && len(r.As.Groups) > 0 {
		group = r.As.Groups[len(r.As.Groups)-1]
	} else if r.As == nil {
		owner = r.owner
	}
	e, err := meta.Do(ctx, r.Meta, &meta.Make{Volume: r.Volume, Parent: parent.ino, Name: path.Base(at), Mode: honeyant.ModeDir | 0o700, UID: owner, GID: group, Exclusive: true})
	if err != nil {
		return 0, err
	}
	if !exists || !like.IsDir() || r.As != nil && like.UID != r.As.UID {
		return e.Attr.Ino, nil
	}
	for _, name := range []string{record.XattrAccess, record.XattrDefault} {
		set := &meta.SetXattr{Volume: r.Volume, Ino: e.Attr.Ino, Name: name} // an empty ACL removes an inherited one
		if x, err := meta.Do(ctx, r.Meta, &meta.GetXattr{Volume: r.Volume, Ino: like.Ino, Name: name}); err == nil {
			set.Value = x.Value
		} else if !errors.Is(err, honeyant.NoAttr) {
			return 0, err
		}
		if _, err := r.Meta.Do(ctx, set); err != nil {
			return 0, err
		}
	}
	_, err = r.Meta.Do(ctx, &meta.SetAttr{Volume: r.Volume, Ino: e.Attr.Ino, Valid: meta.SetMode | meta.SetUID | meta.SetGID, Mode: like.Mode, UID: like.UID, GID: like.GID})
	return e.Attr.Ino, err
}

// gatesAbove returns the gates of the directories above a path, live or deleted.
func (r *restoring) gatesAbove(ctx context.Context, at string) (gates acl.Gates, err error) {
	for at != "/" {
		at = path.Dir(at)
		a, exists, err := r.walk(ctx, at)
		if old, deleted := r.oldDir(ctx, at); !exists && deleted {
			a.Ino, exists = old.ino.ForSnapshot(), true
		}
		if exists && err == nil {
			var g acl.Gate
			g, err = meta.GateOf(ctx, r.Meta, r.Volume, a.Ino)
			gates = gates.With(g)
		}
		if err != nil {
			return nil, err
		}
	}
	return gates, r.err
}
