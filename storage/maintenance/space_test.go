package maintenance_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/scaletest"
	"github.com/honeyant/honeyant/meta"
)

// runLevels runs a test on new data, and on data from before chunks listed their extents.
func runLevels(t *testing.T, n int, test func(r *rig)) {
	for _, level := range []wire.Level{wire.Third, wire.Newest} {
		t.Run(fmt.Sprint("level=", level), func(t *testing.T) {
			runFrom(t, level, n, test)
		})
	}
}

func (r *rig) space() *meta.SpaceReply {
	r.t.Helper()
	return r.ok(&meta.GetSpace{Volume: 1}).(*meta.SpaceReply)
}

// thinned makes a pack of ten files, and deletes some.
func (c *content) thinned(name string, deleted int) honeyant.ChunkID {
	id := c.pack(name, 10)
	for i := range deleted {
		c.unlink(fmt.Sprint(name, i))
	}
	return id
}

// What level 3 has left is rewritten as well: more than one step of the index holds.
func TestRepackFromAFifth(t *testing.T) {
	runFrom(t, wire.Third, 3, func(r *rig) {
		c := newContent(r, 1)
		scattered(c, 5000)
		c.thinned("old", 3)
		r.start()
		c.thinned("new", 3)
		stays := c.thinned("stays", 2)
		r.eventually("rewritten", 4*time.Minute, func() bool { return r.packs().Rewritten == 2 })
		r.eventually("deleted", 2*time.Minute, func() bool { return r.dead() == 0 })
		if s := r.space(); s.Waste != 2*fileSize || s.Dead != 0 || r.chunk(stays).Dead {
			t.Errorf("%+v", s)
		}
		c.check()
	})
}

// The lengths of this chunk's extents add up to all of it, but they cover less than a third.
func TestRepackSeesThroughClones(t *testing.T) {
	run(t, 3, func(r *rig) {
		c := newContent(r, 1)
		c.pack("a", 10)
		for i := range 7 {
			c.clone("a9", fmt.Sprint("clone", i))
			c.unlink(fmt.Sprint("a", i))
		}
		r.start()
		r.eventually("rewritten", 4*time.Minute, func() bool { return r.packs().Rewritten == 1 && r.sparse() == 0 })
		if s := r.space(); s.Chunks != 3*fileSize || s.Waste != 0 {
			t.Errorf("%+v", s)
		}
		c.check()
	})
}

func TestRepackLetsABusyChunkBecomeHalfEmpty(t *testing.T) {
	run(t, 3, func(r *rig) {
		c := newContent(r, 1)
		id := c.thinned("a", 3)
		r.start()
		for i := range 10 {
			c.cut("a9", fileSize-1-i)
			<-time.After(time.Minute + time.Second)
		}
		if r.chunk(id).Dead {
			t.Fatal("rewritten while it changes")
		}
		c.unlink("a3")
		c.unlink("a4")
		r.eventually("rewritten", 20*time.Second, func() bool { return r.chunk(id).Dead })
	})
}

// Two stores have room for one and a half rewritten chunks. The job never overfills them.
func TestRepackOnAFullDisk(t *testing.T) {
	run(t, 2, func(r *rig) {
		const packs = 100
		c := newContent(r, 1)
		for n := range packs {
			c.thinned(fmt.Sprintf("p%d-", n), 3)
		}
		const capacity = (packs + 1) * 10 * fileSize
		free := func() (left int64) {
			r.stores.mu.Lock()
			defer r.stores.mu.Unlock()
			for id := range r.stores.held[1] {
				left -= int64(r.stores.sums[id].Length)
			}
			return capacity + left
		}
		r.o.Map = func() *honeyant.Map {
			m := r.theMap()
			m.Stores = slices.Clone(m.Stores)
			for i := range m.Stores {
				m.Stores[i].Capacity, m.Stores[i].Available = capacity, free()
			}
			return m
		}
		r.start()
		r.eventually("all is rewritten", 15*time.Minute, func() bool {
			if free() < 0 {
				t.Fatalf("%d bytes are free", free())
			}
			return r.packs().Rewritten == packs
		})
		c.check()
	})
}

// scattered adds extents that need no rewrite.
func scattered(c *content, extents int) {
	const each = 1000
	for n := range extents / each {
		c.r.next++
		id := honeyant.NewChunkID(1, 0, c.r.next)
		ref, _ := c.put(id, make([]byte, each), []honeyant.StoreID{1, 2})
		op := &meta.Commit{Volume: 1, Ino: c.r.ino, Chunks: []honeyant.ChunkRef{ref}}
		for i := range uint32(each) {
			op.Extents = append(op.Extents, honeyant.Extent{Offset: uint64(n)<<21 + 2*uint64(i), Length: 1, Chunk: id, ChunkOffset: i})
		}
		c.r.ok(op)
	}
}

// searches counts the calls that read extents. Each reads some 8,000 at most.
type searches struct {
	meta.Doer
	n *atomic.Int64
}

func (d searches) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	switch op.(type) {
	case *meta.FindExtents, *meta.FindFragments, *meta.IndexExtents:
		d.n.Add(1)
	}
	return d.Doer.Do(ctx, op)
}

func TestScaleRewritesFollowChanges(t *testing.T) {
	sizes := scaletest.Sizes{Unit: "extents", Short: 4000, Full: 100_000, Synthesised: "stores, and extents of one byte"}
	scaletest.Flat(t, sizes, func(t *testing.T, size int) (costs scaletest.Costs) {
		run(t, 3, func(r *rig) {
			c := fragmentedRig(r, 1, 1)
			scattered(c, size)
			var calls atomic.Int64
			r.o.Meta = struct {
				searches
				meta.ChunkWatcher // as in the daemon; without it, the healer polls all chunks
			}{searches{r.o.Meta, &calls}, r.o.Meta.(meta.ChunkWatcher)}
			r.start()
			<-time.After(10 * time.Minute)
			r.stop()
			calls.Store(0)
			r.start() // a new leader does not begin with a scan either
			took := scaletest.Processor(func() {
				for n := range 40 {
					if c.overwrite("db", len(c.files["db"]), 100); n%10 == 0 {
						c.thinned(fmt.Sprintf("p%d-", n), 3)
					}
					<-time.After(15 * time.Second)
				}
				r.eventually("rewritten", 5*time.Minute, func() bool { return c.extents("db") == 1 && r.packs().Rewritten == 4 })
			})
			costs = scaletest.Costs{"searches": float64(calls.Load()), scaletest.Seconds: took}
		})
		return costs
	})
}
