// Package inotify lets programs that watch a mount hear of changes made elsewhere.
//
// A Finder reads the watches from /proc. A Tracker keeps the watched inodes under leases, reads
// them again after each recall, and turns the differences into events. The kernel raises an event
// only for a system call, so a Helper process makes one for each: an echo. The FUSE front end
// answers its requests without changing anything.
//
// doc/internals/inotify.md lists where the events differ from those of a local disk.
//
// # Finding watches and changes
//
// The kernel does not tell FUSE of a new watch, so the Finder polls /proc/PID/fdinfo of the
// programs that have run. inotify_add_watch needs the file's attributes, which the kernel keeps for
// 2 s at most. So every new watch follows a request by less than that, and an unused mount needs no
// search.
//
// A recall marks an inode, and the Tracker reads it again 20 ms later. The inode stays marked until
// a lease covers what was read. To learn that a file is closed, the Tracker requests its exclusive
// lease, which the leader refuses while another machine has it open. Rounds are at least 200 ms
// apart and raise a bounded number of events. What is left stays marked, so a flood takes no
// memory.
//
// # The calls
//
//   - CREATE, DELETE and moves come from mknod, mkdir, unlink, rmdir and rename of a phantom. That
//     is an inode which only the helper is shown under that name.
//   - A move with one known end is a rename from or to limbo, a phantom directory whose name is too
//     long to exist. DELETE_SELF removes the deleted inode there.
//   - MODIFY comes from utimensat, and ATTRIB from removexattr, on the real inode.
//   - CLOSE_WRITE comes from opening the real inode for writing. An executable gets a phantom,
//     since execve would otherwise fail with ETXTBSY.
//
// # Why an echo is harmless
//
// It changes nothing. The daemon answers the requests of the helper's thread before they reach the
// volume, and passes on only reads. The helper checks the device and inode number of each target,
// follows no symlink, and works on a copy of the mount without the mounts inside. So no call lands
// on another file system, and none keeps the mount busy.
//
// It stays an echo after a crash. No signal ends the wait for a request that a daemon has read, so
// the helper is a process of its own. It holds a lock that names its thread (helper.go), and the
// next daemon refuses that thread's lookups and changes.
//
// It leaves no wrong name in the kernel. Every untrue answer has the timeout 0, so the kernel asks
// again before a program uses that dentry. The daemon agrees to a change only if it has answered
// the lookups of that very call, which run under the directory's i_rwsem. A refused lookup gets
// ENOMEM, after which the kernel keeps its dentry. During a rename between directories, the lookup
// of a moved directory would fail with ESTALE, so its reply waits for the echo.
//
// A phantom does displace the real dentry of its name. The helper looks a directory up again at
// once, which restores working directories. Displacing a dentry would detach the mounts below it,
// so a path that leads to a mount point gets no phantom. A moved directory that the kernel still
// has under its old name is renamed itself, and takes its mounts along.
//
// It drops no dirty page. OPEN is answered with FOPEN_KEEP_CACHE. But fuse_do_setattr takes the
// size in its reply however old that is. So the reply has the true size, and other replies with
// attributes wait until the helper's call has returned.
//
// It blocks no recall. A recall only sets a mark, and its notifications take no i_rwsem. A helper
// that has not answered after 5 s is killed.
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
