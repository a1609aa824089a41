package trash

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/placement"
)

// shortage is what the trash must give up.
type shortage struct {
	bytes  int64
	stores []honeyant.StoreID // that are short
	most   worth              // of the entries that may go
	urgent int64              // bytes up to a tenth, if less than a twentieth is free
}

// shortage keeps a tenth of the space free under every policy, and asks for all the held bytes once
// less than a twentieth is free.
func (j *tender) shortage(held int64) (short shortage, err error) {
	m := j.o.Map()
	if held == 0 || m == nil {
		return short, nil
	}
	if j.evicted == 0 || time.Since(j.evictedAt) > reclaimLag {
		j.evicted, j.evictedVersions, j.evictedAt = 0, 0, time.Now()
	}
	known := reporting(m)
	policies, err := meta.Policies(j.State, j.Volume)
	for _, p := range policies {
		total, free := roomForAllCopies(&known, p.Policy)
		lacks := total/10 - free - j.evicted
		if free < total/20 {
			lacks = held
			short.urgent = max(short.urgent, total/10-free)
		}
		if lacks <= 0 {
			continue
		}
		short.bytes = max(short.bytes, lacks)
		for _, s := range known.Stores { // with a tenth free on each store, the policy would have its tenth
			if p.Policy.Allows(&s) && s.Available <= s.Capacity/10 && !slices.Contains(short.stores, s.ID) {
				short.stores = append(short.stores, s.ID)
			}
		}
	}
	if short.bytes == 0 {
		return j.repairShortage(&known), err
	}
	slices.Sort(short.stores)
	short.bytes, short.most = min(short.bytes, held), deletion
	return short, err
}

// reporting leaves out the stores that are down, or have not reported to this leader. They are no
// reason to delete anything.
func reporting(m *honeyant.Map) honeyant.Map {
	known := *m
	known.Stores = slices.DeleteFunc(slices.Clone(m.Stores), func(s honeyant.Store) bool {
		return !m.StoreUp(s.ID) || s.Used == 0 && s.Available == 0
	})
	return known
}

// roomForAllCopies is placement.Room up to where new data would get fewer copies.
func roomForAllCopies(m *honeyant.Map, p honeyant.Policy) (total, free int64) {
	all := p
	copies, _ := p.Effective(len(p.Holders(m.Stores)))
	all.MinCopies = uint8(copies)
	if total, free = placement.Room(m, all); total > 0 {
		return total, free
	}
	return placement.Room(m, p)
}

// Room returns the space by which the trash yields, under the policy that has the smallest part
// free. total is 0 if no store has reported.
func (b Bin) Room(m *honeyant.Map) (total, free int64, err error) {
	if m == nil {
		return 0, 0, nil
	}
	known, least := reporting(m), math.Inf(1)
	policies, err := meta.Policies(b.State, b.Volume)
	for _, p := range policies {
		t, f := roomForAllCopies(&known, p.Policy)
		if part := float64(f) / float64(t); t > 0 && part < least {
			total, free, least = t, f, part
		}
	}
	return total, free, err
}

// repairRoom is the part of a store that is freed for a repair that waits.
const repairRoom = 4

// repairShortage makes room for a further copy of files. Only versions go for that.
func (j *tender) repairShortage(m *honeyant.Map) shortage {
	short := shortage{most: lastVersion}
	if j.o.RoomWanted == nil {
		return short
	}
	for _, id := range j.o.RoomWanted() {
		if s, known := m.Store(id); known && s.Available < s.Capacity/repairRoom {
			short.bytes = max(short.bytes, s.Capacity/repairRoom-s.Available-j.evicted)
			short.stores = append(short.stores, id)
		}
	}
	return short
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
	until  sieve
	census census
	since  time.Time // copies move, so it is forgotten after a while
}

// rereadEntries is how many entries a lasting shortage may read again in each reclaimLag.
const rereadEntries = 50_000

// urgency is a time in which less than a twentieth is free.
type urgency struct {
	since    time.Time
	versions int64          // bytes of the versions that were purged since
	freed    int64          // of all entries
	pressed  map[party]bool // those who give up all
}

// Writers may be waiting, so deletions are spared only for so long:
const (
	searchPatience  = 4 * time.Second  // while versions are looked for, or on their way to the trash
	earlierPatience = 8 * time.Second  // while enough had gone before, whose space may be used up
	freePatience    = 24 * time.Second // while enough of them have gone
)

// yield purges what frees the stores that are short of space.
func (j *tender) yield(ctx context.Context, p *worker.Pace, s *record.Trash) (more bool, err error) {
	short, err := j.shortage(int64(s.Used.Bytes))
	j.noteShortage(short)
	if err != nil || short.bytes <= 0 {
		return false, err
	}
	if !slices.Equal(j.spared.stores, short.stores) || time.Since(j.spared.since) > reclaimLag*time.Duration(1+s.Used.Files/rereadEntries) {
		oldest := j.sifted[deletion]
		j.spared = spared{stores: short.stores, until: sieve{oldest, oldest, oldest}, since: time.Now()}
		j.spared.census = census{counted: j.spared.until, parties: map[party]*holding{}}
	}
	levies, more, err := j.levies(short)
	for _, l := range levies[:min(len(levies), stepParties)] {
		short.bytes = l.bytes
		again, err := j.collect(ctx, p, l.from, short)
		if err != nil {
			return false, err
		}
		more = more || again
	}
	return more, err
}

// collect purges the entries of a party, or of all if from is nil, in the order of their worth.
func (j *tender) collect(ctx context.Context, p *worker.Pace, from *holding, short shortage) (more bool, _ error) {
	for most := olderVersion; most <= short.most && short.bytes > 0; most++ {
		if more && (short.urgent == 0 || time.Since(j.urgent.since) < searchPatience) {
			break
		}
		if most == deletion && j.versionsMayDo(short) {
			break
		}
		freed, again, err := j.evict(ctx, p, from, most, short)
		if err != nil {
			j.spared = spared{}
			return false, err
		}
		more = more || again
		short.bytes -= freed
		j.urgent.freed += freed
		if from != nil && most == deletion && !again && short.bytes > 0 {
			from.bytes = 0 // the rest has left, or lies on other stores
			more = true
		}
		if most < deletion {
			j.urgent.versions += freed
			j.evictedVersions += freed
		}
	}
	return more, nil
}

func (j *tender) noteShortage(short shortage) {
	if short.most != deletion {
		j.shortSince = time.Time{}
	} else if j.shortSince.IsZero() {
		j.shortSince = time.Now()
	}
	if short.urgent == 0 {
		if !j.urgent.since.IsZero() && (j.urgent.freed > j.earlier.freed || time.Since(j.earlier.since) > reclaimLag) {
			j.earlier = j.urgent
		}
		j.urgent = urgency{}
	} else if j.urgent.since.IsZero() {
		j.urgent = urgency{since: time.Now(), pressed: map[party]bool{}}
		j.spared.until[lastVersion] = j.spared.until[deletion] // names may exist again by now
		for _, h := range j.spared.census.parties {
			h.until[lastVersion] = h.until[deletion]
		}
	}
}

// versionsMayDo reports whether a shortage may end soon without the loss of a deletion.
func (j *tender) versionsMayDo(short shortage) (may bool) {
	switch waited := time.Since(j.urgent.since); {
	case waited < freePatience && j.urgent.versions >= short.urgent:
		return true
	case waited < earlierPatience && j.evictedVersions >= short.urgent:
		return true
	case time.Since(j.shortSince) >= searchPatience:
		return false
	}
	// What a rename replaces is an orphan for some seconds.
	err := j.scan(record.TabOrphan, func(_ uint64, d *record.Deleted) bool {
		may = time.Since(d.At.Std()) < 2*searchPatience
		return !may
	})
	return may || err != nil
}

// evict purges the oldest entries of at most a worth that relieve a shortage. more is that of sift.
func (j *tender) evict(ctx context.Context, p *worker.Pace, from *holding, most worth, short shortage) (freed int64, more bool, err error) {
	var ids []uint64
	until := &j.spared.until
	if from != nil {
		until = &from.until
	}
	more, err = j.sift(until, most, true, func(c *candidate) (bool, error) {
		holder := j.holdingOf(&c.item)
		if from != nil && holder != from {
			return false, nil
		}
		n, err := j.bytesOn(c.ino, short.stores)
		if n > 0 {
			ids, freed = append(ids, c.id), freed+n
			holder.bytes -= j.spared.census.countedOf(c)
		}
		return freed >= short.bytes, err
	})
	if err != nil {
		return 0, false, err
	}
	j.evicted += freed
	return freed, more, j.drop(ctx, p, ids, record.EarlyStores, "stores", short.stores, "bytes", freed)
}
