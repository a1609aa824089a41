package trash

import (
	"math"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/placement"
	"github.com/honeyant/honeyant/rpc/wire"
)

// shortage returns how many of the held bytes must go, and the stores that are short. It keeps a
// tenth of the space free under every policy, and asks for all once less than a twentieth is free.
func (j *tender) shortage(held int64) (bytes int64, stores []honeyant.StoreID, err error) {
	m := j.o.Map()
	if held == 0 || m == nil {
		return 0, nil, nil
	}
	if j.evicted == 0 || time.Since(j.evictedAt) > reclaimLag {
		j.evicted, j.evictedAt = 0, time.Now()
	}
	// A machine that is down, or has not reported to this leader, is no reason to delete anything.
	known := *m
	known.Stores = slices.DeleteFunc(slices.Clone(m.Stores), func(s honeyant.Store) bool {
		return !m.StoreUp(s.ID) || s.Used == 0 && s.Available == 0
	})
	policies, err := meta.Policies(j.State, j.Volume)
	for _, p := range policies {
		total, free := placement.Room(&known, p.Policy)
		// The trash must also yield before new data gets fewer copies.
		copies, _ := p.Policy.Effective(len(p.Policy.Holders(known.Stores)))
		p.Policy.MinCopies = uint8(copies)
		if t, f := placement.Room(&known, p.Policy); t > 0 {
			total, free = t, f
		}
		lacks := total/10 - free - j.evicted
		if free < total/20 {
			lacks = held
		}
		if lacks <= 0 {
			continue
		}
		bytes = max(bytes, lacks)
		for _, s := range known.Stores { // with a tenth free on each store, the policy would have its tenth
			if p.Policy.Allows(&s) && s.Available <= s.Capacity/10 && !slices.Contains(stores, s.ID) {
				stores = append(stores, s.ID)
			}
		}
	}
	slices.Sort(stores)
	return min(bytes, held), stores, err
}

// bytesOn returns how many bytes of a file in the trash have a copy on one of the stores.
func (j *tender) bytesOn(ino honeyant.Ino, stores []honeyant.StoreID) (bytes int64, err error) {
	for op := (&meta.Extents{Volume: j.Volume, Ino: ino.ForSnapshot(), Length: math.MaxInt64}); ; {
		reply, _, err := meta.Eval(j.State, meta.Env{Level: wire.Newest}, op)
		if honeyant.KindOf(err) == honeyant.Stale { // it was restored meanwhile
			return 0, nil
		} else if err != nil {
			return 0, err
		}
		r, there := reply.(*meta.ExtentsReply), map[honeyant.ChunkID]bool{}
		for _, c := range r.Chunks {
			there[c.ID] = slices.ContainsFunc(c.Replicas, func(r honeyant.Replica) bool { return slices.Contains(stores, r.Store) })
		}
		for _, e := range r.Extents {
			if e.Inline == nil && there[e.Chunk] {
				bytes += int64(e.Length)
			}
		}
		if op.Offset = r.Until; op.Offset >= r.Attr.Size {
			return bytes, nil
		}
	}
}

// spared remembers up to where the entries have no data on the short stores, so that a lasting
// shortage does not read all extents every second.
type spared struct {
	stores []honeyant.StoreID
	until  uint64    // an ID
	since  time.Time // copies move, so it is forgotten after a while
}

// rereadEntries is how many entries a lasting shortage may read again in each reclaimLag.
const rereadEntries = 50_000

// evict chooses the oldest entries that free so many bytes on the short stores. more is set if it
// has stopped short of that, and of the end of the trash.
func (j *tender) evict(s *record.Trash, bytes int64, stores []honeyant.StoreID) (ids []uint64, freed int64, more bool, err error) {
	if !slices.Equal(j.spared.stores, stores) || time.Since(j.spared.since) > reclaimLag*time.Duration(1+s.Used.Files/rereadEntries) {
		j.spared = spared{stores: stores, until: j.oldest, since: time.Now()}
	}
	var files []item
	last, read := j.spared.until, 0
	err = j.scanAfter(record.TabDeleted, last, func(id uint64, d *record.Deleted) bool {
		if last, read = id, read+1; d.Bytes > 0 && !carried(d) {
			files = append(files, item{id: id, ino: d.Ino})
		}
		more = len(files) == stepEntries || read == 64*stepEntries
		return !more
	})
	for _, it := range files {
		var n int64
		if err == nil {
			n, err = j.bytesOn(it.ino, stores)
		}
		if n > 0 {
			ids, freed = append(ids, it.id), freed+n
		}
		if freed >= bytes {
			last, more = it.id, false
			break
		}
	}
	j.spared.until = last
	return ids, freed, more, err
}
