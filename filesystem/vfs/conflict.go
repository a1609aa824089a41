package vfs

import (
	"cmp"
	"context"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
)

// conflict makes a file's descriptors report that a change did not take effect. The leader enters
// that in the record of losses. If kept is not nil, all uncommitted bytes go there: they build on a
// content that the file no longer has.
func (wr *writer) conflict(l session.Loss, kept *metacache.Copy) {
	l.Err = honeyant.E("volume.Flush", honeyant.Unavailable, fmt.Sprintf("inode %d", l.Ino), metacache.ErrConflict)
	wr.o.Log.Warn("another machine changed a file while this one was silent", "inode", uint64(l.Ino))
	in, done := wr.inodes.peekLocked(l.Ino)
	defer done()
	wr.divert(in, l, kept)
	if in != nil && kept != nil {
		in.expected = meta.Content{}
	}
}

// setAside is conflict for changes that fencing has refused. l has the cause. The expected content
// stays: the copy may not be made yet, and is to be based on that.
func (wr *writer) setAside(l session.Loss, kept *metacache.Copy) {
	in, done := wr.inodes.peekLocked(l.Ino)
	defer done()
	wr.divert(in, l, kept)
}

// divert implements both. in may be nil; otherwise in.mu is held.
func (wr *writer) divert(in *inode, l session.Loss, kept *metacache.Copy) {
	if in != nil {
		l.Dir, l.Name = in.parent, in.name
		in.forgetContent()
	}
	if in != nil && kept != nil {
		wr.startWriteback(in)
		in.loseLog()
		for _, w := range in.queue.list {
			if w.copy == nil {
				l.Bytes += w.bytes
			}
			w.copy, w.leased = cmp.Or(w.copy, kept), false
			w.runs.Disown() // or the next daemon would write them to the file
		}
		wr.losses.writes.Add(1)
	}
	wr.losses.Add(l)
}

// copy returns where the commit goes instead of its file, or nil.
func (c *commit) copy() *metacache.Copy {
	if c.batch == nil {
		return nil
	}
	c.in.mu.Lock()
	defer c.in.mu.Unlock()
	return c.batch[0].copy
}

// deletedElsewhere reports whether a file without a name has lost it through another machine.
func (c *commit) deletedElsewhere(ctx context.Context) bool {
	here := func() bool {
		c.in.mu.Lock()
		defer c.in.mu.Unlock()
		return c.in.temporary
	}
	if c.batch == nil || here() {
		return false
	}
	c.by.client.removed.await(ctx)
	return !here()
}

// turnAside reports whether a commit that its file has refused can go to a copy.
func (c *commit) turnAside() bool {
	if c.batch == nil || !c.s.Exclusive || !c.by.o.late() || !c.batch[0].wanted() {
		return false
	}
	if c.copy() == nil {
		c.conflict()
	}
	return true
}

// setAside commits the next part to the copy.
func (c *commit) setAside() {
	c.in.mu.Lock()
	was := meta.SeenAs(&c.in.attr)
	c.in.mu.Unlock()
	was.Ino, was.Named = c.in.ino, true
	if c.fallback.Known { // the cached attributes may already show the other machine's change
		was = was.With(c.fallback)
	}
	c.err = c.by.state.CommitAside(c.s, c.next(), was, c.copy())
	if c.err == nil {
		c.aside, c.todo = true, c.todo[1:]
	}
}
