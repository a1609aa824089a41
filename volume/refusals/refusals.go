// Package refusals remembers which exclusive leases were refused recently: while others use an
// inode, too, the leader carries the changes out, and is not asked for the lease again and again.
package refusals

import (
	"time"

	"github.com/honeyant/honeyant"
)

// Pauses after a refused lease.
const (
	first = 50 * time.Millisecond
	most  = 2 * time.Second
)

// maxInodes bounds a Table.
const maxInodes = 1024

// Table says until when a lease is not asked for. Its zero value is empty. Not safe for concurrent
// use.
type Table struct{ by map[honeyant.Ino]refusal }

type refusal struct {
	until time.Time
	wait  time.Duration
}

// Over reports whether an inode's lease was not refused recently.
func (t *Table) Over(ino honeyant.Ino) bool {
	r, ok := t.by[ino]
	return !ok || time.Now().After(r.until)
}

// Again reports whether an inode's lease would have been of use before, and notes that it would be
// now.
func (t *Table) Again(ino honeyant.Ino) bool {
	_, before := t.by[ino]
	if !before {
		t.note(ino, refusal{})
	}
	return before
}

// Answered notes whether a lease was granted. Each refusal is for twice as long as the one before.
func (t *Table) Answered(ino honeyant.Ino, granted bool) {
	if granted {
		delete(t.by, ino)
		return
	}
	wait := min(max(2*t.by[ino].wait, first), most)
	t.note(ino, refusal{until: time.Now().Add(wait), wait: wait})
}

// GiveUp notes that a lease is of no use for a while.
func (t *Table) GiveUp(ino honeyant.Ino) {
	t.note(ino, refusal{until: time.Now().Add(most), wait: most})
}

func (t *Table) note(ino honeyant.Ino, r refusal) {
	if t.by == nil || len(t.by) >= maxInodes {
		t.by = map[honeyant.Ino]refusal{}
	}
	t.by[ino] = r
}
