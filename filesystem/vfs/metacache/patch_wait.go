package metacache

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
)

// Between a notice and its patch a directory is suspended. The leader would answer a read no sooner
// than the patch arrives, and would grant no lease. So the read waits for the patch.
//
// It waits only for the changes whose notices came before it, or busy writers could starve it. Any
// later change needs this machine's acknowledgement, and so was not complete when the read began.
// The cache then has a state that was the current one at some time during the read.
// test/model/patches.pml has these steps.

// patchDeadline bounds the wait. A request to the leader then finds out what is wrong.
const patchDeadline = time.Second

// answerAfterPatch is answer for a read that needs a suspended directory.
func (n *cache) answerAfterPatch(ctx context.Context, s *session.Session, op meta.Op) (r meta.Reply, err error, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	dir := n.suspendedFor(op)
	if dir == nil {
		return n.answerLocked(s, op) // the patch may just have come
	}
	since := n.gen
	before := n.cachedChildOf(op)
	if !n.awaitPatch(ctx, dir) {
		return nil, nil, false
	}
	later := dir.last
	if later == 0 {
		return n.answerLocked(s, op)
	}
	// The cache is behind now. It must not be mixed with anything newer: a change by this machine,
	// or what another has done to the file since it moved the name.
	if list, is := op.(*meta.ReadDir); is && list.Plus || n.changed[genSlot(dir.ino)] > since {
		return nil, nil, false
	}
	dir.last = 0
	r, err, ok = n.answerLocked(s, op)
	dir.last = later
	if e, found := r.(*meta.EntryReply); found && (e.Attr.Ino != before.Ino || e.Attr.Ino != dir.ino && e.Attr.Version != before.Version) {
		return nil, nil, false
	}
	return r, err, ok
}

// suspendedFor returns the suspended directory that keeps the cache from answering op, or nil if a
// patch would not help. mu is held.
func (n *cache) suspendedFor(op meta.Op) *cachedInode {
	k := n.inodes[InodeOf(op)]
	if k == nil {
		return nil
	}
	var helps bool
	switch op := op.(type) {
	case *meta.GetAttr, *meta.GetXattr, *meta.ListXattr:
		helps = k.known
	case *meta.ReadDir:
		helps = k.complete
	case *meta.Lookup:
		e, known := k.entries[op.Name]
		child := n.inodes[e.ino]
		helps = child != nil || n.held.has(e.ino) || e.ino == 0 && (known || k.complete)
		if k.last == 0 && child != nil { // a path may lead through the directory
			k = child
		}
	}
	if !helps || k.last == 0 || n.busy[k.ino] > 0 {
		return nil
	}
	return k
}

// cachedChildOf returns the cached attributes of what a Lookup would find, if any. mu is held.
func (n *cache) cachedChildOf(op meta.Op) honeyant.Attr {
	lookup, ok := op.(*meta.Lookup)
	if !ok {
		return honeyant.Attr{}
	}
	k := n.inodes[n.inodes[lookup.Parent].entries[lookup.Name].ino]
	if k == nil || !k.known {
		return honeyant.Attr{}
	}
	return k.attr
}

// awaitPatch waits for the patch of a directory's latest notice. It reports false if that does not
// come in time, or the directory is dropped. It releases mu meanwhile.
func (n *cache) awaitPatch(ctx context.Context, dir *cachedInode) bool {
	ctx, cancel := context.WithTimeout(ctx, patchDeadline)
	defer cancel()
	version := dir.last
	for dir.patched < version && n.inodes[dir.ino] == dir && ctx.Err() == nil {
		if n.nextPatch == nil {
			n.nextPatch = make(chan struct{})
		}
		next := n.nextPatch
		n.mu.Unlock()
		select {
		case <-next:
		case <-ctx.Done():
		}
		n.mu.Lock()
	}
	return dir.patched >= version && n.inodes[dir.ino] == dir
}
