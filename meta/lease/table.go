// Package lease is the leader's memory of one epoch: which sessions may cache which inodes (shared
// leases), which may change them locally (exclusive leases), and which have them open. It knows no
// operations, only the inodes that they read and change (Access). doc/leases.md has the protocol.
//
// A change is complete when it is applied, its recalls are acknowledged or have timed out, and all
// earlier changes of the inodes that it read or changed are complete. A reply waits at a Barrier
// until the changes that it shows are complete (M12 of package meta).
package lease

import (
	"log/slog"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
)

// Table is the leases of one epoch, and the changes that are not complete. Safe for concurrent use.
type Table struct {
	epoch uint64
	o     Options
	opens *Opens
	born  time.Time
	wake  chan struct{} // wakes Run; holds 1

	mu       sync.Mutex // guards all below
	inodes   map[OpenFile]*leasedInode
	sessions map[honeyant.SessionID]*session
	held     int    // leases in all
	terms    uint64 // given out
	// Until grace is over, sessions may still remember what an earlier leader let them.
	grace    bool
	unheard  map[honeyant.SessionID]struct{} // have not said yet that they know of this epoch
	inGrace  []*Barrier
	recalled uint64                      // recalls made, for status
	retired  map[honeyant.SessionID]bool // get and renew no leases any more
	x        exclusives
	implicit implicitOpens
}

// Options configure a Table. The functions are called with the table's lock held.
type Options struct {
	TTL time.Duration // for which a session may use its leases after a renewal; here they live half as long again
	Max int           // leases in all
	// RecallLimit is how long an exclusive lease may be waited for before its session's leases are
	// not renewed any more.
	RecallLimit time.Duration
	Log         *slog.Logger
	Node        func(honeyant.SessionID) honeyant.NodeID // where a session runs
	Ended       func(honeyant.SessionID) bool            // reports whether a session has ended
	Reap        func()                                   // an orphan has lost its last lease
}

// leasedInode is an inode that is remembered somewhere, or is changing.
type leasedInode struct {
	holders  []sharedLease
	owner    *exclusive // nil: nobody holds it exclusively
	barriers []*Barrier // changes that are not complete, in the order of evaluation, in which they also complete
}

// New makes the table of an epoch. The old sessions may hold leases of earlier epochs.
func New(epoch uint64, o Options, old []honeyant.SessionID) *Table {
	t := &Table{
		epoch: epoch, o: o, opens: newOpens(), x: newExclusives(old), born: time.Now(), wake: make(chan struct{}, 1), terms: epoch << 24,
		inodes: map[OpenFile]*leasedInode{}, sessions: map[honeyant.SessionID]*session{},
		grace: len(old) > 0, unheard: map[honeyant.SessionID]struct{}{}, retired: map[honeyant.SessionID]bool{},
		implicit: implicitOpens{wanted: map[OpenFile]struct{}{}},
	}
	for _, id := range old {
		t.unheard[id] = struct{}{}
		t.opens.expect(id)
	}
	return t
}

// forget takes away what is left of leases on deleted inodes, whose numbers never return.
func (t *Table) forget(gone []OpenFile) {
	for _, f := range gone {
		for e := t.inodes[f]; e != nil && len(e.holders) > 0 && e.holders[0].recall == 0; {
			t.remove(e.holders[0].s, f)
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
