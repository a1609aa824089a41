package maintenance_test

import (
	"bytes"
	"context"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/internal/scaletest"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// metered is a rig that counts the chunk records that are read, and the replicas that stores list.
type metered struct {
	*rig
	reads, listed atomic.Int64
	busy          func(on honeyant.StoreID, shelf int) // runs before and after each listing
}

// meteredDB is the leader's database.
type meteredDB struct {
	kv.DB
	m *metered
}

func (d meteredDB) Get(key []byte) ([]byte, bool, error) {
	if key[0] == record.TabChunk {
		d.m.reads.Add(1)
	}
	return d.DB.Get(key)
}

func (d meteredDB) Scan(lower, upper []byte, fn func(k, v []byte) bool) error {
	return d.DB.Scan(lower, upper, func(k, v []byte) bool {
		if bytes.HasPrefix(k, []byte{record.TabChunk}) {
			d.m.reads.Add(1)
		}
		return fn(k, v)
	})
}

type meteredStores struct {
	*stores
	m *metered
}

func (s meteredStores) Bucket(ctx context.Context, on honeyant.StoreID, n int) ([]chunk.Info, error) {
	if s.m.busy != nil {
		s.m.busy(on, n)
		defer s.m.busy(on, n)
	}
	list, err := s.stores.Bucket(ctx, on, n)
	s.m.listed.Add(int64(len(list)) + 1)
	return list, err
}

// meter makes n machines, and chunks with copies on each two neighbours of the first three.
func meter(t *testing.T, n, chunks int, test func(*metered)) {
	synctest.Test(t, func(t *testing.T) {
		m, log := &metered{}, metatest.NewReplicas(t)
		state, err := meta.OpenState(meteredDB{kvtest.NewMem(), m})
		if err != nil {
			t.Fatal(err)
		}
		log.States = []*meta.State{state}
		m.rig = newRig(t, log, n)
		m.o.Chunks, m.o.Applied = meteredStores{m.stores, m}, func() uint64 { i, _ := state.AppliedIndex(); return i }
		m.o.Steer = only("heal", "inventory", "balance", "tier")
		for left := chunks; left > 0; left -= 200 {
			commit := &meta.Commit{Volume: 1, Ino: m.ino}
			for i := range min(left, 200) {
				ref := m.stored(honeyant.StoreID(1+i%3), honeyant.StoreID(1+(i+1)%3))
				commit.Chunks, commit.Extents = append(commit.Chunks, ref), append(commit.Extents, extentOf(ref))
			}
			m.ok(commit)
		}
		test(m)
	})
}

// during returns what f costs.
func (m *metered) during(f func()) scaletest.Costs {
	reads, listed := m.reads.Load(), m.listed.Load()
	f()
	return scaletest.Costs{"records read": float64(m.reads.Load() - reads), "replicas listed": float64(m.listed.Load() - listed)}
}

var chunkSizes = scaletest.Sizes{Unit: "chunks", Short: 1200, Full: 30_000, Synthesised: "the stores, which are tables in memory"}

// Half an hour of light use, with a machine that restarts, a stray copy, stores that cannot be
// evened out, and a census. Each inventory meets a write in progress.
func TestScaleLightUse(t *testing.T) {
	scaletest.Flat(t, chunkSizes, func(t *testing.T, size int) (costs scaletest.Costs) {
		meter(t, 3, size, func(m *metered) {
			m.o.Map = func() *honeyant.Map {
				now := m.theMap()
				for i := range now.Stores {
					now.Stores[i].Used, now.Stores[i].Available = 1<<30, 1<<20
				}
				now.Stores[0].Used = 0
				return now
			}
			m.stores.put(1, honeyant.NewChunkID(1, 99, 1))
			m.start()
			time.Sleep(2 * time.Minute)
			costs = m.during(func() {
				for i := range 200 {
					ref := m.stored(1, 2)
					time.Sleep(9 * time.Second)
					m.commit(ref)
					if i == 100 {
						m.set(3, honeyant.NodeDown)
						m.eventually("the count", 2*time.Second, func() bool { return m.jobs.State().Short == uint64(size/200*133) })
						m.set(3, honeyant.NodeUp)
					}
				}
				if census, err := m.jobs.Census(m.t.Context(), m.theMap()); err != nil || census.Live != int64(size+200)<<20 || census.Copies != 2*census.Live {
					t.Errorf("%+v, %v", census, err)
				}
			})
			if st := m.jobs.State().Inventory; time.Since(st.At) > 11*time.Minute || st.Replicas < uint64(2*size+200) || costs["replicas listed"] > 0 {
				t.Errorf("%+v, %v", st, costs)
			}
		})
		return costs
	})
}

// A repair reads each chunk a few times, however often its queue is filled, and its memory does
// not follow the colony.
func TestScaleRepair(t *testing.T) {
	sizes := chunkSizes
	sizes.Short = 800
	scaletest.Flat(t, sizes, func(t *testing.T, size int) (costs scaletest.Costs) {
		meter(t, 3, size, func(m *metered) {
			fixed := m.theMap()
			fixed.Nodes[0].State = honeyant.NodeOut
			m.o.Map = func() *honeyant.Map { return fixed }
			m.o.Steer = only("heal") // in a long repair the inventory would begin too, with a scan of its own
			heap, seconds := heapInUse(), 0.0
			costs = m.during(func() {
				m.start()
				time.Sleep(time.Millisecond)
				if more := heapInUse() - heap; more > 8<<20 {
					t.Errorf("the jobs hold %d bytes", more)
				}
				seconds = scaletest.Processor(func() {
					m.eventually("the repair", time.Hour, func() bool { st := m.jobs.State(); return st.Scanned && st.Short == 0 })
				})
			})
			if len(m.stores.copied) != size/200*133 || costs["records read"] > float64(7*size) {
				t.Errorf("%d copies, %v", len(m.stores.copied), costs)
			}
			costs = scaletest.Costs{"records read for each chunk": costs["records read"] / float64(size)}
			t.Logf("%.0f µs of processor for each copy", seconds*1e6/float64(len(m.stores.copied)))
		})
		return costs
	})
}

func heapInUse() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// A repair that cannot succeed costs little, and goes on when it can.
func TestHopelessRepairRests(t *testing.T) {
	meter(t, 3, 3000, func(m *metered) {
		var tries atomic.Int64
		m.stores.setHook(func(op string, _ honeyant.StoreID, _ honeyant.ChunkID) error {
			tries.Add(1)
			return honeyant.E("test", honeyant.Unavailable, "", nil)
		})
		m.o.Steer = only("heal")
		m.set(1, honeyant.NodeOut)
		m.start()
		time.Sleep(10 * time.Second)
		if st := m.jobs.State(); st.Stuck == "" || tries.Load() > int64(st.Pending) {
			t.Errorf("%d tries, %+v", tries.Load(), st)
		}
		m.stores.setHook(nil)
		m.eventually("the repair", time.Minute, func() bool { st := m.jobs.State(); return st.Short == 0 && st.Stuck == "" })
	})
}

// One round finds all missing and stray copies while others come and go in the same shelves, with
// one scan for all stores.
func TestInventoryFindsAllWithOneScan(t *testing.T) {
	const size, lost = 6000, 30
	meter(t, 3, size, func(m *metered) {
		m.o.Steer = only("inventory")
		dead := m.ok(&meta.OpenSession{Node: 1, Name: "gone"}).(*meta.SessionReply).Session
		m.ok(&meta.CloseSession{Session: dead})
		m.start()
		time.Sleep(2 * time.Minute)
		for i := range uint64(lost) {
			id := honeyant.NewChunkID(1, 0, 1+i*7)
			r := m.chunk(id).Chunk.Replicas[i%2]
			m.stores.Delete(m.t.Context(), r.Store, id, r.Generation)
			m.stores.put(r.Store, honeyant.NewChunkID(1, dead, i+1))
		}
		m.busy = func(on honeyant.StoreID, n int) {
			for chunk.BucketOf(honeyant.NewChunkID(1, 0, m.next+1)) != n {
				m.next++
			}
			m.write(on, 1+on%3)
		}
		round := func() maintenance.InventoryState {
			m.jobs.TakeStock()
			time.Sleep(5 * time.Second)
			return m.jobs.State().Inventory
		}
		var st maintenance.InventoryState
		if costs := m.during(func() { st = round() }); st.Missing != lost || st.Unknown != lost || costs["records read"] > 1.5*size {
			t.Errorf("%+v, %v", st, costs)
		}
		if costs := m.during(func() { st = round() }); st.Missing != 0 || st.Bad != lost || st.Unknown != lost || costs["records read"] > size/2 {
			t.Errorf("the next round: %+v, %v", st, costs)
		}
	})
}

// A stray that the metadata come to list, and that the store then loses, makes the same difference.
func TestStrayThatGoesMissing(t *testing.T) {
	run(t, 2, func(r *rig) {
		ref := r.stored(1, 2)
		r.o.Steer = only("inventory")
		r.start()
		time.Sleep(5 * time.Minute)
		r.commit(ref)
		r.stores.Delete(t.Context(), 1, ref.ID, ref.Replicas[0].Generation)
		r.eventually("the report", 12*time.Minute, func() bool { return r.jobs.State().Inventory.Missing == 1 })
	})
}

// A repair that is cut short leaves many copies that nobody lists. They need no person, unless
// their chunks lack a copy.
func TestLeftoversOfARepairGo(t *testing.T) {
	meter(t, 4, 300, func(m *metered) {
		for i := range uint64(300) {
			m.stores.put(4, honeyant.NewChunkID(1, 0, i+1))
		}
		m.o.Quarantine, m.o.Steer = 15*time.Minute, only("inventory")
		m.set(1, honeyant.NodeDown)
		m.start()
		if time.Sleep(time.Hour); m.stores.count(4) != 300 || m.jobs.State().Inventory.Refused == "" {
			t.Errorf("%d left, %+v", m.stores.count(4), m.jobs.State().Inventory)
		}
		m.set(1, honeyant.NodeUp)
		if time.Sleep(time.Hour); m.stores.count(4) != 0 || !m.well(2) {
			t.Errorf("%d left, %+v", m.stores.count(4), m.jobs.State().Inventory)
		}
	})
}

// A chunk that lacks a copy does not wait for the rest of a drain, and a pause stops the copying.
func TestRepairOvertakesADrain(t *testing.T) {
	meter(t, 4, 300, func(m *metered) {
		m.o.Chunks = slowCopies{m.o.Chunks}
		m.ok(&meta.UpdateStore{ID: 1, State: honeyant.StoreDraining})
		m.start()
		m.jobs.Workers().SetPace("balance", 50)
		time.Sleep(5 * time.Second)
		id := m.write(2)
		m.eventually("the second copy", 2*time.Second, func() bool { return len(m.on(id)) == 2 })
		m.jobs.Workers().SetPace("balance", 0)
		time.Sleep(3 * time.Second)
		m.jobs.Workers().Pause("heal")
		time.Sleep(3 * time.Second)
		left := m.stores.count(1)
		if time.Sleep(time.Minute); left == 0 || m.stores.count(1) != left {
			t.Errorf("%d chunks at the pause, then %d", left, m.stores.count(1))
		}
	})
}

// only pauses all jobs but some.
func only(names ...string) func(worker.Job) (bool, float64) {
	return func(j worker.Job) (bool, float64) { return !slices.Contains(names, j.Name), j.Pace }
}
