package maintenance

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// kinds counts all chunks by what judge looks at: their policies and the stores of their copies.
// Millions of chunks are of a few kinds, so a new map is judged without reading a chunk, and the
// healer knows whether there is anything to search for. A feed keeps the counts exact.
type kinds struct {
	feed feed
	at   time.Time     // chunks are idle or not as of this moment
	took time.Duration // to read them all

	mu       sync.Mutex    // guards what follows, and the kinds; the state machine waits for it
	m        *honeyant.Map // by which new kinds are judged
	of       map[string]*kind
	policies []honeyant.Policy // keys have their numbers
	key      []byte            // scratch
	changed  bool              // since the counts were last published
	backlog  backlog
	tiering  map[honeyant.ChunkID]bool // some of the chunks that the tierer has work with
	idleAt   time.Time                 // when more chunks may be idle; zero: never
}

// kind is all chunks that get the same verdict.
type kind struct {
	key  string
	like meta.ChunkInfo // one of them, a byte long; never changed
	tier tierAction

	count, bytes int64
	first, last  honeyant.ChunkID // all of them lie between these
	need         *need

	tracked  int64 // those of them that the backlog has
	failures int   // in a row
	rest     backoff
}

// tieringKept is the most chunks that are remembered for the tierer; a scan finds the rest.
const tieringKept = 4096

func newKinds(m *honeyant.Map) *kinds {
	return &kinds{at: time.Now(), m: m, of: map[string]*kind{}, backlog: newBacklog(), tiering: map[honeyant.ChunkID]bool{}}
}

// tell books the change of a chunk, and returns its new kind.
func (ks *kinds) tell(before, after *meta.ChunkInfo) *kind {
	ks.mu.Lock()
	defer ks.mu.Unlock()
	id := cmp.Or(before, after).ID
	var was, is *kind
	if before != nil {
		was = ks.find(before)
	}
	if after != nil {
		if is = ks.find(after); is == nil {
			is = ks.add(after)
		}
		ks.noteIdle(after)
	}
	if was == is {
		return is
	}
	ks.changed = true
	if was != nil {
		was.bytes -= int64(before.Sum.Length)
		if was.count--; was.count == 0 {
			delete(ks.of, was.key)
			delete(ks.backlog.kinds, was)
		}
	}
	if is != nil {
		is.count, is.bytes = is.count+1, is.bytes+int64(after.Sum.Length)
		is.first, is.last = lower(is.first, id), higher(is.last, id)
	}
	if is == nil || is.tier == tierNothing {
		delete(ks.tiering, id)
	} else if len(ks.tiering) < tieringKept {
		ks.tiering[id] = true
	}
	ks.backlog.changed(id, is)
	return is
}

// find returns the kind of a chunk, or nil. It leaves the key in ks.key.
func (ks *kinds) find(c *meta.ChunkInfo) *kind {
	key := append(ks.key[:0], flags(c.Count > 0, c.Cold), byte(ks.tierAction(c)), byte(len(c.Replicas)))
	copies := make([]uint64, 0, 8)
	for _, r := range c.Replicas {
		copies = append(copies, uint64(r.Store)<<8|uint64(flags(r.Bad, r.Dropping)))
	}
	slices.Sort(copies)
	for _, r := range copies {
		key = binary.AppendUvarint(key, r)
	}
	key = binary.AppendUvarint(key, ks.number(c.Policy))
	for _, p := range c.Also {
		key = binary.AppendUvarint(key, ks.number(p))
	}
	ks.key = key
	return ks.of[string(key)]
}

func flags(a, b bool) (bits byte) {
	if a {
		bits |= 1
	}
	if b {
		bits |= 2
	}
	return bits
}

func (ks *kinds) number(p honeyant.Policy) uint64 {
	i := slices.IndexFunc(ks.policies, p.Equal)
	if i < 0 {
		i, ks.policies = len(ks.policies), append(ks.policies, p)
	}
	return uint64(i)
}

func (ks *kinds) tierAction(c *meta.ChunkInfo) tierAction {
	if c.Count == 0 {
		return tierNothing
	}
	return tierActionOf(c, ks.at)
}

// add makes the kind that find has just missed.
func (ks *kinds) add(c *meta.ChunkInfo) *kind {
	k := &kind{key: string(ks.key), like: *c, tier: ks.tierAction(c), first: c.ID, last: c.ID}
	k.like.Sum.Length = 1
	ks.of[k.key] = k
	ks.backlog.judged(k, needOf(ks.m, k))
	return k
}

// noteIdle keeps idleAt. Reads are recorded to a sixteenth of the policy's time, so looking more
// often would gain nothing.
func (ks *kinds) noteIdle(c *meta.ChunkInfo) {
	if c.Count == 0 || c.Policy.Tier == 0 || c.LastRead == 0 || c.Idle(ks.at) {
		return
	}
	step := c.Policy.After / 16
	at := time.Unix(c.LastRead, 0).Add(c.Policy.After + step)
	if soonest := ks.at.Add(step); at.Before(soonest) {
		at = soonest
	}
	if ks.idleAt.IsZero() || at.Before(ks.idleAt) {
		ks.idleAt = at
	}
}

// idled reports whether it is time to read all chunks again for those that have become idle.
func (ks *kinds) idled() bool {
	ks.mu.Lock()
	defer ks.mu.Unlock()
	return !ks.idleAt.IsZero() && time.Now().After(ks.idleAt) && time.Since(ks.at) > max(judgeEvery, lookShare*ks.took)
}

// toTier returns chunks that the tierer has work with, and whether those are all.
func (ks *kinds) toTier() (ids []honeyant.ChunkID, all bool) {
	ks.mu.Lock()
	defer ks.mu.Unlock()
	var n int64
	for _, k := range ks.of {
		if k.tier != tierNothing {
			n += k.count
		}
	}
	return slices.SortedFunc(maps.Keys(ks.tiering), compareIDs), n == int64(len(ks.tiering))
}

// counted is a kind at one moment.
type counted struct {
	*kind
	count, bytes int64
}

// all returns the kinds, to look at without the lock: only like and tier may be read of them.
func (ks *kinds) all() []counted {
	ks.mu.Lock()
	defer ks.mu.Unlock()
	all := make([]counted, 0, len(ks.of))
	for _, k := range ks.of {
		all = append(all, counted{k, k.count, k.bytes})
	}
	return all
}

// judge judges all kinds by a new map. With afresh, what has failed is tried again at once.
func (ks *kinds) judge(m *honeyant.Map, afresh bool) {
	ks.mu.Lock()
	ks.m = m
	ks.mu.Unlock()
	all := ks.all()
	needs := make([]*need, len(all))
	for i, k := range all {
		needs[i] = needOf(m, k.kind)
	}
	ks.mu.Lock()
	defer ks.mu.Unlock()
	for i, k := range all {
		if k.kind.count > 0 {
			ks.backlog.judged(k.kind, needs[i])
		}
	}
	ks.backlog.review(afresh)
	ks.changed = true
}

// search reads one page for chunks of a rank that the backlog lacks.
func (ks *kinds) search(rank int) error {
	after := lockedOn(ks, func(b *backlog) honeyant.ChunkID { return b.searchFrom(rank) })
	found := false
	last, end, err := ks.feed.Scan(after, feedPage, func(c *meta.ChunkInfo) {
		ks.mu.Lock()
		defer ks.mu.Unlock()
		if k := ks.find(c); k != nil && ks.backlog.offer(c.ID, k) && k.need.rank == rank {
			found = true
		}
	})
	if err == nil {
		ks.with(func(b *backlog) { b.searched(rank, last, end, found) })
	}
	return err
}

// with calls use with the backlog, under the lock.
func (ks *kinds) with(use func(*backlog)) {
	ks.mu.Lock()
	defer ks.mu.Unlock()
	use(&ks.backlog)
}

func lockedOn[T any](ks *kinds, get func(*backlog) T) (v T) {
	ks.with(func(b *backlog) { v = get(b) })
	return v
}

func compareIDs(a, b honeyant.ChunkID) int { return bytes.Compare(a[:], b[:]) }

func lower(a, b honeyant.ChunkID) honeyant.ChunkID {
	if compareIDs(a, b) < 0 {
		return a
	}
	return b
}

func higher(a, b honeyant.ChunkID) honeyant.ChunkID {
	if compareIDs(a, b) > 0 {
		return a
	}
	return b
}
