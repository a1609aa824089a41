package maintenance

import (
	"context"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/chunk"
)

// expectedSums is what the metadata say that each store holds, in the sums that the stores keep
// too. A feed keeps it exact.
type expectedSums struct {
	feed feed

	mu      sync.Mutex // guards what follows; the state machine waits for it
	of      map[honeyant.StoreID]*expected
	bad     uint64           // replicas of live chunks that are marked as damaged or missing
	watched shelf            // the one that is being examined
	touched map[suspect]bool // its replicas that became sound or ceased to be, and what each was
}

// shelf is one of the chunk.Buckets parts of a store's inventory.
type shelf struct {
	store honeyant.StoreID
	n     int
}

// expected is what the metadata say that one store holds.
type expected struct {
	all, sound      [chunk.Buckets]uint64
	replicas, bytes uint64
}

func (s *Service) openStock(ctx context.Context) (_ *expectedSums, err error) {
	k := &expectedSums{of: map[honeyant.StoreID]*expected{}}
	if k.feed, err = s.follow(ctx, k.tell); err != nil {
		return nil, err
	}
	return k, nil
}

// sound reports whether a chunk, which may be nil, counts on a replica. The others may be gone.
func sound(c *meta.ChunkInfo, r honeyant.Replica) bool {
	return c != nil && c.Count > 0 && slices.Contains(c.Replicas, record.ReplicaInfo{Replica: r})
}

// lists reports whether a chunk, which may be nil, has a replica in any state.
func lists(c *meta.ChunkInfo, r honeyant.Replica) bool {
	return c != nil && slices.ContainsFunc(c.Replicas, func(i record.ReplicaInfo) bool { return i.Replica == r })
}

func (k *expectedSums) tell(before, after *meta.ChunkInfo) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.book(before, ^uint64(0))
	k.book(after, 1)
	for _, c := range []*meta.ChunkInfo{before, after} {
		if k.touched == nil || c == nil || chunk.BucketOf(c.ID) != k.watched.n {
			continue
		}
		for _, r := range c.Replicas {
			s, was := suspect{r.Store, c.ID, r.Generation}, sound(before, r.Replica)
			if _, again := k.touched[s]; !again && r.Store == k.watched.store && was != sound(after, r.Replica) {
				k.touched[s] = was
			}
		}
	}
}

// book adds a chunk (sign 1) or takes it away (-1, which wraps).
func (k *expectedSums) book(c *meta.ChunkInfo, sign uint64) {
	if c == nil {
		return
	}
	n := chunk.BucketOf(c.ID)
	for _, r := range c.Replicas {
		e, hash := k.store(r.Store), chunk.InventoryHash(c.ID, r.Generation)
		e.all[n] ^= hash
		e.replicas, e.bytes = e.replicas+sign, e.bytes+sign*uint64(c.Sum.Length)
		switch {
		case c.Count == 0 || r.Dropping:
		case r.Bad:
			k.bad += sign
		default:
			e.sound[n] ^= hash
		}
	}
}

func (k *expectedSums) store(id honeyant.StoreID) *expected {
	if k.of[id] == nil {
		k.of[id] = &expected{}
	}
	return k.of[id]
}

// with calls use with what a store should hold now, under the lock.
func (k *expectedSums) with(id honeyant.StoreID, use func(*expected)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	use(k.store(id))
}

// watch returns the sums of a shelf. From now until the returned function is called, it notes the
// sound replicas that come and go there.
func (k *expectedSums) watch(sh shelf) (all, sound uint64, touched func() map[suspect]bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	noted := map[suspect]bool{}
	k.watched, k.touched = sh, noted
	e := k.store(sh.store)
	return e.all[sh.n], e.sound[sh.n], func() map[suspect]bool {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.touched = nil
		return noted
	}
}
