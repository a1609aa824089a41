package maintenance

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/objects"
)

// maxQuarantined objects of a bucket wait at a time, at 8 bytes each. The rest is next.
const maxQuarantined = 1 << 17

// quarantine holds the unknown objects of one bucket (J4). They enter it together, and leave it
// when an audit still finds them unknown after Options.Quarantine.
type quarantine struct {
	hashes  []uint64 // sorted; never changed in place
	since   time.Time
	unknown uint64 // at the last audit
	refused string // why none of them is deleted, if they are too many
}

func (q *quarantine) has(hash uint64) bool {
	_, found := slices.BinarySearch(q.hashes, hash)
	return found
}

func (q *quarantine) over(after time.Duration) bool {
	return len(q.hashes) > 0 && time.Since(q.since) >= after
}

// strays is what one audit has found out about the objects that the metadata does not list.
type strays struct {
	before quarantine
	over   bool // before had lasted long enough when the audit began

	listed    uint64 // replicas that the metadata has in the bucket
	unlisted  uint64 // objects with file data, also those that something still needs
	discarded uint64 // of these: the colony knows why it let them go
	unknown   uint64 // of these: nothing is known of them
	doubtful  uint64 // of the unknown: they count for the limit

	ripe    []objects.Name
	waiting []uint64 // stay in the quarantine
	fresh   []uint64 // were not in it
}

// beginStrays must precede the listing.
func (a *audit) beginStrays() {
	a.s.collect.with(a.store, func(g *garbage) {
		a.strays = strays{before: g.quarantine, over: g.quarantine.over(a.s.o.Quarantine)}
	})
	a.s.collect.released.mark(a.store)
}

// stray takes an object that nothing seems to need. c is its chunk, if that is alive.
func (a *audit) stray(n objects.Name, c *meta.ChunkInfo) {
	st := &a.strays
	if n.ID.Incarnation() != a.m.Incarnation { // a person has confirmed, and held has waited
		a.s.collect.discard(a.store, n)
		return
	}
	var discarded bool
	a.s.collect.with(a.store, func(g *garbage) { _, discarded = g.since[n] })
	switch {
	case n.ID.IsBackup(): // a newer one has replaced it
	case discarded:
		st.discarded++
	case c != nil, a.s.released.Load().abandoned(n.ID): // a spare copy, or a person has looked
		st.unknown++
	default:
		st.unknown++
		st.doubtful++
	}
	switch hash := chunk.InventoryHash(n.ID, n.Generation); {
	case discarded:
	case !st.before.has(hash):
		if len(st.fresh) < maxQuarantined {
			st.fresh = append(st.fresh, hash)
		}
	case st.over && len(st.ripe) < maxGarbage/2:
		st.ripe = append(st.ripe, n)
	default:
		st.waiting = append(st.waiting, hash)
	}
}

// endStrays ends a complete audit. Unless too much is unknown, it discards the objects whose
// quarantine is over, and begins the next one.
func (a *audit) endStrays(ctx context.Context) error {
	st, c := &a.strays, a.s.collect
	released, counted, err := c.released.count(ctx, a.s, a.store)
	if err != nil {
		return err
	}
	forgotten := released - min(released, st.discarded)
	limit := max(unknownFloor, st.listed/unknownShare) + forgotten
	next := quarantine{unknown: st.unknown}
	explained := st.discarded + st.unknown
	switch {
	case counted && st.doubtful > limit:
		next.refused = fmt.Sprintf("bucket %s holds %d objects that no file refers to, more than %d: none of them is deleted; "+
			"if your files are all there, run honeyant fsck --confirm-incarnation", a.store, st.doubtful, limit)
		st.ripe, explained = nil, 0
	case len(st.waiting) > 0:
		next.hashes, next.since = st.waiting, st.before.since
	default:
		next.hashes, next.since = st.fresh, time.Now()
	}
	slices.Sort(next.hashes)
	for _, n := range st.ripe {
		c.discard(a.store, n)
	}
	c.with(a.store, func(g *garbage) { g.quarantine = next })
	return c.released.correct(ctx, a.s, a.store, explained, st.unlisted)
}

// quarantineDue reports whether an audit would end a quarantine, and has room for its objects.
func (c *collector) quarantineDue(g *garbage) bool {
	return g.quarantine.over(c.s.o.Quarantine) && len(g.since) < maxGarbage/2
}

// addStrays adds what the last audit of a bucket has found.
func (c *collector) addStrays(store honeyant.StoreID, state *InventoryState) {
	c.with(store, func(g *garbage) {
		q := &g.quarantine
		state.Unknown += q.unknown
		if q.refused == "" {
			state.Quarantined += q.unknown
		}
		state.Refused = cmp.Or(state.Refused, q.refused)
	})
}
