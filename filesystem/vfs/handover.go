package vfs

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta/filelock"
)

// Handover has the steps of a restart besides Volume.Leave and Volume.Resume. None of them makes
// programs wait for a round trip per open file.
type Handover struct{ v *Volume }

// HandoverOf returns the Handover of a volume.
func HandoverOf(v *Volume) Handover { return Handover{v} }

// Prepare does most of the work of Volume.Leave, while programs can still go on.
func (h Handover) Prepare(ctx context.Context) error {
	err := h.v.Drain(ctx)
	if err == nil {
		h.v.locks.Leave(ctx)
	}
	return err
}

// Progress returns a number that rises while Volume.Resume and FenceForeign get on.
func (h Handover) Progress() uint64 {
	return h.v.steps.Load() + h.v.writer.written.Load() + h.v.state.Stats().Flushes
}

// Level returns the format level in force, which limits the records for the next process.
func (h Handover) Level() wire.Level { return wire.LevelOf(h.v.o.Map()) }

// A Reopening is a file that an earlier process had open.
type Reopening struct {
	Ino   honeyant.Ino
	Flags OpenFlags
}

// Reopen returns a File for each of the files, without asking for their attributes. Call File.Load
// before using a File's contents or attributes, and FenceForeign before any of them writes.
func (h Handover) Reopen(ctx context.Context, list []Reopening) ([]*File, error) {
	v := h.v
	files, inodes := make([]*File, len(list)), make([]*inode, len(list))
	for n, r := range list {
		in := v.inodes.hold(r.Ino)
		files[n], inodes[n] = v.newFile(in, r.Flags), in
		in.mu.Lock()
		in.changes.number++ // nothing that a front end has cached counts as current
		in.mu.Unlock()
	}
	for {
		s, err := v.link.Live(ctx)
		if err == nil {
			err = registerAll(ctx, s, inodes)
		}
		switch {
		case honeyant.KindOf(err) == honeyant.Fenced:
			v.fence(s)
		case err != nil:
			for _, f := range files {
				_ = f.giveBack(ctx) // the session's end releases them too
			}
			return nil, fault(ctx, "volume.Reopen", "", err)
		case v.link.IsCurrent(s): // as in sendOpen
			if !s.Resumed() {
				v.inodes.revisit(ctx, v.bg, s, inodes)
			}
			return files, nil
		}
	}
}

// Load fetches the attributes of a File from Reopen, unless they have been seen since. It returns
// Stale if the file no longer exists.
func (f *File) Load(ctx context.Context) error {
	f.in.mu.Lock()
	seen := f.in.attr.Ino != 0
	f.in.mu.Unlock()
	if seen {
		return nil
	}
	_, err := f.in.fetch(ctx, "volume.Open", 0, openExtents)
	return err
}

// FenceForeign fences the reopened Files that write in a tree which does not admit this machine.
// That takes a request for each File that writes, so after revisitWait it goes on in the
// background. The leader refuses their bytes meanwhile. Only if a tree was taken away with the
// session does it wait to the end: programs may still take themselves for the owner. Its errors are
// Unavailable.
func (h Handover) FenceForeign(ctx context.Context) error {
	v, ow := h.v, h.v.owners
	if !slices.ContainsFunc(v.inodes.all(), func(in *inode) bool { return in.writers.Load() > 0 }) {
		return nil
	}
	trees, err := ow.foreign(ctx)
	switch {
	case err != nil:
		return honeyant.E("volume.Owner", honeyant.Unavailable, "", err)
	case len(trees) == 0:
		return nil
	}
	done := make(chan struct{})
	v.bg.start(func() {
		shut := func() error {
			trees, err := ow.foreign(v.bg.ctx) // this machine may have taken one meanwhile
			if err == nil {
				_, err = ow.shut(v.bg.ctx, trees)
			}
			return err
		}
		for ow.alone(v.bg.ctx, shut) != nil {
			if wait.For(v.bg.ctx, revisitWait) != nil {
				return
			}
		}
		close(done)
	})
	late := time.After(revisitWait)
	for _, to := range trees {
		if to == fence.LostLock && !v.link.Current().Resumed() {
			late = nil
		}
	}
	select {
	case <-done:
	case <-late:
	case <-ctx.Done():
		return honeyant.E("volume.Owner", honeyant.Unavailable, "", context.Cause(ctx))
	}
	return nil
}

// DropLocks releases the locks that Volume.Resume took over for files whose mount has ended.
func (h Handover) DropLocks(ctx context.Context, inos []honeyant.Ino) error {
	held, none := h.v.locks.Of(lockSession{h.v.client, h.v.link.Current()}), map[honeyant.Ino]filelock.List{}
	for _, ino := range inos {
		if held[ino] != nil {
			none[ino] = nil
		}
	}
	return h.v.locks.ResumeAll(ctx, none, nil)
}
