package vfs

import (
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
)

// A program closes a file, and then tells others by a rename or a marker. Its close has not waited
// for the upload, so the journal holds the later changes back until the bytes are committed (V21,
// and metacache/order.go). That must not let one file stop the machine: a file that waits for its
// stores is passed, but only while the leader answers. In an outage all changes wait anyway.

const (
	// orderDeadline is how long later changes wait for the next writeback of closed files while the
	// leader answers. It outlasts the change to another store, and stays within promise 4.
	orderDeadline = 3 * time.Second
	// heldDeadline is how long they wait for a lane that is held up. It outlasts a lease and the
	// pause between two attempts, so the cause is no outage that begins or has just ended.
	heldDeadline = mostRetryPause + 500*time.Millisecond
	orderPoll    = 50 * time.Millisecond
)

// startTogether starts the writebacks of files so that they can share chunks. It returns all that
// these files have in progress.
func (wr *writer) startTogether(inos []honeyant.Ino) (all []*writeback) {
	wr.writeBackTogether(inos)
	for _, ino := range inos {
		in, done := wr.inodes.peekLocked(ino)
		if in != nil && !in.orphaned {
			wr.startWriteback(in)
			all = append(all, in.queue.list...)
		}
		done()
	}
	return all
}

// storeClosed is metacache.Options.StoreClosed. It does not wait for bytes from after the close.
func (wr *writer) storeClosed(inos []honeyant.Ino, matters func(honeyant.Ino) bool) bool {
	s, progress := wr.link.Current(), time.Now()
	for _, w := range wr.startTogether(inos) {
		for !w.ended() && w.isClosed() && matters(w.in.ino) && !w.passed(time.Since(progress), wr.contact.lasted(s)) {
			if s.Over() || wr.bg.ctx.Err() != nil {
				return false
			}
			select {
			case <-w.done:
				progress = time.Now()
			case <-time.After(orderPoll):
			}
		}
	}
	return !s.Over()
}

func (w *writeback) isClosed() bool {
	w.in.mu.Lock()
	defer w.in.mu.Unlock()
	return w.closed
}

// passed reports whether the journal goes on without the writeback. None has ended for the time
// waited, and the leader has answered throughout the last inContact.
func (w *writeback) passed(waited, inContact time.Duration) bool {
	if min(waited, inContact) >= orderDeadline {
		return true
	}
	l := w.lane.Load()
	return l != nil && w.heldUp() && min(l.heldFor(), inContact) >= heldDeadline
}

// contact tells for how long the leader has answered without a gap. It is safe for concurrent use.
type contact struct {
	mu      sync.Mutex
	session *session.Session
	era     uint64 // of the leases; it changes with each gap
	since   time.Time
}

// lasted returns that time, counted from the first call in the present era.
func (c *contact) lasted(s *session.Session) time.Duration {
	if s.Leases == nil {
		return 0
	}
	era, leased := s.Leases.Era()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !leased || s != c.session || era != c.era {
		c.session = s
		c.era = era
		c.since = time.Now()
	}
	return time.Since(c.since)
}
