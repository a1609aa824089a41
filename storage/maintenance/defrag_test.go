package maintenance_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

const page = 8 << 10

// fragmentedRig returns a rig's content with the file "db" of so many pages, each in its own chunk.
func fragmentedRig(r *rig, seed uint64, pages int) *content {
	var changes atomic.Uint64
	r.o.Changes = func() uint64 { return changes.Add(1) }
	c := newContent(r, seed)
	r.ok(&meta.Make{Volume: 1, Parent: honeyant.RootIno, Name: "db", Mode: honeyant.ModeFile | 0o644})
	for _, n := range c.rng.Perm(pages) {
		c.overwrite("db", n*page, page)
	}
	return c
}

func (c *content) extents(file string) int {
	c.r.t.Helper()
	return len(c.r.ok(&meta.Extents{Volume: 1, Ino: c.ino(file), Length: 1 << 30}).(*meta.ExtentsReply).Extents)
}

func TestDefrag(t *testing.T) {
	runLevels(t, 3, func(r *rig) {
		c := fragmentedRig(r, 1, 300)
		before := r.ok(&meta.GetAttr{Volume: 1, Ino: c.ino("db")}).(*meta.AttrReply).Attr
		r.start()
		r.eventually("an extent for each 2 MiB", 3*time.Minute, func() bool { return c.extents("db") == 2 })
		c.check()
		if now := r.ok(&meta.GetAttr{Volume: 1, Ino: c.ino("db")}).(*meta.AttrReply).Attr; now != before {
			t.Errorf("the file has changed: %+v, was %+v", now, before)
		}
		r.eventually("the old chunks are deleted", 3*time.Minute, func() bool { return r.dead() == 0 })
		if use := r.ok(&meta.StatFS{Volume: 1}).(*record.StatFS); use.Chunks != 2 || use.ChunkBytes != 300*page {
			t.Errorf("%+v", use)
		}
		for n := range 7 { // too few to copy 2 MiB for
			c.overwrite("db", (1+30*n)*page, page)
		}
		<-time.After(10 * time.Minute)
		if n := c.extents("db"); n != 16 {
			t.Errorf("%d extents", n)
		}
	})
}

func TestDefragWaits(t *testing.T) {
	runLevels(t, 3, func(r *rig) {
		const pages = 40
		c := fragmentedRig(r, 2, pages)
		untouched := func(why string, each func()) {
			t.Helper()
			for range 12 {
				each()
				<-time.After(25 * time.Second)
			}
			if n := c.extents("db"); n != pages {
				t.Fatalf("%d extents although %s", n, why)
			}
		}
		var full atomic.Bool
		r.o.Map = func() *honeyant.Map {
			m := r.theMap()
			if full.Load() {
				m.Stores = slices.Clone(m.Stores)
				m.Stores[1].Available, m.Stores[2].Available = pages*page-1, pages*page-1
			}
			return m
		}
		r.start()
		untouched("the range is busy", func() { c.overwrite("db", c.rng.IntN(pages)*page, page) })
		r.set(3, honeyant.NodeDown)
		untouched("a store is down", func() {})
		full.Store(true)
		r.set(3, honeyant.NodeUp)
		untouched("only one store has room", func() {})
		c.clone("db", "clone")
		full.Store(false)
		untouched("a clone shares the bytes", func() {})
		c.unlink("clone")
		r.eventually("one extent", 5*time.Minute, func() bool { return c.extents("db") == 1 })
		c.check()
	})
}

// A session may add extents to a chunk until its low-water mark has passed it (rule 10).
func TestDefragLeavesUnsettledChunks(t *testing.T) {
	runLevels(t, 2, func(r *rig) {
		c := fragmentedRig(r, 3, 40)
		live := r.ok(&meta.OpenSession{Node: 1, Name: "mount"}).(*meta.SessionReply).Session
		id, data := honeyant.NewChunkID(1, live, 7), c.random(2*page)
		ref, _ := c.put(id, data, []honeyant.StoreID{1, 2})
		for n := range 2 {
			op := &meta.Commit{Volume: 1, Ino: c.ino("db"), Chunks: []honeyant.ChunkRef{ref}, LowWater: 7,
				Extents: []honeyant.Extent{{Offset: uint64(n * page), Length: page, Chunk: id, ChunkOffset: uint32(n * page)}}}
			if _, err := r.leader.Do(r.t.Context(), meta.Call{Session: live, Slot: 1, Seq: uint64(1 + n), Op: op}); err != nil {
				t.Fatal(err)
			}
			copy(c.files["db"][n*page:], data[n*page:][:page])
			if n == 0 {
				r.start()
				r.eventually("the others are merged", 5*time.Minute, func() bool { return c.extents("db") == 2 })
			}
		}
		c.check()
	})
}

// intercepted calls around for the operations of a rewrite.
type intercepted struct {
	meta.Doer
	around func(do func() error) error
}

func (d intercepted) Do(ctx context.Context, op meta.Op) (reply meta.Reply, err error) {
	switch op.(type) {
	case *meta.FindFragments, *meta.Repack, *meta.MergeExtents:
		if failed := d.around(func() error { reply, err = d.Doer.Do(ctx, op); return err }); failed != nil {
			return nil, failed
		}
		return reply, nil
	}
	return d.Doer.Do(ctx, op)
}

// slowChunks makes a scan take time for each chunk that it looks up, and counts the scans.
type slowChunks struct {
	meta.Doer
	scans *atomic.Int64
}

func (d slowChunks) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	reply, err := d.Doer.Do(ctx, op)
	if r, ok := reply.(*meta.FragmentsReply); ok && err == nil {
		d.scans.Add(1)
		<-time.After(time.Duration(len(r.Chunks)) * 10 * time.Millisecond)
	}
	return reply, err
}

// The pause between scans grows with their cost. A busy file must not lengthen it.
func TestDefragFollowsTheLastWriteSoon(t *testing.T) {
	runLevels(t, 3, func(r *rig) {
		const pages = 250
		c := fragmentedRig(r, 4, pages)
		r.o.Meta = slowChunks{r.o.Meta, new(atomic.Int64)}
		r.start()
		for range 8 {
			c.overwrite("db", c.rng.IntN(pages)*page, page)
			<-time.After(25 * time.Second)
		}
		r.eventually("one extent", 3*time.Minute, func() bool { return c.extents("db") == 1 })
		c.check()
	})
}

func TestDefragRestsBesideSharedFragments(t *testing.T) {
	run(t, 3, func(r *rig) {
		c := fragmentedRig(r, 5, 40)
		c.clone("db", "clone")
		var changes atomic.Uint64
		var scans atomic.Int64
		r.o.Changes, r.o.Meta = changes.Load, slowChunks{r.o.Meta, &scans}
		r.o.Applied = func() uint64 { return uint64(len(r.log.Log())) } // measuring marks the window again
		r.start()
		<-time.After(5 * time.Minute)
		before := scans.Load()
		<-time.After(time.Hour)
		if now := scans.Load(); before == 0 || now != before {
			t.Errorf("%d scans in five minutes, and %d an hour later", before, now)
		}
		c.unlink("clone")
		changes.Add(1)
		r.eventually("one extent", 3*time.Minute, func() bool { return c.extents("db") == 1 })
	})
}

// behindShared shows a scan so many ranges that cannot move, before those of the real files.
type behindShared struct {
	meta.Doer
	ranges uint64
}

func (d behindShared) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	scan, ok := op.(*meta.FindFragments)
	if !ok || scan.From != 0 || scan.Offset == d.ranges {
		return d.Doer.Do(ctx, op)
	}
	r := &meta.FragmentsReply{}
	if r.Offset = scan.Offset + 1; !scan.Movable {
		r.Found = []meta.PlacedExtent{{Offset: scan.Offset, Length: page}}
	}
	return r, nil
}

func TestDefragPassesManySharedFragments(t *testing.T) {
	run(t, 3, func(r *rig) {
		c := fragmentedRig(r, 6, 40)
		r.o.Meta = behindShared{r.o.Meta, 40_000} // more than the job remembers
		r.start()
		r.eventually("one extent", 5*time.Minute, func() bool { return c.extents("db") == 1 })
		c.check()
	})
}

// The leader dies at each step of a rewrite, before or after it. The next one finishes the work.
func TestDefragCrash(t *testing.T) {
	const steps = 9 // two scans, the chunks, two writes, two checks, Repack, MergeExtents
	for cut := 2; cut < 2*(steps+1); cut++ {
		t.Run(fmt.Sprintf("step=%d,done=%t", cut/2, cut%2 == 0), func(t *testing.T) {
			runLevels(t, 3, func(r *rig) {
				c, whole := fragmentedRig(r, uint64(cut), 20), r.o.Meta
				crash := &crashing{left: cut / 2, done: cut%2 == 0, dead: make(chan struct{})}
				r.o.Meta = intercepted{whole, crash.step}
				r.stores.setHook(func(op string, _ honeyant.StoreID, _ honeyant.ChunkID) error {
					if op != "write" && op != "verify" {
						return nil
					}
					return crash.step(func() error { return nil })
				})
				r.start()
				select {
				case <-crash.dead:
				case <-time.After(10 * time.Minute):
					t.Fatal("the rewrite has fewer steps")
				}
				r.stop()
				r.stores.setHook(nil)
				c.check()
				r.o.Meta = whole
				r.start()
				r.eventually("rewritten", 10*time.Minute, func() bool { return c.extents("db") == 1 && r.dead() == 0 })
				c.check()
			})
		})
	}
}

// Files are overwritten, cut, cloned and deleted between the steps of a rewrite.
func TestDefragRace(t *testing.T) {
	for seed := range uint64(20) {
		run(t, 3, func(r *rig) {
			c, calls, done := fragmentedRig(r, seed, 60), 0, make(chan struct{})
			changing := syncx.New(1) // repack may call beside defrag
			r.o.Meta = intercepted{r.o.Meta, func(do func() error) error {
				err := do()
				changing <- struct{}{}
				defer changing.Give()
				if calls++; calls == 5 {
					close(done)
				}
				for range c.rng.IntN(3) { // after the second scan, the chunks, and Repack
					if names := slices.Sorted(maps.Keys(c.files)); calls >= 2 && calls <= 4 && len(names) > 0 {
						c.changeOne(names[c.rng.IntN(len(names))], c.rng.Int())
					}
				}
				return err
			}}
			r.start()
			<-done
			r.stop()
			c.check()
		})
	}
}
