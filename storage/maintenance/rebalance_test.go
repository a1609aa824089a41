package maintenance_test

import (
	"context"
	"maps"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// spread returns how many points the fullest of the stores is above the emptiest.
func (r *rig) spread(room map[honeyant.StoreID]int64) int64 {
	least, most := int64(100), int64(0)
	for id, size := range room {
		percent := 100 * int64(r.stores.count(id)) / size
		least, most = min(least, percent), max(most, percent)
	}
	return most - least
}

// Each change must wake a balancer that has found nothing to move.
func TestBalanceFollowsChanges(t *testing.T) {
	run(t, 4, func(r *rig) {
		room := map[honeyant.StoreID]int64{1: 200, 2: 200, 3: 200, 4: 200}
		r.sized(maps.Clone(room))
		var extra atomic.Int64
		sized := r.o.Map
		r.o.Map = func() *honeyant.Map {
			m := sized()
			m.Stores[3].Capacity += extra.Load() << 20
			m.Stores[3].Available += extra.Load() << 20
			return m
		}
		r.ok(&meta.SetPolicy{Volume: 1, Ino: honeyant.RootIno, Policy: honeyant.Policy{Placement: honeyant.PlaceLocal}})
		r.eventuallyRetagged()
		for range 100 {
			r.write(1, 2)
		}
		r.start()
		<-time.After(time.Minute)
		even := func(after string) {
			r.eventually("even stores after "+after, 10*time.Minute, func() bool { return r.spread(room) <= 5 && r.well(2) })
		}
		r.jobs.Workers().Pause("balance")
		r.ok(&meta.SetPolicy{Volume: 1, Ino: honeyant.RootIno})
		if <-time.After(time.Minute); r.stores.count(3) > 0 {
			t.Error("chunks moved during the pause")
		}
		r.jobs.Workers().Resume("balance")
		even("a new policy")
		room[4] += extra.Add(200)
		even("a new capacity")
		r.ok(&meta.UpdateStore{ID: 1, State: honeyant.StoreDraining})
		delete(room, 1)
		r.eventually("the drain", 10*time.Minute, func() bool { return r.stores.count(1) == 0 })
		even("a drain")
	})
}

func TestThrottledMachinesAreSpared(t *testing.T) {
	run(t, 3, func(r *rig) {
		room := map[honeyant.StoreID]int64{1: 100, 2: 100, 3: 100}
		r.sized(room)
		var throttled atomic.Uint32
		throttled.Store(3)
		r.o.Throttled = func() []honeyant.NodeID { return []honeyant.NodeID{honeyant.NodeID(throttled.Load())} }
		for range 30 {
			r.write(1)
		}
		r.start()
		if <-time.After(2 * time.Minute); !r.well(2) || r.stores.count(3) > 0 {
			t.Errorf("the throttled machine got %d copies", r.stores.count(3))
		}
		throttled.Store(1)
		r.eventually("it fills once it has credits", 5*time.Minute, func() bool { return r.spread(room) <= 5 })
		r.set(2, honeyant.NodeOut)
		r.eventually("a throttled machine heals if no other can", 5*time.Minute, func() bool { return r.stores.count(1) == 30 })
	})
}

// slowCopies makes each copy take a second.
type slowCopies struct{ maintenance.Chunks }

func (s slowCopies) Copy(ctx context.Context, ref honeyant.ChunkRef, to honeyant.StoreID) (honeyant.Generation, honeyant.ChunkSum, error) {
	<-time.After(time.Second)
	return s.Chunks.Copy(ctx, ref, to)
}

func TestDrainsFollowThePaceButRepairsDoNot(t *testing.T) {
	for _, tc := range []struct {
		state         honeyant.StoreState
		pace, seconds float64
	}{{honeyant.StoreDraining, 4, 100}, {honeyant.StoreDraining, 0, 20}, {honeyant.StoreFailing, 4, 20}} {
		run(t, 3, func(r *rig) {
			for range 60 { // three at a time
				r.write(1, 2)
			}
			r.o.Chunks = slowCopies{r.o.Chunks}
			r.start()
			r.jobs.Workers().Pause("balance")
			r.jobs.Workers().SetPace("balance", tc.pace)
			began := time.Now()
			r.ok(&meta.UpdateStore{ID: 1, State: tc.state})
			r.jobs.MapChanged()
			r.eventually("the moves", 10*time.Minute, func() bool { return r.stores.count(3) == 60 })
			if took := time.Since(began).Seconds(); math.Abs(took-tc.seconds) > 6 {
				t.Errorf("%+v took %.0f s", tc, took)
			}
		})
	}
}
