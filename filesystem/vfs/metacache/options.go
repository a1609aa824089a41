package metacache

import (
	"context"
	"log/slog"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/meta"
)

// Files is how a State calls back to the volume's files. Methods without a context or an error
// result do not block, and may be called with the State's lock held, unless their comment says
// otherwise.
type Files interface {
	// IsOpen reports whether an inode is open.
	IsOpen(ino honeyant.Ino) bool
	// InUse reports whether an inode is open, or has bytes that are not committed.
	InUse(ino honeyant.Ino) bool
	// Register tells the leader that an inode is open, if it is.
	Register(ctx context.Context, ino honeyant.Ino) error
	// Commit commits what was written to a file. It may call Apply and Request.
	Commit(ctx context.Context, ino honeyant.Ino) error
	// StartWriteback starts committing what was written to a file. It returns nil if nothing is
	// uncommitted. It is called without the lock.
	StartWriteback(ino honeyant.Ino) (ended func() bool)
	// StartWritebacks does so for many files, which then share chunks. It is called without the
	// lock.
	StartWritebacks(inos []honeyant.Ino)
	// HasLocks reports whether programs hold locks on any of the files. ReturnLocks sends those
	// locks to the leader.
	HasLocks(inos []honeyant.Ino) bool
	ReturnLocks(ctx context.Context, inos []honeyant.Ino)
	// Lose records lost changes, and drops the file's uncommitted bytes. It is called without the
	// lock, before the waiters for those changes wake.
	Lose(l session.Loss)
	// Fence ends a session that the leader counts as dead. It is called without the lock.
	Fence(s *session.Session)
	// PageCached is called for each prefetched page of a directory, so that the data of its small
	// files can be loaded.
	PageCached(page *meta.ReadDirReply)
}

// Options configure a State.
type Options struct {
	Volume        honeyant.VolumeID
	Files         Files
	Credit        meta.Spender      // pays for changes within quotas
	Context       context.Context   // canceled to stop background work
	Start         func(func()) bool // starts background work; false if the volume is closed
	CacheMemory   int64             // bytes for what is cached under shared leases
	Memory        int64             // bytes for what is held exclusively
	TakeNames     int               // directory entries fetched per request
	NoExclusive   bool              // request no exclusive leases
	FlushInterval time.Duration     // changes are sent before they reach this age
	Deadline      time.Duration     // how long to wait for the leader
	SpaceWait     time.Duration     // how long to retry after NoSpace
	Ledger        *handover.Ledger  // lets the next process resume the journal; may be nil
	Left          *handover.State   // what an earlier process left in Ledger; if nil, New loads it
	Log           *slog.Logger
	// Late reports whether the leader takes changes whose leases are lost. Nil means no.
	Late func() bool
	// NameOf returns a file's last known name. It must not block, and is needed with Late.
	NameOf func(honeyant.Ino) (dir honeyant.Ino, name string)
	// AuthorOf is fence.Table.AuthorOf. It is called without the lock, and may be nil.
	AuthorOf func(thread uint32) fence.Authors
	// AuthorAmidNames, unless nil, replaces AuthorOf while a change of a name is unconfirmed.
	AuthorAmidNames func(thread uint32) fence.Authors
	// Conflict reports that a change did not take effect. If kept is not nil, the file's
	// uncommitted bytes belong there. It is called like Files.Lose, and is needed with Late.
	Conflict func(l session.Loss, kept *Copy)
	// SetAside is Conflict for a change that fencing has refused. LeftOut records the loss of such
	// a change without data, and drops no bytes. Both are needed with Late.
	SetAside func(l session.Loss, kept *Copy)
	LeftOut  func(l session.Loss)
	// LoseNames bars the authors of changes whose names are lost, and reports whether there are
	// any. NameLost is fence.Table.LoserWrote. SetLosersAside sends the buffered bytes for which
	// that is true to copies. Only NameLost is called with the lock. All three may be nil.
	LoseNames      func([]fence.Authors) bool
	NameLost       func(honeyant.Ino, fence.Authors) bool
	SetLosersAside func()
	// LazyNames reports whether a directory is known to have the policy names=lazy. 0 stands for
	// the volume's default. It must not block, and may be nil.
	LazyNames func(dir honeyant.Ino) bool

	// EndLogs lets the volume's sync logs take no more records. It is called without the lock, and
	// may be nil.
	EndLogs func()
	// UnlistLogs ends the sync logs of the files, and waits until the leader knows that. It is
	// called without the lock, and may be nil.
	UnlistLogs func(ctx context.Context, inos []honeyant.Ino)
	// StoreClosed commits the bytes of closed files, and returns when later changes may go to the
	// leader. It skips those for which matters becomes false, and returns false if the session has
	// ended. It is called without the lock, and may be nil.
	StoreClosed func(inos []honeyant.Ino, matters func(honeyant.Ino) bool) bool
	// NeedNoUpload returns those of the files that are closed, and whose bytes would be committed
	// inline. It is called without the lock, and may be nil.
	NeedNoUpload func(inos []honeyant.Ino) []honeyant.Ino
	// HeldUp is Files.Commit, but gives up and returns true if the file waits for its stores. It
	// may be nil.
	HeldUp func(ctx context.Context, ino honeyant.Ino) bool
}

func (o *Options) late() bool { return o.Late != nil && o.Late() }

// Copy is the file that takes this machine's changes of a file which another machine has changed
// too. The zero value is a copy that the leader has yet to make.
type Copy struct {
	fenced bool // it takes changes that fencing has refused

	// Guarded by the State's lock.
	ino   honeyant.Ino
	begun bool // a fenced record has data for it
}
