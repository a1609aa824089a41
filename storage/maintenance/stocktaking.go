package maintenance

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/chunk"
)

const (
	// glance is the wait before a second look at the sums, when somebody waits for the result.
	glance = 200 * time.Millisecond
	// lackingMost is how many replicas, 8 bytes each, are remembered of the shelves that lack
	// some. Then one scan names the missing ones.
	lackingMost = 1 << 20
)

// stocktaking is one inventory. It narrows the search in three steps, and most rounds end in the
// first:
//
//  1. It compares sums, several times. A write in progress makes a shelf differ only for a moment.
//  2. It lists each shelf that differs every time, and looks the chunks up. That names the strays,
//     and proves by the sums whether a sound replica is missing.
//  3. Only then does it scan all chunks, once for all stores, to name the missing ones.
type stocktaking struct {
	v     *inventory
	k     *expectedSums
	m     *honeyant.Map
	state InventoryState
	bad   badItems

	stores  []*compared
	backups map[suspect]bool   // the replicas of metadata backups
	odd     map[shelf]oddity   // for the next round
	lacking map[shelf][]uint64 // the sorted hashes of what these shelves hold
	kept    int                // how many those are
}

// compared is one store in an inventory.
type compared struct {
	honeyant.Store
	backups  map[int]uint64 // what these add to the sums
	replicas uint64
	differ   map[int]uint64 // the shelves that have differed in every look, and by what in the last
	strays   []suspect
	err      error
}

// oddity explains why a shelf differs though nothing sound is missing there. It holds for as long
// as the difference stays the same.
type oddity struct {
	differs uint64
	strays  []suspect
}

// take compares all stores that are up. Unless the inventory is asked for, it gives writes in
// progress time to end.
func (v *inventory) take(ctx context.Context, m *honeyant.Map, p *worker.Pace, asked bool) (InventoryState, error) {
	t := &stocktaking{v: v, m: m, state: InventoryState{At: time.Now()}, odd: map[shelf]oddity{}, lacking: map[shelf][]uint64{}}
	if err := t.begin(ctx); err != nil {
		return t.state, err
	}
	pauses := []time.Duration{glance}
	if part := v.s.o.InventoryEvery / 600; !asked {
		pauses = []time.Duration{part, 4 * part, 16 * part, 32 * part}
	}
	for t.compareSums(ctx) && len(pauses) > 0 {
		for end := time.Now().Add(pauses[0]); time.Now().Before(end) && (asked || !v.asked.Load()); {
			if err := wait.For(ctx, min(glance, time.Until(end))); err != nil {
				return t.state, err
			}
		}
		pauses = pauses[1:]
	}
	for i, st := range t.stores {
		job.Tell(ctx, "comparing the stores", uint64(i), uint64(len(t.stores)))
		if err := t.examineStore(ctx, st, p); err != nil {
			return t.state, err
		}
	}
	if err := t.findMissing(ctx); err != nil {
		return t.state, err
	}
	v.odd = t.odd
	return t.state, t.end(ctx)
}

// begin counts what the metadata list, and chooses the stores.
func (t *stocktaking) begin(ctx context.Context) (err error) {
	v := t.v
	if v.stock == nil || !v.s.watches() || v.stock.feed.Outdated() {
		v.close()
		if v.stock, err = v.s.openStock(ctx); err != nil {
			return err
		}
	}
	t.k = v.stock
	if err := v.loadBackups(ctx); err != nil {
		return err
	}
	all := map[honeyant.StoreID]*compared{}
	for _, st := range t.m.Stores {
		if st.State == honeyant.StoreRemoved {
			continue
		}
		c := &compared{Store: st, backups: map[int]uint64{}}
		all[st.ID] = c
		t.k.with(st.ID, func(e *expected) {
			c.replicas, t.state.Bad = e.replicas, t.k.bad
			t.state.Replicas, t.state.Bytes = t.state.Replicas+e.replicas, t.state.Bytes+e.bytes
		})
		host, _ := t.m.Node(st.Node)
		machine := human.Machine(st.Node.String(), host.Name)
		switch {
		case st.IsBucket(): // listings cost money: the collector audits it once a day
		case st.Missing():
			t.state.Skipped = append(t.state.Skipped, fmt.Sprintf("%s on %s is missing; if it is gone for good: honeyant store rm %s", st.ID, machine, st.ID))
		case !t.m.StoreUp(st.ID):
			t.state.Skipped = append(t.state.Skipped, fmt.Sprintf("%s on %s is not up", st.ID, machine))
		default:
			t.stores = append(t.stores, c)
		}
	}
	t.backups = map[suspect]bool{}
	for _, k := range v.backups.All() { // one that is missing is not healed: the next backup will have it
		for _, ref := range k.Refs {
			for _, r := range ref.Replicas {
				if c, s := all[r.Store], (suspect{r.Store, ref.ID, r.Generation}); c != nil && !t.backups[s] {
					t.backups[s] = true
					c.backups[chunk.BucketOf(ref.ID)] ^= s.hash()
					c.replicas++
					t.state.Replicas, t.state.Bytes = t.state.Replicas+1, t.state.Bytes+uint64(ref.Sum.Length)
				}
			}
		}
	}
	return nil
}

// compareSums takes one more look at each store that is not settled. It reports if any is left.
func (t *stocktaking) compareSums(ctx context.Context) (left bool) {
	for _, st := range t.stores {
		if st.err == nil && (st.differ == nil || len(st.differ) > 0) {
			st.err = t.compare(ctx, st)
			left = left || st.err == nil && len(st.differ) > 0
		}
	}
	return left
}

func (t *stocktaking) compare(ctx context.Context, st *compared) error {
	have, err := t.v.s.o.Chunks.Buckets(ctx, st.ID)
	if err != nil {
		return err
	}
	if len(have) != chunk.Buckets {
		return honeyant.E("maintenance.inventory", honeyant.Corrupt, st.ID.String(), fmt.Errorf("%d buckets", len(have)))
	}
	differ := map[int]uint64{}
	t.k.with(st.ID, func(e *expected) {
		for n := range have {
			if d := have[n] ^ e.all[n] ^ st.backups[n]; d != 0 && (st.differ == nil || st.differ[n] != 0) {
				differ[n] = d
			}
		}
	})
	for n, d := range differ {
		sh := shelf{st.ID, n}
		if odd := t.v.odd[sh]; odd.differs == d && t.stillStray(odd.strays) {
			t.odd[sh], st.strays = odd, append(st.strays, odd.strays...)
			delete(differ, n)
		}
	}
	st.differ = differ
	return nil
}

// stillStray reports whether the metadata list none of the replicas. One that they list by now
// would make the same difference if it were missing.
func (t *stocktaking) stillStray(strays []suspect) bool {
	return !slices.ContainsFunc(strays, func(s suspect) bool {
		c, err := t.k.feed.Get(s.id)
		return err != nil || lists(c, s.replica()) || t.backups[s]
	})
}

// examineStore lists the shelves that differ. It fails only if the whole inventory must.
func (t *stocktaking) examineStore(ctx context.Context, st *compared, p *worker.Pace) error {
	for _, n := range slices.Sorted(maps.Keys(st.differ)) {
		if st.err != nil {
			break
		}
		if st.err = t.examine(ctx, st, shelf{st.ID, n}); t.kept >= lackingMost {
			if err := t.findMissing(ctx); err != nil {
				return err
			}
		}
	}
	if p != nil && len(st.differ) > 0 {
		return p.Wait(ctx)
	}
	return ctx.Err()
}

// examine lists one shelf, notes its strays, and finds out whether it lacks a sound replica.
func (t *stocktaking) examine(ctx context.Context, st *compared, sh shelf) error {
	differs, absent, touched := t.k.watch(sh)
	defer touched()
	list, err := t.v.s.o.Chunks.Bucket(ctx, sh.store, sh.n)
	if err != nil {
		return err
	}
	var found, strays []suspect
	hashes := make([]uint64, 0, len(list))
	for _, i := range list {
		s := suspect{sh.store, i.ID, i.Generation}
		c, err := t.k.feed.Get(i.ID)
		switch {
		case err != nil:
			return err
		case sound(c, s.replica()):
			found = append(found, s)
		case !lists(c, s.replica()) && !t.backups[s]:
			strays = append(strays, s)
		}
		hashes, differs = append(hashes, s.hash()), differs^s.hash()
	}
	changed := touched() // these are left to the next round
	for s, was := range changed {
		if was {
			absent ^= s.hash()
		}
	}
	for _, s := range found {
		if _, is := changed[s]; !is {
			absent ^= s.hash()
		}
	}
	st.strays = append(st.strays, strays...)
	if absent != 0 {
		slices.Sort(hashes)
		t.lacking[sh], t.kept = hashes, t.kept+len(hashes)
	} else if differs ^= st.backups[sh.n]; len(changed) == 0 && differs == st.differ[sh.n] {
		t.odd[sh] = oddity{differs, strays}
	}
	return nil
}

// findMissing scans all chunks for the replicas that the lacking shelves should have, and reports
// them.
func (t *stocktaking) findMissing(ctx context.Context) error {
	if len(t.lacking) == 0 {
		return nil
	}
	defer func() { t.lacking, t.kept = map[shelf][]uint64{}, 0 }()
	var missing []suspect
	return scan(ctx, t.k.feed, func(c *meta.ChunkInfo) {
		for _, r := range c.Replicas {
			s := suspect{r.Store, c.ID, r.Generation}
			if held, lacks := t.lacking[shelf{r.Store, chunk.BucketOf(c.ID)}]; lacks && sound(c, r.Replica) {
				if _, there := slices.BinarySearch(held, s.hash()); !there {
					missing = append(missing, s)
				}
			}
		}
	}, func() error {
		err := t.confirmAll(ctx, missing)
		missing = missing[:0]
		return err
	})
}

// end judges the strays, now that all missing replicas are reported.
func (t *stocktaking) end(ctx context.Context) error {
	for _, st := range t.stores {
		err := st.err
		if slices.ContainsFunc(t.state.unchecked, func(s suspect) bool { return s.store == st.ID }) {
			err = errUnchecked
		}
		if err == nil {
			t.state.compared = append(t.state.compared, st.ID)
		} else {
			t.state.Skipped = append(t.state.Skipped, fmt.Sprintf("%s on %s: %v", st.ID, st.Node, err))
		}
	}
	for _, st := range t.stores {
		if st.err == nil {
			if err := t.v.adoptStrays(ctx, t.m, st, &t.state); err != nil {
				return err
			}
			if err := t.v.judgeUnknown(ctx, st, &t.state); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}
