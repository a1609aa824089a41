package vfs

import (
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant/filesystem/vfs/session"
)

// unstoredBytes counts the written bytes that are not committed yet.
type unstoredBytes struct{ dirty, inWriteback atomic.Int64 }

func (u *unstoredBytes) total() int64 { return u.dirty.Load() + u.inWriteback.Load() }

// lossLog is the table of losses, with the figures of lost writes. It is safe for concurrent use.
type lossLog struct {
	session.Losses
	onLoss func(session.Loss) // may be nil
	writes atomic.Uint64      // losses of written bytes
	last   atomic.Int64       // when the last of them happened, in Unix nanoseconds, or 0
}

// publish tells Options.OnLoss of a loss, unless it is only one of locks.
func (ll *lossLog) publish(l session.Loss) {
	if ll.onLoss != nil && (l.Bytes > 0 || l.Changes > 0) {
		ll.onLoss(l)
	}
}

// record records a loss. The inode need not have state in memory.
func (ll *lossLog) record(l session.Loss) {
	ll.publish(l)
	ll.Add(l)
	if l.Bytes > 0 {
		ll.writes.Add(1)
		ll.last.Store(time.Now().UnixNano())
	}
}
