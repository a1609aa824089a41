// This file remembers which exclusive leases were refused recently. While other machines use
// an inode too, the volume sends its changes to the leader instead of requesting the lease again
// and again.

package metacache

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
)

// Pauses after a refused lease.
const (
	first = 50 * time.Millisecond
	most  = 2 * time.Second
)

// maxInodes bounds a Table.
const maxInodes = 1024

// RefusedLeases records until when each lease must not be requested. Its zero value is empty. It is
// not safe for concurrent use.
type RefusedLeases struct{ by map[honeyant.Ino]leaseBackoff }

type leaseBackoff struct {
	until time.Time
	wait  time.Duration
}

// Over reports whether an inode's lease may be requested: no pause after a refusal is running.
func (t *RefusedLeases) Over(ino honeyant.Ino) bool {
	r, ok := t.by[ino]
	return !ok || time.Now().After(r.until)
}

// Again reports whether an inode's lease was wanted before, and records that it is wanted now.
func (t *RefusedLeases) Again(ino honeyant.Ino) bool {
	_, before := t.by[ino]
	if !before {
		t.note(ino, leaseBackoff{})
	}
	return before
}

// Answered records whether a lease was granted. Each refusal doubles the pause, up to a limit.
func (t *RefusedLeases) Answered(ino honeyant.Ino, granted bool) {
	if granted {
		delete(t.by, ino)
		return
	}
	pause := wait.Next(t.by[ino].wait, first, most)
	t.note(ino, leaseBackoff{until: time.Now().Add(pause), wait: pause})
}

// GiveUp starts the longest pause, for a lease that is of no use at present.
func (t *RefusedLeases) GiveUp(ino honeyant.Ino) {
	t.note(ino, leaseBackoff{until: time.Now().Add(most), wait: most})
}

func (t *RefusedLeases) note(ino honeyant.Ino, r leaseBackoff) {
	if t.by == nil || len(t.by) >= maxInodes {
		t.by = map[honeyant.Ino]leaseBackoff{}
	}
	t.by[ino] = r
}
