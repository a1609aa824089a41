package lease

import (
	"log/slog"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
)

// Table holds the leases and the incomplete changes of one epoch. Safe for concurrent use.
type Table struct {
	epoch uint64
	o     Options
	opens *Opens
	born  time.Time
	wake  chan struct{} // wakes Run; capacity 1

	mu       sync.Mutex // guards all below
	inodes   map[OpenFile]*leasedInode
	sessions map[honeyant.SessionID]*session
	held     int    // number of leases, shared and exclusive
	terms    uint64 // the last term assigned
	// grace is set while sessions may still use leases from an earlier leader.
	grace    bool
	unheard  map[honeyant.SessionID]struct{} // sessions yet to acknowledge this epoch
	inGrace  []*Barrier
	recalled uint64                      // recalls made, for status
	retired  map[honeyant.SessionID]bool // sessions that may not get or renew leases
	x        exclusives
	implicit implicitOpens

	reprieves reprieves
}

// Options configure a Table. The functions are called with the table's lock held.
type Options struct {
	TTL time.Duration // how long leases are valid after a renewal; kept here for 1.5 TTL
	Max int           // limit on the number of leases
	// EarlierTTL is the longest TTL that earlier leaders may have granted, if it exceeds TTL.
	EarlierTTL time.Duration
	// RecallLimit is how long a call may wait for an exclusive lease before the holder's renewals
	// are refused.
	RecallLimit time.Duration
	Log         *slog.Logger
	Node        func(honeyant.SessionID) honeyant.NodeID // returns a session's node
	Ended       func(honeyant.SessionID) bool            // reports whether a session has ended
	Silent      func(honeyant.SessionID) bool            // reports whether it is suspect
	Reap        func()                                   // an orphan has lost its last lease
	Revocations *Revocations                             // may be nil
	Patience    Patience                                 // may be nil
}

// leasedInode is an inode that has leases or incomplete changes.
type leasedInode struct {
	holders  []sharedLease
	owner    *exclusive // nil: nobody holds it exclusively
	barriers []*Barrier // incomplete changes; they complete in this (evaluation) order
}

// New returns the table for an epoch. old lists the sessions that may hold leases from earlier
// epochs.
func New(epoch uint64, o Options, old []honeyant.SessionID) *Table {
	t := &Table{
		epoch: epoch, o: o, opens: newOpens(), x: newExclusives(old), born: time.Now(), wake: make(chan struct{}, 1), terms: epoch << 24,
		inodes: map[OpenFile]*leasedInode{}, sessions: map[honeyant.SessionID]*session{},
		grace: len(old) > 0, unheard: map[honeyant.SessionID]struct{}{}, retired: map[honeyant.SessionID]bool{},
		implicit: implicitOpens{wanted: map[OpenFile]struct{}{}},
	}
	t.reprieves = reprieves{table: t, silent: map[honeyant.SessionID]time.Time{}}
	for _, id := range old {
		t.unheard[id] = struct{}{}
		t.opens.expect(id)
	}
	return t
}

// forget drops the remaining leases on deleted inodes. That is safe because inode numbers are never
// reused.
func (t *Table) forget(gone []OpenFile) {
	for _, f := range gone {
		for e := t.inodes[f]; e != nil && len(e.holders) > 0 && e.holders[0].recall == 0; {
			t.remove(e.holders[0].s, f, false)
		}
		if e := t.inodes[f]; e != nil && e.owner != nil {
			t.endExclusive(e.owner, false)
		}
	}
}

func (t *Table) prune(f OpenFile) {
	if e := t.inodes[f]; e != nil && len(e.holders) == 0 && len(e.barriers) == 0 && e.owner == nil {
		delete(t.inodes, f)
	}
}

// Opens returns the registered opens of the epoch.
func (t *Table) Opens() *Opens { return t.opens }
