package backup_test

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/scaletest"
	"github.com/honeyant/honeyant/storage/backup"
)

// links returns how long the chain of a backup is.
func (c *colony) links(k *backup.Kept) int {
	if k.Base == 0 {
		return 1
	}
	all := c.list().All()
	return 1 + c.links(&all[slices.IndexFunc(all, func(b backup.Kept) bool { return b.Number == k.Base })])
}

// Whatever happens between and during them, each backup and recovery point restores exactly the
// state that it was made of.
func TestChainsRestoreTheState(t *testing.T) {
	seed, steps := rand.Uint64(), 400
	if testing.Short() {
		seed, steps = 1465092630228414281, 70
	}
	t.Log("seed", seed)
	inColony(t, 3, func(c *colony) {
		c.rand, c.digests = rand.New(rand.NewPCG(seed, 0)), true
		c.grow(2500)
		c.meddle = func() { c.change(1) }
		c.lead()
		longest := 0
		for step := range steps {
			c.set(func() { c.down, c.tight, c.budget = 0, false, -1 })
			c.change([]int{0, 0, 1, 3, 10, 30, 150}[c.rand.IntN(7)])
			failing := false
			switch c.rand.IntN(20) {
			case 0:
				c.lead()
			case 1, 2:
				c.set(func() { c.budget, failing = c.rand.IntN(40), true })
			case 3:
				c.set(func() { c.down = honeyant.StoreID(1 + c.rand.IntN(3)) })
			case 4:
				c.set(func() { c.tight = true })
			case 5:
				c.must(c.watcher.Replace(func() error { return nil }))
			case 6:
				c.grow(40)
			}
			var k *backup.Kept
			var err error
			if c.rand.IntN(3) == 0 {
				if err = c.point(); err == nil {
					k = &c.list().PointAt(osaka).Kept
				}
			} else {
				k = c.hour()
			}
			if k == nil {
				if !failing {
					c.t.Fatalf("step %d: no backup: %v %s", step, err, c.maker.Problem())
				}
				continue
			}
			var holders []honeyant.StoreID
			for store := range c.far() {
				if k.In(store + 1) {
					holders = append(holders, store+1)
				}
			}
			c.wantRestores(k, holders[len(holders)-1])
			if !failing {
				c.wantRestores(k, holders[0])
			}
			if longest = max(longest, c.links(k)); longest > 8 {
				c.t.Fatalf("step %d: a chain of %d", step, longest)
			}
		}
		if longest < 3 {
			t.Errorf("the longest chain had %d links", longest)
		}
		c.set(func() { c.down, c.budget = 0, -1 })
		_, err := c.maker.Make(c.t.Context(), false)
		c.must(err)
		c.wantTidy(false)
	})
}

// Wherever a backup that takes links in stops, the listed ones stay whole, and the next one has all
// changes.
func TestChainSurvivesAFailureAtEachStep(t *testing.T) {
	inColony(t, 3, func(c *colony) {
		c.digests = true
		c.grow(1500)
		c.lead()
		c.hour()
		for budget, reached := 1, true; reached; budget += 2 {
			c.change(2)
			c.set(func() { c.budget = budget })
			made := c.hour()
			c.set(func() { reached, c.budget = c.budget == 0, -1 })
			if (made == nil) != strings.Contains(c.maker.Problem(), "failed") {
				t.Errorf("after %d steps: made %v, and it says %q", budget, made != nil, c.maker.Problem())
			}
			c.change(2)
			k := c.hour()
			c.wantRestores(k, 1)
			if k.Base == 0 || c.maker.Problem() != "" || c.list().Unfinished() != 0 {
				t.Errorf("after %d steps: base %d, %q", budget, k.Base, c.maker.Problem())
			}
			c.wantTidy(false)
		}
	})
}

// More changes than a watcher tells apart lose nothing.
func TestManyChanges(t *testing.T) {
	j, c := &backup.Watcher{}, &colony{rand: rand.New(rand.NewPCG(1, 1)), files: 1_000_000}
	m := backup.NewMaker(backup.Options{Watcher: j})
	defer m.Close()
	w, changes := m.Watch(), c.someChanges(80_000)
	err := j.Wrap(slowDB{before: func() {}}).Apply(changes)
	spans := w.Spans()
	for _, change := range changes.Changes() {
		i, _ := slices.BinarySearchFunc(spans, string(change.Key)+"\x00", func(s backup.Span, key string) int { return strings.Compare(s.Upper, key) })
		if i == len(spans) || spans[i].Lower > string(change.Key) {
			t.Fatalf("%q is in none of %d spans", change.Key, len(spans))
		}
	}
	if err != nil || len(spans) < 1<<14 || len(spans) > 1<<15 {
		t.Errorf("%d spans, %v", len(spans), err)
	}
}

type slowDB struct {
	kv.DB
	before func()
}

func (d slowDB) Apply(*kv.Batch) error { d.before(); return nil }

// A checkpoint that is made just after a watch begins lacks the batch that is on its way.
func TestWatchHasTheBatchOnItsWay(t *testing.T) {
	j := &backup.Watcher{}
	m := backup.NewMaker(backup.Options{Watcher: j})
	defer m.Close()
	var w *backup.Watch
	err := j.Wrap(slowDB{before: func() { w = m.Watch() }}).Apply(kv.BatchOf([]kv.Change{{Key: []byte("k")}}))
	if got := w.Spans(); err != nil || !slices.Equal(got, []backup.Span{{Lower: "k", Upper: "k\x00"}}) {
		t.Errorf("%q, %v", got, err)
	}
}

// A lost chunk is found within a week, or by the next leader, and the next backup makes up for it.
func TestLossInAChainIsFound(t *testing.T) {
	inColony(t, 3, func(c *colony) {
		c.digests, c.o.Every = true, 12*time.Hour
		c.grow(1500)
		c.lead()
		lose := func() *backup.Kept {
			list, err := backup.Load(c.t.Context(), c)
			c.must(err)
			full := list.Kept[slices.IndexFunc(list.Kept, func(k backup.Kept) bool { return k.Base == 0 })]
			c.set(func() { delete(c.stores[1], full.Refs[len(full.Refs)-1].ID) })
			return &full
		}
		c.hour()
		full := lose()
		time.Sleep(8*24*time.Hour + time.Hour)
		if c.list().Names(full.Refs[0].ID) && c.list().Newest().Base == full.Number {
			t.Error("the damaged backup is still built upon")
		}
		c.wantRestores(c.list().Newest(), 2)
		lose()
		c.lead()
		time.Sleep(13 * time.Hour)
		c.wantRestores(c.list().Newest(), 2)
	})
}

// A store that is down for a while gets what it has missed, not a full backup. A saved state that
// is gone, or whose disk is full, costs one full read.
func TestChainOutlastsTrouble(t *testing.T) {
	inColony(t, 3, func(c *colony) {
		c.digests = true
		c.grow(2000)
		c.lead()
		full := c.hour()
		for i, trouble := range []func(){
			func() { c.down = 2 },
			func() {},
			func() { c.down = 0 },
			func() { c.must(c.fs.RemoveAll(c.dir + "copies")) },
			func() { c.tight = true },
		} {
			c.set(trouble)
			c.change(20)
			k := c.hour()
			if i == 3 && k == nil {
				k = c.hour()
			}
			if k == nil || k.Base == 0 || k.Length > full.Length/4 {
				c.t.Fatalf("hour %d: %+v, %s", i, k, c.maker.Problem())
			}
			if i >= 2 {
				c.wantRestores(k, 2)
			}
		}
		if left := c.checkpoints(); len(left) > 0 {
			t.Errorf("on a full disk: %q", left)
		}
	})
}

// As many parts on five stores as 50 GB have, though small ones.
func TestListHasRoomFor50GB(t *testing.T) {
	inColony(t, 5, func(c *colony) {
		c.o.PartSize, c.digests = 100, true
		c.grow(19_900)
		c.maker = backup.NewMaker(c.o)
		_, err := c.maker.Make(c.t.Context(), false)
		c.must(err)
		for range 2 {
			k, err := c.maker.Make(c.t.Context(), false)
			c.must(err)
			if len(k.Refs) < 50_000_000_000/honeyant.ChunkSize || k.Copies() != 5 || len(c.list().Kept) != 2 || c.maker.Problem() != "" {
				t.Errorf("%d chunks %d times, %d backups, %q", len(k.Refs), k.Copies(), len(c.list().Kept), c.maker.Problem())
			}
		}
		c.wantRestores(c.list().Newest(), 5)
		c.must(c.point())
		c.wantRestores(&c.list().PointAt(osaka).Kept, c.far())
		if used := c.list().Used(); used > 500 {
			t.Errorf("the list takes %d bytes", used)
		}
		c.wantTidy(true)
	})
}

// slowStores take a minute for each write.
type slowStores struct{ *colony }

func (s slowStores) Write(ctx context.Context, id honeyant.ChunkID, data []byte, to []honeyant.StoreID, next func([]honeyant.StoreID) (honeyant.StoreID, bool)) (honeyant.ChunkRef, error) {
	time.Sleep(time.Minute)
	return s.colony.Write(ctx, id, data, to, next)
}

func TestBackupThatMakesProgressHasNoDeadline(t *testing.T) {
	inColony(t, 1, func(c *colony) {
		c.o.Chunks, c.o.PartSize = slowStores{c}, 100
		c.grow(500)
		c.maker = backup.NewMaker(c.o)
		began := time.Now()
		if _, err := c.maker.Make(c.t.Context(), false); err != nil || time.Since(began) < 4*time.Hour {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

var backupSizes = scaletest.Sizes{Unit: "files", Short: 1200, Full: 1_000_000, Synthesised: "two records a file, and stores in memory"}

// spend returns what work costs.
func (c *colony) spend(work func()) (_ costs, seconds float64) {
	c.set(func() { c.costs = costs{} })
	seconds = scaletest.Processor(work)
	return locked(c, &c.costs), seconds
}

func TestScaleBackupOfFewChanges(t *testing.T) {
	scaletest.Flat(t, backupSizes, func(t *testing.T, files int) scaletest.Costs {
		all := scaletest.Costs{}
		inColony(t, 3, func(c *colony) {
			c.o.PartSize = 32 << 10
			if scaletest.Full() {
				c.o.PartSize = 0
			}
			c.grow(files)
			c.lead()
			full := c.hour()
			c.must(c.point())
			for range 2 { // these hold the pages of the full ones
				c.hour()
				c.must(c.point())
			}
			const hours = 6
			repeat := func(name string, changes int, work func()) costs {
				spent, seconds := c.spend(func() {
					for range hours {
						c.change(changes)
						work()
					}
				})
				// The bytes depend on which links are taken in, so they get a bound of their own.
				t.Logf("%s at %d files: %d bytes written, %d read, %.2f processor seconds", name, files, spent.written, spent.read, seconds)
				all[name+": keys read"] = float64(spent.keys)
				if spent.written+spent.read > hours*(16<<10+changes<<11) {
					t.Errorf("%s move too many bytes", name)
				}
				return spent
			}
			idle := repeat("six idle hours", 0, func() { c.hour() })
			repeat("six hours of 20 changes", 20, func() { c.hour() })
			repeat("six points of 20 changes", 20, func() { c.must(c.point()) })
			// The share of the hours, a part that was due earlier, the manifests, and what is new.
			share := int(full.Length)*hours/(7*24) + cmp.Or(c.o.PartSize, honeyant.ChunkSize) + hours*(200+10*full.Chunks())
			if idle.verified > 3*share+idle.written {
				t.Errorf("%d bytes were read back, of %d", idle.verified, full.Length)
			}
		})
		return all
	})
}

func TestScaleFullBackupAndRestore(t *testing.T) {
	scaletest.Linear(t, backupSizes, func(t *testing.T, files int) scaletest.Costs {
		all := scaletest.Costs{}
		inColony(t, 3, func(c *colony) {
			c.o.PartSize = 0
			c.grow(files)
			c.maker = backup.NewMaker(c.o)
			spent, seconds := c.spend(func() {
				_, err := c.maker.Make(c.t.Context(), false)
				c.must(err)
				c.must(backup.Find([]backup.Store{c.stores[0]})[0].Read(nil))
			})
			all = scaletest.Costs{"keys read": float64(spent.keys), "bytes written": float64(spent.written), "bytes read": float64(spent.read + spent.verified), scaletest.Seconds: seconds}
		})
		return all
	})
}
