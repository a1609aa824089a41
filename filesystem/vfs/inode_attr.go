package vfs

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// askSettled calls ask, up to three times. It repeats the call if this volume changed or deleted
// the inode meanwhile and no longer tracks it. The leader may then have replied before it learned
// of local writes, and no local state is left to correct the reply.
func (t *inodeTable) askSettled(ask func() (honeyant.Attr, error)) (a honeyant.Attr, err error) {
	for range 3 {
		since := t.state.Generation()
		if a, err = ask(); err != nil || !t.state.ChangedSince(a.Ino, since) || t.tracksCommits(a.Ino) {
			break
		}
	}
	return a, err
}

// tracksCommits reports whether the inode has in-memory state that reflects this volume's commits.
func (t *inodeTable) tracksCommits(ino honeyant.Ino) bool {
	in, done := t.peekLocked(ino)
	defer done()
	return in != nil && in.known && !in.orphaned
}

func (t *inodeTable) getAttr(ctx context.Context, ino honeyant.Ino) (honeyant.Attr, error) {
	in := t.peek(ino)
	sent := time.Now()
	if in != nil {
		defer in.release()
	}
	r, err := ask(ctx, t.client, "volume.GetAttr", &meta.GetAttr{Volume: t.o.Volume, Ino: ino})
	if err != nil {
		return honeyant.Attr{}, err
	}
	if in == nil {
		return t.seen(r.Attr), nil // it may have been opened meanwhile
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.learn(r.Attr, sent)
	return in.merged(in.newest(r.Attr)), nil
}

// seen caches attributes from a reply, and returns them merged with this volume's uncommitted
// writes. The time of the request is unknown here, so they do not make the cached state fresh.
func (t *inodeTable) seen(a honeyant.Attr) honeyant.Attr {
	in := t.peek(a.Ino)
	if in == nil {
		return a
	}
	defer in.release()
	in.mu.Lock()
	defer in.mu.Unlock()
	in.learn(a, time.Time{})
	return in.merged(in.newest(a))
}

const openExtents = 64

// fetch asks the leader for the extents from off on, and revalidates the cached attributes. A limit
// of 0 selects a default, which is larger for sequential reads.
func (in *inode) fetch(ctx context.Context, name string, off int64, limit uint32) (honeyant.Attr, error) {
	in.mu.Lock()
	if limit == 0 {
		limit = openExtents
		if _, any := in.ext.At(0); any && off > 0 && in.ext.KnownFrom(off-1) == off {
			limit = 1024
		}
	}
	in.mu.Unlock()
	sent := time.Now()
	r, err := ask(ctx, in.t.client, name, &meta.Extents{
		Volume: in.t.o.Volume, Ino: in.ino, Offset: uint64(off), Length: uint64(honeyant.MaxFileSize - off), Limit: limit,
	})
	if err != nil {
		return honeyant.Attr{}, err
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.learn(r.Attr, sent)
	if r.Attr.Version == in.attr.Version {
		in.ext.Add(off, int64(min(r.Until, honeyant.MaxFileSize)), r.Extents, r.Chunks)
	}
	return in.newest(r.Attr), nil
}

// unlearn discards the cached state. It is for when the leader keeps returning an older Version
// because a local change was lost.
func (in *inode) unlearn() {
	in.t.state.ForgetContents(in.ino)
	in.mu.Lock()
	defer in.mu.Unlock()
	in.forgetContent()
}

// forgetContent drops the cached attributes and extents. in.mu is held.
func (in *inode) forgetContent() {
	in.known = false
	in.changes.number++
	in.changes.growth = 0
	in.ext.Reset()
}

// ownEnd returns the end of the file. ok is false if the leader must make the next append. in.write
// is held.
func (in *inode) ownEnd(ctx context.Context) (end int64, ok bool) {
	if !in.t.state.Private(in.ino) {
		return 0, false
	}
	for range 2 {
		in.mu.Lock()
		end, ok = in.size(), in.current()
		in.mu.Unlock()
		if ok || !in.t.state.Holds(in.ino) {
			break
		}
		// Others may have written before the lease was taken.
		if _, err := in.fetch(ctx, "volume.Append", 0, openExtents); err != nil {
			break
		}
	}
	return end, ok
}

// shown returns the attributes that programs see, given the committed ones in a. ok is false if
// they may change without an invalidation. in is nil, or in.mu is held.
func (in *inode) shown(a honeyant.Attr, held bool) (_ honeyant.Attr, ok bool) {
	if in == nil {
		return a, true
	}
	if fenced, _ := in.t.fences.OnFile(in.ino); fenced { // the kernel must ask before each read
		return a, false
	}
	if _, any := in.unflushed(); any && (!held || in.commitUnderway()) {
		return a, false
	}
	return in.merged(a), in.newest(a) == a
}

// keepDirty reports whether the dirty bytes can be committed after op without undoing it. That
// requires the exclusive lease, and an op that does not depend on the bytes. If op sets mtime,
// keepDirty marks the bytes so that their commit keeps the times. in.write is held.
func (in *inode) keepDirty(op *meta.SetAttr) bool {
	if op.Valid&meta.SetSize != 0 || !in.t.state.Holds(in.ino) {
		return false
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.logged() {
		return false
	}
	clearing := in.killPriv
	for _, w := range in.queue.list {
		if w.state != uploading || w.log.Done > 0 {
			return false
		}
		clearing = clearing || w.killPriv
	}
	if clearing && op.Valid&(meta.SetMode|meta.SetUID|meta.SetGID) != 0 {
		return false
	}
	if op.Valid&(meta.SetMtime|meta.SetMtimeNow) == 0 {
		return true
	}
	for _, w := range in.queue.list {
		w.keepTimes = true
		w.runs.KeepTimes()
	}
	in.expected.Mtime = honeyant.Time{}
	in.timesSet = len(in.dirty) > 0
	in.dirty.KeepTimes()
	return true
}

// inParts runs op on a range, and halves the range whenever the leader finds it too large.
func (in *inode) inParts(ctx context.Context, name string, off, length uint64, op func(off, length uint64) meta.Request[*meta.AttrReply]) error {
	r, sent, err := askFreed(ctx, in.t.client, name, op(off, length))
	if honeyant.KindOf(err) == honeyant.OutOfRange && length > 1 {
		half := length / 2
		if err := in.inParts(ctx, name, off, half, op); err != nil {
			return err
		}
		return in.inParts(ctx, name, off+half, length-half, op)
	}
	if err != nil {
		return err
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.learn(r.Attr, sent)
	return nil
}

// locked reports whether this volume has requested a lock since the inode was opened. Only then
// must close release locks.
func (in *inode) locked() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.locks > 0
}

// granted records a granted lock. It makes the next read revalidate the cached state, regardless of
// replies that are still in flight.
func (in *inode) granted() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.checked, in.forgotten = time.Time{}, time.Now()
	if in.commitUnderway() { // the commit could hide the previous holder's change; see Epoch
		in.changes.number++
	}
	in.locks++ // count again: the death of a session since the request resets the count
}

// noteVersion counts a change if the file has a version that is not accounted for. in.mu is held.
func (in *inode) noteVersion() {
	e := &in.changes
	// The version from our own commit is visible shortly before the commit's reply arrives. If the
	// version is really another machine's, the reply will reveal that.
	own := in.attr.Version == e.version+1 && in.commitUnderway() && time.Since(in.queue.list[0].began) < in.t.o.FlushInterval
	if in.attr.Version != e.version && !own {
		e.number++
		e.version = in.attr.Version
	}
}
