// Package inotify lets programs that watch a mount hear of changes made elsewhere.
//
// A Finder reads the watches from /proc. A Tracker keeps the watched inodes under leases, reads
// them again after each recall, and turns the differences into events. The kernel raises an event
// only for a system call, so a Helper process makes one for each: an echo. The FUSE front end
// answers its requests without changing anything.
//
// doc/internals/inotify.md shows why an echo is harmless.
package inotify

import (
	"context"

	"github.com/honeyant/honeyant"
)

// Source is the volume behind a mount.
type Source interface {
	GetAttr(ctx context.Context, ino honeyant.Ino) (honeyant.Attr, error)
	Lookup(ctx context.Context, dir honeyant.Ino, name string) (honeyant.Attr, error)
	// List calls each with the entries of a directory and their type bits, until it returns false.
	List(ctx context.Context, dir honeyant.Ino, each func(name string, ino honeyant.Ino, kind uint32) bool) error
	// Path returns a directory's path from the root.
	Path(ctx context.Context, dir honeyant.Ino) (string, error)
	// Leased reports whether the inode has these attributes, and cannot change unannounced.
	Leased(a *honeyant.Attr) bool
	// EraEnds returns a channel that is closed when all leases may have ended unannounced.
	EraEnds() <-chan struct{}
	// Follow announces to stale the inodes that may change, until stop is called. nil means all.
	Follow(stale func(inos []honeyant.Ino)) (stop func())
	// Alone reports whether no other machine has a file open.
	Alone(ctx context.Context, ino honeyant.Ino) bool
	// Writing reports whether a file is open for writing on this mount. While it is, foreign counts
	// the changes that came another way.
	Writing(ino honeyant.Ino) (foreign uint64, open bool)
}

// Event is a change to raise in the kernel.
type Event struct {
	// Mask is IN_CREATE, IN_DELETE, IN_MOVE, IN_MODIFY, IN_ATTRIB, IN_CLOSE_WRITE or
	// IN_DELETE_SELF.
	Mask uint32
	Dir  honeyant.Ino // 0 if only the inode is known, or it has moved in from an unknown place
	Name string
	// ToDir and To are where the inode has moved. With another Mask than IN_MOVE, the event dates
	// from before that move.
	ToDir honeyant.Ino
	To    string
	Ino   honeyant.Ino
	Mode  uint32
	Self  bool // the moved file's own watch waits for IN_MOVE_SELF
	// Current reports, for an event about names, that no local program has changed them since.
	Current func() bool
}

// Raiser raises events.
type Raiser interface {
	// Raise returns an error if another attempt may succeed.
	Raise(ctx context.Context, e Event) error
	// Rest ends a round of events.
	Rest()
}
