package vfs

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/placement"
)

// spaceCredit ensures that data accepted by write(2) fits when it is flushed (rule 26).
//
// Each node's credit is an equal share of the free space in the map. Two things count against it:
// bytes accepted but not yet stored, and bytes stored too recently to show in the map. So the nodes
// never accept more than fits in total, without asking each other.
//
// A writer that has used up the credit waits for a newer map. A write larger than the whole share
// gets NoSpace. A margin stays free for what is not counted: headers, replicas being healed, and
// free space on the wrong stores.
type spaceCredit struct {
	o        *Options
	unstored *unstoredBytes

	mu       sync.Mutex // guards all below
	until    time.Time  // when to recompute the fields below from the map
	policy   honeyant.Policy
	known    bool
	space    freeSpace
	members  int64 // each has an equal share of the space: its credit
	short    [ranks]shortfall
	services map[honeyant.TreeID]*placement.ReserveUse
	reserved int64 // bytes admitted but not yet counted as dirty
	stored   [storedParts]storedPart

	low atomic.Bool // the credit is not much larger than the write buffer
}

// shortfall is a time in which the share is too small for a write.
type shortfall struct {
	since        time.Time // or zero
	leastRefused int64     // the smallest write refused since then
}

// storedPart counts the bytes stored in one interval of the last Options.MapAge.
type storedPart struct {
	at    int64 // number of the interval
	bytes int64
}

const (
	creditTTL   = 250 * time.Millisecond
	creditPoll  = 100 * time.Millisecond
	storedParts = 16
)

// reserve reserves n bytes if the credit covers them. If n exceeds the whole share, full is the
// time since which the share has been too small. Otherwise it is zero. It sets scarce to
// whether space is scarce under the policy.
func (r *spaceCredit) reserve(policy honeyant.Policy, c claim, n int64, scarce *atomic.Bool) (ok bool, full time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	r.refresh(policy, now)
	scarce.Store(r.scarce())
	share, short := r.shareOf(r.freeFor(c, now)), &r.short[c.rank]
	if !r.known || share >= short.leastRefused {
		short.since = time.Time{}
	}
	if !r.known || share-r.used(now) >= n {
		r.reserved += n
		r.charge(c, n, now)
		return true, time.Time{}
	}
	if share >= n {
		return false, time.Time{}
	}
	if short.since.IsZero() {
		*short = shortfall{now, n}
	}
	short.leastRefused = min(short.leastRefused, n)
	return false, short.since
}

func (r *spaceCredit) shareOf(free int64) int64 { return max(0, free) / max(1, r.members) }

// refresh recomputes the credit from the map, unless that was done recently for the same policy.
// r.mu is held.
func (r *spaceCredit) refresh(policy honeyant.Policy, now time.Time) {
	if !now.After(r.until) && policy.Equal(r.policy) {
		return
	}
	m := r.o.Map()
	r.until, r.policy, r.known = now.Add(min(creditTTL, r.o.MapAge)), policy, m != nil
	if m == nil {
		return
	}
	r.space = measureSpace(m, policy, r.o.Reserve)
	r.members = int64(members(m))
	if _, free := placement.Room(m, policy); free == 0 && roomOnceUp(m, policy) > 0 {
		return // its writers wait for machines, which is no reason to slow the others
	}
	// Writers under other policies also fill pinned stores, and have more credit if they can use
	// more stores.
	competed := slices.ContainsFunc(m.Stores, func(s honeyant.Store) bool { return s.Available > 0 && !policy.Uses(s.ID) })
	free := r.space.byRank[rankProgram]
	r.low.Store(r.shareOf(free) < scarceFactor*r.o.WriteMemory || competed && free < scarcePinned)
}

// A credit below scarceFactor times Options.WriteMemory is scarce. Close then waits until the data
// is stored.
const scarceFactor = 2

// scarcePinned is roughly how much other machines can write before the map shows it.
const scarcePinned = 1 << 30

// scarce reports whether space is so short that write errors must be reported early.
func (r *spaceCredit) scarce() bool { return r.low.Load() }

// scarceUnder is scarce for the given policy.
func (r *spaceCredit) scarceUnder(policy honeyant.Policy) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refresh(policy, time.Now())
	return r.scarce()
}

// room returns the bytes that the whole colony can still take under a policy. known is false while
// there is no map.
func (r *spaceCredit) room(policy honeyant.Policy, c claim) (free int64, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	r.refresh(policy, now)
	return r.freeFor(c, now) - r.used(now), r.known
}

// used returns the bytes that count against the credit. r.mu is held.
func (r *spaceCredit) used(now time.Time) int64 {
	sum := r.reserved + r.unstored.total()
	part := r.storedPartAt(now)
	for _, p := range r.stored {
		if p.at > part-storedParts {
			sum += p.bytes
		}
	}
	return sum
}

func (r *spaceCredit) storedPartAt(now time.Time) int64 {
	return now.UnixNano() / max(1, int64(r.o.MapAge)/(storedParts-1))
}

// noteStored counts n stored bytes against the credit until the map shows them.
func (r *spaceCredit) noteStored(n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	part := r.storedPartAt(time.Now())
	p := &r.stored[part%storedParts]
	if p.at != part {
		*p = storedPart{at: part}
	}
	p.bytes += n
}

// unreserve releases a reservation, once its bytes are counted as dirty or were not written.
func (r *spaceCredit) unreserve(n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reserved -= n
}

// members counts the nodes that are not removed.
func members(m *honeyant.Map) int {
	n := 0
	for _, node := range m.Nodes {
		if node.State != honeyant.NodeRemoved {
			n++
		}
	}
	return n
}

var errStoresDown = errors.New("the machines that could store it are down")

// coversOnceUp reports whether a policy has no room at all only because machines are down, and
// would cover n bytes with them.
func (r *spaceCredit) coversOnceUp(policy honeyant.Policy, n int64) bool {
	m := r.o.Map()
	if _, free := placement.Room(m, policy); m == nil || free > 0 {
		return false
	}
	return roomOnceUp(m, policy) >= n
}

// roomOnceUp returns a node's share of the free space if all machines were up.
func roomOnceUp(m *honeyant.Map, policy honeyant.Policy) int64 {
	total, free := placement.Room(allUp(m), policy)
	return (free - placement.Margin(m, total)) / int64(max(1, members(m)))
}

// allUp returns the map as it would be without silent machines.
func allUp(m *honeyant.Map) *honeyant.Map {
	up := *m
	up.Nodes = slices.Clone(m.Nodes)
	for i, n := range up.Nodes {
		if n.State == honeyant.NodeDown || n.State == honeyant.NodeOut {
			up.Nodes[i].State = honeyant.NodeUp
		}
	}
	return &up
}
