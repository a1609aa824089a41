package vfs

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// Owners takes and releases directory trees for this machine. The leader refuses changes from
// machines that a tree does not admit, but it cannot tell one descriptor from another. So the
// machine fences its old descriptors and empties their buffers before it takes a tree again, and
// the leader checks that it did so in the present epoch. It is safe for concurrent use.
type Owners struct {
	v *Volume

	fetching syncx.Turn // held while known is replaced, so that it never goes back
	known    atomic.Pointer[meta.OwnersReply]

	busy     syncx.Turn                       // held from a look at a tree until what follows from it is done
	settled  atomic.Pointer[meta.OwnersReply] // the state for which all descriptors are fenced
	followed atomic.Uint64                    // the last stamp that heard has caught up with
	catching atomic.Bool                      // a goroutine of heard is running
}

func newOwners(v *Volume) *Owners {
	ow := &Owners{v: v, fetching: syncx.New(1), busy: syncx.New(1)}
	ow.known.Store(&meta.OwnersReply{})
	ow.settled.Store(&meta.OwnersReply{})
	return ow
}

// OwnersOf returns the Owners of a volume.
func OwnersOf(v *Volume) *Owners { return v.owners }

const (
	// surrenderWait is how long a forced Take lets the owner flush and release the tree by itself.
	// After that, the owner's session ends, which costs it more than this tree.
	surrenderWait = 3 * time.Second
	surrenderPoll = 50 * time.Millisecond
)

// isService reports whether a service's runner owns a tree.
func (ow *Owners) isService(id honeyant.TreeID) bool { return ow.known.Load().ByID(id).Holder == "run" }

// Find asks the leader for the inode at a path, and for its tree. It recalls no lease, so it misses
// the names that other machines have not flushed.
func (ow *Owners) Find(ctx context.Context, path string) (*meta.OwnerReply, error) {
	return ask(ctx, ow.v.client, "volume.Owner", &meta.GetOwner{Volume: ow.v.o.Volume, Path: path})
}

// Take makes this machine the owner of the tree at dir. Without force, it returns Conflict while
// another machine owns the tree and is not silent. The first Take of a tree marks all its inodes.
// If ctx ends meanwhile, the next one continues.
func (ow *Owners) Take(ctx context.Context, dir honeyant.Ino, holder string, force bool) (meta.Owner, error) {
	t := &taking{op: meta.TakeOwner{Volume: ow.v.o.Volume, Ino: dir, Holder: holder}, force: force}
	for t.got == nil {
		if err := ow.alone(ctx, func() error { return ow.tryTake(ctx, t) }); err != nil {
			return meta.Owner{}, err
		}
		if t.got == nil && wait.For(ctx, surrenderPoll) != nil {
			return meta.Owner{}, fault(ctx, "volume.Owner", "", context.Cause(ctx))
		}
	}
	err := ow.mark(ctx, t.got)
	if err == nil {
		err = ow.alone(ctx, func() error { return ow.settle(ctx) })
	}
	if err != nil {
		return meta.Owner{}, err
	}
	now := ow.settled.Load().ByID(t.got.Tree)
	if now.Node == 0 || now.Epoch != t.got.Epoch {
		return meta.Owner{}, honeyant.E("volume.Owner", honeyant.Conflict, "", errors.New("another machine has taken the directory meanwhile"))
	}
	return now, nil
}

// taking is the progress of a Take.
type taking struct {
	op      meta.TakeOwner
	force   bool
	asked   uint64 // the epoch whose owner was asked to give up
	askedAt time.Time
	got     *meta.TakeOwnerReply
}

// tryTake makes one attempt. If it neither fails nor sets t.got, another must follow.
func (ow *Owners) tryTake(ctx context.Context, t *taking) error {
	all, err := ow.fetch(ctx)
	if err != nil {
		return err
	}
	tree, op := all.ByDir(t.op.Ino), t.op
	op.Known = tree.Epoch
	if tree.Node != 0 && tree.Node != all.Self && !tree.Silent {
		switch {
		case !t.force:
			return tree.Busy()
		case t.asked != tree.Epoch:
			op.Ask, t.asked, t.askedAt = true, tree.Epoch, time.Now()
		case time.Since(t.askedAt) < surrenderWait:
			return nil
		default:
			op.Force = true
		}
	}
	if !op.Ask && !tree.Admits(all.Self) {
		if err := ow.vacate(ctx, tree.ID, verdict(&tree, all.Self)); err != nil {
			return err
		}
		if tree.KeepsOut(all.Self) {
			ow.dismissLosses(ctx, tree.ID)
		}
	}
	r, err := change(ctx, ow.v, &op)
	switch {
	case errors.Is(err, honeyant.Stale), errors.Is(err, honeyant.Conflict) && t.force:
		return nil
	case err == nil && r.Tree != 0:
		t.got = r
	}
	return err
}

// mark marks the inodes of a new tree. If that is impossible, the tree is dropped.
func (ow *Owners) mark(ctx context.Context, got *meta.TakeOwnerReply) error {
	for {
		r, err := change(ctx, ow.v, &meta.MarkTree{Volume: ow.v.o.Volume, Tree: got.Tree})
		if errors.Is(err, honeyant.Invalid) {
			_, undone := change(ctx, ow.v, &meta.ReleaseOwner{Volume: ow.v.o.Volume, Tree: got.Tree, Epoch: got.Epoch, Forget: true})
			return errors.Join(err, undone)
		}
		if err != nil || !r.More {
			return err
		}
	}
}

// Release fences the descriptors that write in the tree at dir, stores what they wrote, and gives
// the tree up. epoch may be 0 for the present one. It returns Stale if the tree was taken away, and
// nothing if it was released before.
func (ow *Owners) Release(ctx context.Context, dir honeyant.Ino, epoch uint64) error {
	return ow.alone(ctx, func() error {
		all, err := ow.fetch(ctx)
		if err != nil {
			return err
		}
		why := ""
		switch tree := all.ByDir(dir); {
		case tree.Node == 0 && tree.KeepsOut(all.Self):
			why = "the directory was taken from this machine, and has no owner now"
		case tree.Node == 0:
			return nil
		case tree.Node != all.Self:
			why = tree.Who() + " owns the directory; release it there, or run `honeyant owner take` here first if that machine is gone"
		case epoch != 0 && epoch != tree.Epoch:
			why = fmt.Sprintf("this machine owns the directory in epoch %d, not %d", tree.Epoch, epoch)
		default:
			return ow.release(ctx, &tree, fence.Fenced)
		}
		return honeyant.E("volume.Owner", honeyant.Stale, "", errors.New(why))
	})
}

// release gives up a tree that this machine owns. busy is held.
func (ow *Owners) release(ctx context.Context, tree *meta.Owner, to fence.State) error {
	if err := ow.vacate(ctx, tree.ID, to); err != nil {
		return err
	}
	if _, err := change(ctx, ow.v, &meta.ReleaseOwner{Volume: ow.v.o.Volume, Tree: tree.ID, Epoch: tree.Epoch}); err != nil {
		return err
	}
	return ow.settle(ctx)
}

// Forget makes the tree at dir an ordinary directory. It returns Conflict if the tree has an owner.
func (ow *Owners) Forget(ctx context.Context, dir honeyant.Ino) error {
	all, err := ow.fetch(ctx)
	if err != nil {
		return err
	}
	tree := all.ByDir(dir)
	if tree.Node != 0 {
		return honeyant.E("volume.Owner", honeyant.Conflict, "", fmt.Errorf("%s owns the directory; run `honeyant owner release` there first", tree.Who()))
	}
	_, err = change(ctx, ow.v, &meta.ReleaseOwner{Volume: ow.v.o.Volume, Tree: tree.ID, Epoch: tree.Epoch, Forget: true})
	return err
}

// alone runs do while it holds busy.
func (ow *Owners) alone(ctx context.Context, do func() error) error {
	limited, cancel := ow.v.o.within(ctx)
	defer cancel()
	if err := ow.busy.Take(limited); err != nil {
		return fault(limited, "volume.Owner", "", err)
	}
	defer ow.busy.Give()
	return do()
}

// fetch asks the leader for all trees.
func (ow *Owners) fetch(ctx context.Context) (*meta.OwnersReply, error) {
	ctx, cancel := ow.v.o.within(ctx)
	defer cancel()
	if err := ow.fetching.Take(ctx); err != nil {
		return nil, fault(ctx, "volume.Owner", "", err)
	}
	defer ow.fetching.Give()
	all, err := ask(ctx, ow.v.client, "volume.Owner", &meta.ListOwners{Volume: ow.v.o.Volume})
	if err == nil {
		ow.known.Store(all)
	}
	return all, err
}

// change sends an operation on a tree past the local state, which does not know what it changes.
// The leader recalls this machine's leases as it does those of others.
func change[R meta.Reply](ctx context.Context, v *Volume, op meta.Request[R]) (r R, err error) {
	ctx, cancel := v.o.within(ctx)
	defer cancel()
	for {
		s, err := v.link.Live(ctx)
		if err == nil {
			r, err = meta.Do(ctx, s.Meta, op)
		}
		if err == nil {
			return r, nil
		}
		if honeyant.KindOf(err) != honeyant.Fenced {
			return r, fault(ctx, "volume.Owner", "", err)
		}
		v.fence(s) // op names its epoch, so it is safe under the next session too
	}
}
