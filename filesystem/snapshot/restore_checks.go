package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/history"
	"github.com/honeyant/honeyant/meta/record"
)

// What a restore checks so that it harms nothing beside the files that it brings.

// gatesAbove returns the gates of the directories above a path, in the tree that begins at top.
func (k *Manager) gatesAbove(ctx context.Context, at string, top honeyant.Ino) (gates acl.Gates, err error) {
	for _, name := range split(at) {
		g, err := gateOf(ctx, &k.o, top)
		if err != nil {
			return nil, err
		}
		a, err := k.lookup(ctx, top, name)
		if gates, top = gates.With(g), a.Ino; err != nil {
			return gates, ignoreGone(err)
		}
	}
	return gates, nil
}

// gateOf returns the gate of a directory. The top of a closed snapshot has that of the root of its
// time, or every restore from it would seem to widen access.
func gateOf(ctx context.Context, o *Options, dir honeyant.Ino) (acl.Gate, error) {
	if o.State != nil && record.InView(dir) {
		w, err := history.Find(o.State, o.Volume, uint64(dir))
		if err != nil {
			return acl.Gate{}, err
		}
		if w.Closed && dir == w.Root() {
			return w.RootGate()
		}
	}
	return meta.GateOf(ctx, o.Meta, o.Volume, dir)
}

// exposure is the gates that a restored file had, and those that it gets.
type exposure struct {
	old, now acl.Gates
	actor    uint32 // may own it
}

// exposes returns nil unless users who could not reach the files could reach them at the new place.
// That is refused if the caller has not chosen the place.
func (k *Manager) exposes(ctx context.Context, b *bringing) (*exposure, error) {
	old, err1 := k.gatesAbove(ctx, b.from, b.found.ino)
	now, err2 := k.gatesAbove(ctx, b.to, honeyant.RootIno)
	own, err3 := meta.GateOf(ctx, k.o.Meta, k.o.Volume, b.what.Ino)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, err
	}
	e, behind := &exposure{old, now, b.what.UID}, now
	if b.what.IsDir() {
		e.actor, behind = uint32(os.Geteuid()), now.With(own)
	}
	switch {
	case behind.Keep(old, e.actor):
		return nil, nil
	case !b.moved:
		return nil, honeyant.E("", honeyant.Conflict, b.from, errors.New("users who could not reach it before could reach it there; choose a new name with --to"))
	}
	return e, nil
}

// cloneClosed is cloneTop for a place that is too open. It works in a private directory.
func (k *Manager) cloneClosed(ctx context.Context, b *bringing, e *exposure, dir honeyant.Ino, part string) (mixed []string, err error) {
	box := part + "~"
	if err := k.purge(ctx, dir, box); err != nil {
		return nil, err
	}
	made, err := meta.Do(ctx, k.o.Meta, &meta.Make{Volume: k.o.Volume, Parent: dir, Name: box, Mode: honeyant.ModeDir | 0o700, Exclusive: true})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, k.purge(ctx, dir, box)) }()
	if mixed, err = k.cloneTop(ctx, b, made.Attr.Ino, part); err != nil {
		return nil, err
	}
	a, err := k.lookup(ctx, made.Attr.Ino, part)
	closed := false
	if err == nil && !a.IsSymlink() {
		closed, err = meta.Guard(ctx, k.o.Meta, k.o.Volume, a.Ino, e.now, e.old, e.actor)
	}
	if closed {
		k.remark("It is closed to other users, because its old place was. Open it with chmod or chown.")
	}
	if err == nil {
		_, err = k.o.Meta.Do(ctx, &meta.Rename{Volume: k.o.Volume, OldParent: made.Attr.Ino, OldName: part, NewParent: dir, NewName: part, NoReplace: true})
	}
	return mixed, err
}

// checkJournals keeps a database apart from the journal of another version of it.
func (k *Manager) checkJournals(ctx context.Context, b *bringing) error {
	used := func(at string, top honeyant.Ino) bool {
		a, err := k.walk(ctx, at, top)
		return err == nil && a.IsFile() && a.Size > 0
	}
	for _, suffix := range fsutil.CompanionSuffixes {
		db, isJournal := strings.CutSuffix(b.to, suffix)
		switch {
		case !b.what.IsFile(), suffix == fsutil.IndexSuffix:
		case isJournal && used(db, honeyant.RootIno), used(b.to+suffix, honeyant.RootIno):
			return honeyant.E("", honeyant.Conflict, db, fmt.Errorf("a database and its %s file belong together; restore their directory, or choose a new name with --to", suffix))
		case used(b.from+suffix, b.found.ino):
			k.remark(fmt.Sprintf("The snapshot also has %q, which was left out. A database needs it: restore the whole directory.", path.Base(b.from)+suffix))
		}
	}
	return nil
}

// checkQuotas refuses a replacement that leaves a quota exceeded once the old version is gone.
func (k *Manager) checkQuotas(ctx context.Context, dir honeyant.Ino, old honeyant.Attr) error {
	a, err := meta.Do(ctx, k.o.Meta, &meta.GetAttr{Volume: k.o.Volume, Ino: dir})
	if err != nil || a.Attr.Quota == 0 {
		return err
	}
	r, err := meta.Do(ctx, k.o.Meta, &meta.GetQuotas{Volume: k.o.Volume, Quota: a.Attr.Quota})
	if err != nil {
		return err
	}
	var freed record.Amount
	for _, q := range r.Quotas {
		exceeded := func() bool {
			left := q.Used.Minus(freed)
			return q.Limit.Bytes > 0 && left.Bytes > q.Limit.Bytes || q.Limit.Files > 0 && left.Files > q.Limit.Files
		}
		if exceeded() && freed.Files == 0 && old.Ino != 0 {
			if err := k.addUsage(ctx, old, &freed, map[honeyant.Ino]bool{}); err != nil {
				return err
			}
		}
		if exceeded() {
			at, err := k.pathOf(ctx, q.Dir)
			return cmp.Or[error](err, honeyant.E("", honeyant.Quota, at, errors.New("the restored version does not fit; see `honeyant quota ls`")))
		}
	}
	return nil
}

// addUsage adds up what a tree takes of a quota. linked has the files with several names.
func (k *Manager) addUsage(ctx context.Context, a honeyant.Attr, sum *record.Amount, linked map[honeyant.Ino]bool) error {
	if !linked[a.Ino] {
		*sum = sum.Plus(record.ChargeOf(&a).Amount)
	}
	if !a.IsDir() {
		if a.Nlink > 1 {
			linked[a.Ino] = true
		}
		return nil
	}
	return ignoreGone(k.entries(ctx, a.Ino, func(e meta.DirEntry) error {
		below, err := k.lookup(ctx, a.Ino, e.Name)
		if err != nil {
			return ignoreGone(err)
		}
		return k.addUsage(ctx, below, sum, linked)
	}))
}
