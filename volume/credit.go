package volume

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/placement"
)

// spaceCredit sees to it that what write(2) took finds its place when it is flushed (rule 26). The
// map grants every node the same share of what is free: a node's credit. Against it counts what the
// node has taken in and not stored yet, and what it has stored so recently that the map may not
// tell it. So all nodes together never take in more than there is, though none of them asks
// another. Who is at the end of the credit waits until the map is newer; who wants more than a
// share is told that there is no space. A margin stays free for what is not counted: headers,
// replicas being healed, room that is left in the wrong places.
type spaceCredit struct {
	mu           sync.Mutex // guards all below
	until        time.Time  // what follows is taken from the map again after that
	policy       honeyant.Policy
	known        bool
	free         int64     // bytes that fit, by the map, less the margin
	share        int64     // of them, this node's credit
	shortSince   time.Time // since when a share is less than wanted, zero: it is not
	leastRefused int64     // the least bytes refused since then
	reserved     int64     // admitted, and not among the dirty bytes yet
	stored       [storedParts]storedPart

	low atomic.Bool // the credit is not much more than what may be unflushed
}

// storedPart is what was stored in one part of the time that the map may be late.
type storedPart struct {
	at    int64 // number of the part
	bytes int64
}

const (
	creditTTL        = 250 * time.Millisecond
	creditPoll       = 100 * time.Millisecond
	storedParts      = 16
	creditPolicyWait = time.Second
)

// admitWrite waits until n more bytes at off may be taken in, and answers what to call when they
// are among the dirty bytes, or were not taken. NoSpace: they do not fit, nor did they for
// Options.SpaceWait: a map that has just been made may not know all stores yet, and deleted bytes
// come back.
func (v *Volume) admitWrite(ctx context.Context, in *inode, off, n int64) (done func(), err error) {
	nothing := func() {}
	if err := v.state.Full(in.ino); err != nil {
		return nothing, honeyant.E("volume.Write", honeyant.NoSpace, in.object(), err)
	}
	if off+n <= honeyant.InlineLimit {
		return nothing, nil // it goes with the metadata
	}
	// The policy says which stores count, and how many copies. Without an answer, what is known has
	// to do.
	if _, known := v.knownPolicy(in); !known || v.credit.scarce() {
		v.refreshPolicy(ctx, in)
	}
	for deadline := time.Now().Add(v.o.Deadline); ; {
		ok, full := v.reserve(in, n)
		switch {
		case ok:
			return func() { v.credit.unreserve(n) }, nil
		case !full.IsZero() && time.Since(full) >= v.o.SpaceWait && v.trashRoom(ctx) == 0, time.Now().After(deadline):
			return nothing, honeyant.E("volume.Write", honeyant.NoSpace, in.object(), nil)
		}
		if err := wait.For(ctx, creditPoll); err != nil {
			return nothing, v.fault(ctx, "volume.Write", in.object(), err)
		}
		v.refreshPolicy(ctx, in) // a newer one may allow other stores
	}
}

// refreshPolicy asks for an inode's policy if the known one is old, and does not wait long.
func (v *Volume) refreshPolicy(ctx context.Context, in *inode) {
	ctx, cancel := context.WithTimeout(ctx, creditPolicyWait)
	defer cancel()
	if p, err := v.policyOf(ctx, in); err == nil {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.policy.policy, in.policy.until = p, cmp.Or(in.policy.until, time.Now())
	}
}

// reserve counts n more bytes as taken in if that is within the credit. full is since when they
// have been more than a whole share, zero: they are not.
func (v *Volume) reserve(in *inode, n int64) (ok bool, full time.Time) {
	policy, _ := v.knownPolicy(in)
	r := &v.credit
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	v.refresh(policy, now)
	in.scarce.Store(r.scarce())
	if !r.known || r.share >= r.leastRefused {
		r.shortSince = time.Time{}
	}
	if !r.known || r.share-r.used(v, now) >= n {
		r.reserved += n
		return true, time.Time{}
	}
	if r.share >= n {
		return false, time.Time{}
	}
	if r.shortSince.IsZero() {
		r.shortSince, r.leastRefused = now, n
	}
	r.leastRefused = min(r.leastRefused, n)
	return false, r.shortSince
}

// knownPolicy returns the policy for an inode's data as far as it was asked for, otherwise the
// default.
func (v *Volume) knownPolicy(in *inode) (p honeyant.Policy, known bool) {
	in.mu.Lock()
	have, at := in.policy, in.parent
	in.mu.Unlock()
	if !have.until.IsZero() {
		return have.policy, true
	}
	if dir, ok := v.state.PolicyAt(in.ino); ok {
		at = dir
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	have, known = v.policies[at]
	return have.policy, known
}

// refresh takes what fits from the map, if it was not done recently for the same policy. credit.mu
// is held.
func (v *Volume) refresh(policy honeyant.Policy, now time.Time) {
	r := &v.credit
	if !now.After(r.until) && policy.Equal(r.policy) {
		return
	}
	m := v.o.Map()
	r.until, r.policy, r.known = now.Add(min(creditTTL, v.o.MapAge)), policy, m != nil
	if m == nil {
		return
	}
	total, free := placement.Room(m, policy)
	r.free = free - placement.Margin(m, total)
	r.share = max(0, r.free) / int64(max(1, members(m)))
	// Other policies fill pinned stores too, and have more credit if they have more stores.
	competed := slices.ContainsFunc(m.Stores, func(s honeyant.Store) bool { return s.Available > 0 && !policy.Uses(s.ID) })
	r.low.Store(r.share < scarceFactor*v.o.WriteMemory || competed && r.free < scarcePinned)
}

// scarceFactor times Options.WriteMemory of credit is little: what is closed is stored then before
// close returns.
const scarceFactor = 2

// scarcePinned is about what other machines can write before the map shows it.
const scarcePinned = 1 << 30

// shortOfRoom is scarce for the policy of an inode.
func (v *Volume) shortOfRoom(ctx context.Context, in *inode) bool {
	policy, _ := v.policyOf(ctx, in) // the upload reports the error
	v.credit.mu.Lock()
	defer v.credit.mu.Unlock()
	v.refresh(policy, time.Now())
	return v.credit.scarce()
}

// scarce reports whether there is so little room that errors should not come late.
func (r *spaceCredit) scarce() bool { return r.low.Load() }

// used returns what counts against the credit. credit.mu is held.
func (r *spaceCredit) used(v *Volume, now time.Time) int64 {
	sum := r.reserved + v.stats.dirty.Load() + v.stats.inWriteback.Load()
	part := v.storedPartAt(now)
	for _, p := range r.stored {
		if p.at > part-storedParts {
			sum += p.bytes
		}
	}
	return sum
}

func (v *Volume) storedPartAt(now time.Time) int64 {
	return now.UnixNano() / max(1, int64(v.o.MapAge)/(storedParts-1))
}

// noteStored notes that bytes are stored, which the map tells later.
func (v *Volume) noteStored(n int64) {
	r := &v.credit
	r.mu.Lock()
	defer r.mu.Unlock()
	part := v.storedPartAt(time.Now())
	p := &r.stored[part%storedParts]
	if p.at != part {
		*p = storedPart{at: part}
	}
	p.bytes += n
}

// unreserve says that admitted bytes are counted elsewhere by now.
func (r *spaceCredit) unreserve(n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reserved -= n
}

// fits reports whether n more bytes would find room at present; nothing is set aside for them.
func (v *Volume) fits(ctx context.Context, in *inode, n int64) bool {
	for began := time.Now(); ; {
		policy, _ := v.knownPolicy(in)
		r := &v.credit
		r.mu.Lock()
		now := time.Now()
		v.refresh(policy, now)
		known, free := r.known, r.free-r.used(v, now)
		r.mu.Unlock()
		if !known || free >= n || free+v.trashRoom(ctx) >= n {
			return true
		}
		if time.Since(began) >= v.o.SpaceWait || wait.For(ctx, creditPoll) != nil {
			return false
		}
		v.refreshPolicy(ctx, in)
	}
}
