package vfs

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/meta"
)

// Keep registers keeper to be called when cached metadata becomes invalid. Each mount of the volume
// registers its own. through marks a context as belonging to that front end's calls. stop
// unregisters keeper.
func (v *Volume) Keep(keeper metacache.InvalidateFunc) (through func(context.Context) context.Context, stop func()) {
	return v.state.Watch(keeper)
}

// NameLease returns how long the caller may cache that name refers to ino (or does not exist, if
// ino is 0), unless it is invalidated first. 0 means not at all.
func (v *Volume) NameLease(parent honeyant.Ino, name string, ino honeyant.Ino) time.Duration {
	if meta.ShowsBucket(parent) {
		return linkedLease
	}
	return v.state.NameLease(parent, name, ino)
}

// AttrLease returns how long the caller may cache the attributes a, unless they are invalidated
// first. 0 means not at all. Attributes that reflect uncommitted bytes can be cached only if the
// inode is held, because the commit then changes nothing visible (see learnCommit).
func (v *Volume) AttrLease(a *honeyant.Attr) time.Duration {
	if meta.IsLinked(a.Ino) {
		return linkedLease
	}
	in, done := v.inodes.peekLocked(a.Ino)
	defer done()
	b, left := v.state.AttrLease(a.Ino, in.shown)
	if b != *a {
		return 0
	}
	return left
}

// EntryLease returns the cached attributes of ino, and how long the caller may cache both them and
// the name, unless they are invalidated first. It returns 0 if they must not be cached, or if the
// answer would need a request.
func (v *Volume) EntryLease(parent honeyant.Ino, name string, ino honeyant.Ino) (a honeyant.Attr, left time.Duration) {
	in, done := v.inodes.peekLocked(ino)
	defer done()
	return v.state.EntryLease(parent, name, ino, in.shown)
}

// InodeLease returns how long no other machine can change an inode, or a directory's entries,
// without an invalidation. 0 means that there is no such guarantee.
func (v *Volume) InodeLease(ino honeyant.Ino) time.Duration {
	if meta.ShowsBucket(ino) {
		return 0
	}
	return v.state.InodeLease(ino)
}

// Settled returns the file's attributes as of its open or later. ok is false if they are unknown or
// the file has uncommitted bytes.
func (f *File) Settled() (a honeyant.Attr, ok bool) {
	in := f.in
	in.mu.Lock()
	defer in.mu.Unlock()
	_, dirty := in.unflushed()
	return in.attr, in.known && !dirty
}

// Lost counts this volume's lost writes and changes. When it rises, results seen earlier may have
// been wrong.
func (v *Volume) Lost() uint64 { return v.losses.writes.Load() + v.state.Lost() }

// linkedLease is how long a front end may keep a name or attributes from a linked bucket. Nothing
// invalidates them: a bucket does not announce its changes.
const linkedLease = time.Second
