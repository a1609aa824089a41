package maintenance

import (
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// birthsKept bounds the memory of births to about 1 MiB.
const birthsKept = 14_000

// births remembers the live chunks that are newer than some backup away from the near machines. A
// restore from there does not know them, whether they have arrived or not.
//
// Its clock is Options.Changes, which rises just after the change that brings a chunk. So a backup
// with all changes up to n names the chunks that were born before n.
//
// A chunk that reaches a bucket later is born again: older backups do not list that copy.
type births struct {
	mu    sync.Mutex // guards the rest; taken before kinds.mu
	since uint64     // all births from then on are known
	of    map[honeyant.ChunkID]birth

	spilled   int64  // bytes of those that found no room
	spilledAt uint64 // the last of them
}

type birth struct {
	at     uint64
	length uint32
	kind   *kind
}

func newBirths() *births { return &births{since: math.MaxUint64, of: map[honeyant.ChunkID]birth{}} }

// tell passes the change of a chunk on to the kinds. born: it is new, and not only being loaded.
func (b *births) tell(ks *kinds, before, after *meta.ChunkInfo, born bool, now uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	is := ks.tell(before, after)
	if after == nil {
		delete(b.of, before.ID)
		return
	}
	switch one, known := b.of[after.ID]; {
	case after.Count == 0:
		delete(b.of, after.ID)
	case known && !born:
		one.kind = is
		b.of[after.ID] = one
	case !born:
	case known, len(b.of) < birthsKept:
		b.of[after.ID] = birth{now, after.Sum.Length, is}
	default:
		b.spilled += int64(after.Sum.Length)
		b.spilledAt = now
	}
}

// reachedBucket reports whether a change gives a live chunk a new copy in a bucket. Far copies do
// not count: their recovery points follow them. The chunk's policies may be outdated, so they
// decide only in a bucket that also takes far copies.
func (ks *kinds) reachedBucket(before, after *meta.ChunkInfo) bool {
	if before == nil || after == nil || after.Count == 0 {
		return false
	}
	ks.mu.Lock()
	m := ks.m
	ks.mu.Unlock()
	for _, r := range after.Replicas {
		old, _ := replicaIn(before, r.Store)
		if old.Replica == r.Replica || !m.IsBucket(r.Store) {
			continue
		}
		names := func(p honeyant.Policy) bool {
			return p.Bucket == r.Store || p.Tier == r.Store || slices.Contains(p.Pinned, r.Store)
		}
		if m.FarPlaceOf(r.Store).IsZero() || names(after.Policy) || slices.ContainsFunc(after.Also, names) {
			return true
		}
	}
	return false
}

// restart notes that births before now may have been missed.
func (b *births) restart(now uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.since = now
}

// forget drops the births that all backups name.
func (b *births) forget(before uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if before <= b.since {
		return
	}
	b.since = before
	maps.DeleteFunc(b.of, func(_ honeyant.ChunkID, one birth) bool { return one.at < before })
	if b.spilledAt < before {
		b.spilled = 0
	}
}

// after returns the bytes of each kind that a backup lacks, and those that may be of any kind. The
// caller holds mu.
func (b *births) after(changes uint64) (bytes map[*kind]int64, spilled int64) {
	bytes = map[*kind]int64{}
	for _, one := range b.of {
		if one.at >= changes {
			bytes[one.kind] += int64(one.length)
		}
	}
	if b.spilledAt >= changes {
		spilled = b.spilled
	}
	return bytes, spilled
}
