package vfs

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

var errTreeLost = errors.New("the directory has changed its owner since the file was opened; open it again")

// admit refuses an open for writing in a tree that does not admit this machine.
func (f *File) admit(ctx context.Context) error {
	if !f.f.Write {
		return nil
	}
	id := f.in.tree()
	if id == 0 {
		return nil
	}
	all := f.v.owners.known.Load()
	if tree := all.ByID(id); uint64(id) <= all.Epoch && tree.Admits(all.Self) {
		return nil // if that is out of date, the leader refuses the bytes and settle fences the File
	}
	all, err := f.v.owners.fetch(ctx)
	if err != nil {
		return err
	}
	switch tree := all.ByID(id); {
	case tree.Admits(all.Self):
	case f.f.OrFenced:
		f.refused = verdict(&tree, all.Self)
	default:
		return tree.Refusal()
	}
	return nil
}

// verdict returns the state for a machine's descriptors in a tree that does not admit it. If the
// tree was taken from it, their programs may still take themselves for the owner, and are barred.
func verdict(tree *meta.Owner, self honeyant.NodeID) fence.State {
	if tree.KeepsOut(self) {
		return fence.LostLock
	}
	return fence.Fenced
}

// foreign asks for the trees that do not admit this machine, and returns the verdict on each.
func (ow *Owners) foreign(ctx context.Context) (map[honeyant.TreeID]fence.State, error) {
	all, err := ow.fetch(ctx)
	if err != nil {
		return nil, err
	}
	trees := map[honeyant.TreeID]fence.State{}
	for _, tree := range all.Owners {
		if !tree.Admits(all.Self) {
			trees[tree.ID] = verdict(&tree, all.Self)
		}
	}
	return trees, nil
}

func (in *inode) tree() honeyant.TreeID {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.attr.Tree
}

// shut reports whether the File was opened for writing, and may never write again.
func (f *File) shut() bool {
	return f.f.Write && (f.refused != fence.Clear || f.shuts != f.in.shuts.Load())
}

// checkOwner returns the error of a File that is shut. Outside a mount that is ReadOnly, because
// NFS clients would retry anything like EIO for ever.
func (f *File) checkOwner() error {
	if !f.shut() {
		return nil
	}
	if err := f.Fenced(); err != nil {
		return err
	}
	_ = f.report() // the error below also covers its lost writes
	return honeyant.E("volume.Fence", honeyant.ReadOnly, f.object(), errTreeLost)
}

// heard catches up with the leader if a renewal's stamp is new. After a failure, the next renewal
// starts it again.
func (ow *Owners) heard(stamp uint64) {
	if stamp == ow.followed.Load() {
		ow.v.inodes.mappings.noteContact()
		return
	}
	if !ow.catching.CompareAndSwap(false, true) {
		return
	}
	ow.v.bg.start(func() {
		defer ow.catching.Store(false)
		ctx := ow.v.bg.ctx
		if err := ow.alone(ctx, func() error { return ow.catchUp(ctx) }); err == nil {
			ow.followed.Store(stamp)
		} else if ctx.Err() == nil {
			ow.v.o.Log.Warn("cannot follow a change of a directory's owner; retrying", "error", err)
		}
	})
}

// catchUp settles, and gives up the trees that other machines take by force. busy is held.
func (ow *Owners) catchUp(ctx context.Context) error {
	if err := ow.settle(ctx); err != nil {
		return err
	}
	all := ow.settled.Load()
	for _, tree := range all.Owners {
		if tree.Asked && tree.Node == all.Self {
			ow.v.o.Log.Warn("another machine takes a directory by force", "inode", uint64(tree.Dir), "holder", tree.Holder)
			if err := ow.release(ctx, &tree, fence.LostLock); err != nil {
				return err
			}
		}
	}
	return nil
}

// settle fences the descriptors in the trees that this machine has lost since the last call, or
// that no longer admit it. busy is held.
func (ow *Owners) settle(ctx context.Context) error {
	all, err := ow.fetch(ctx)
	if err != nil {
		return err
	}
	before, trees := ow.settled.Load(), map[honeyant.TreeID]fence.State{}
	for _, now := range all.Owners {
		if was := before.ByID(now.ID); !now.Admits(all.Self) && (was.Epoch != now.Epoch || was.Marking != now.Marking || was.Admits(all.Self)) {
			trees[now.ID] = fence.Fenced
		}
	}
	for _, was := range before.Owners {
		if now := all.ByID(was.ID); was.Node == all.Self && now.Node != all.Self {
			trees[was.ID] = verdict(&now, all.Self)
		}
	}
	files, err := ow.shut(ctx, trees)
	if err == nil {
		err = ow.dropLocks(ctx, files)
	}
	if err == nil {
		ow.settled.Store(all)
	}
	return err
}

// vacate fences the descriptors in a tree, and waits until the leader has accepted or refused all
// that this machine has changed there. With LostLock, it then drops their locks.
func (ow *Owners) vacate(ctx context.Context, id honeyant.TreeID, to fence.State) error {
	ctx, cancel := ow.v.o.within(ctx)
	defer cancel()
	files, err := ow.shut(ctx, map[honeyant.TreeID]fence.State{id: to})
	if err != nil {
		return err
	}
	inos := slices.Sorted(maps.Keys(files))
	ow.v.writer.writeBackTogether(inos)
	for _, ino := range inos {
		if err := ow.v.writer.commitData(ctx, ino); err != nil {
			return fault(ctx, "volume.Owner", "", err)
		}
	}
	if err := ow.v.state.Flush(ctx); err != nil {
		return fault(ctx, "volume.Owner", "", err)
	}
	return ow.dropLocks(ctx, files)
}

// dismissLosses keeps the losses in a tree that was taken away from failing the next owner's fsync,
// on which a database stops. They were the old owner's, as if its machine had crashed. Descriptors
// that were open then still report them.
func (ow *Owners) dismissLosses(ctx context.Context, id honeyant.TreeID) {
	v := ow.v
	_ = visit(ctx, v.losses.Unreported(), visitsAtOnce, func(ctx context.Context, ino honeyant.Ino) error {
		if a, err := v.inodes.getAttr(ctx, ino); err == nil && a.Tree == id { // in doubt, it is reported
			_ = v.losses.Untold(ino) // only to mark it
		}
		return nil
	})
}

// shut ends the writing of all Files in the given trees, and the leases. It returns the files there
// that have writers, locks or uncommitted bytes, each with the state of its tree.
func (ow *Owners) shut(ctx context.Context, trees map[honeyant.TreeID]fence.State) (map[honeyant.Ino]fence.State, error) {
	if len(trees) == 0 {
		return nil, nil
	}
	v, files := ow.v, map[honeyant.Ino]fence.State{}
	var unsure []*inode
	sort := func(in *inode, id honeyant.TreeID) bool {
		to, inside := trees[id]
		if inside {
			files[in.ino] = to
			in.shuts.Add(1)
		}
		return inside
	}
	raise := func() {
		if len(files) == 0 {
			return
		}
		// Shut also starts a new era, in which writes that have passed their check repeat it.
		if fenced := v.fences.Shut(files); len(fenced) > 0 {
			v.o.Log.Warn("a directory changes its owner; programs that write there get EIO until they close their files", "descriptors", len(fenced))
			slices.Sort(fenced)
			v.bg.start(func() { v.state.Invalidate(slices.Compact(fenced), metacache.ChangedRemotely) })
		}
	}
	for _, in := range v.inodes.all() {
		writes := in.writers.Load() > 0 // first: a File leaves its bytes before it is gone
		in.mu.Lock()
		_, dirty := in.unflushed()
		id, locked := in.attr.Tree, in.locks > 0
		in.mu.Unlock()
		if (writes || dirty || locked) && !sort(in, id) {
			unsure = append(unsure, in)
		}
	}
	raise()
	sure := len(files)
	var mu sync.Mutex // guards files
	// They may have entered a tree since their attributes were cached.
	err := visit(ctx, unsure, visitsAtOnce, func(ctx context.Context, in *inode) error {
		a, err := v.inodes.getAttr(ctx, in.ino)
		if err != nil && !gone(err) {
			return err
		}
		v.steps.Add(1)
		mu.Lock()
		defer mu.Unlock()
		sort(in, a.Tree)
		return nil
	})
	if len(files) > sure {
		raise()
	}
	if err != nil {
		return nil, err
	}
	// Under a lease, the machine would go on making changes that the leader refuses.
	v.state.ReturnTrees(v.link.Current(), func(id honeyant.TreeID) bool { return trees[id] != fence.Clear })
	return files, nil
}

// dropLocks takes the locks in trees that were taken away, so that the new owner can have them.
func (ow *Owners) dropLocks(ctx context.Context, files map[honeyant.Ino]fence.State) error {
	if len(files) == 0 {
		return nil
	}
	v := ow.v
	locks := v.locks.Of(lockSession{v.client, v.link.Current()})
	maps.DeleteFunc(locks, func(ino honeyant.Ino, _ filelock.List) bool { return files[ino] != fence.LostLock })
	if len(locks) == 0 {
		return nil
	}
	v.loseLocks(locks, 0)
	ctx, cancel := v.o.within(ctx)
	defer cancel()
	for ino, list := range locks {
		for _, l := range list {
			if err := v.locks.Unlock(ctx, ino, l); err != nil {
				return fault(ctx, "volume.Owner", "", err)
			}
		}
	}
	return nil
}
