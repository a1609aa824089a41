package maintenance_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// sized lets the map tell what the stores hold, as heartbeats do: every store has so many MiB of
// room.
func (r *rig) sized(room map[honeyant.StoreID]int64) {
	r.o.Map = func() *honeyant.Map {
		m := r.theMap()
		for i := range m.Stores {
			s := &m.Stores[i]
			s.Capacity = room[s.ID] << 20
			s.Used = int64(r.stores.count(s.ID)) << 20
			s.Available = s.Capacity - s.Used
		}
		return m
	}
}

func (s *stores) count(on honeyant.StoreID) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.held[on])
}

// TestNewMachineFills has a colony of three, half full, get a fourth machine of twice the size.
func TestNewMachineFills(t *testing.T) {
	run(t, 4, func(r *rig) {
		r.sized(map[honeyant.StoreID]int64{1: 200, 2: 200, 3: 200, 4: 400})
		for i := range 150 {
			r.write(honeyant.StoreID(1+i%3), honeyant.StoreID(1+(i+1)%3))
		}
		r.start()
		r.eventually("moving", time.Minute, func() bool { st := r.jobs.State().Balance; return st.Left > 0 && st.ETA > 0 })
		r.eventually("balanced", time.Hour, func() bool { return r.jobs.State().Balance.Left == 0 && r.stores.count(4) > 0 })
		if !r.well(2) {
			t.Error("not two sound copies of each")
		}
		// 300 copies on 1000 MiB: 30 % of each.
		for id, want := range map[honeyant.StoreID]int{1: 60, 2: 60, 3: 60, 4: 120} {
			if n := r.stores.count(id); n < want-10 || n > want+20 {
				t.Errorf("store %d holds %d chunks, want about %d", id, n, want)
			}
		}
		moves := len(r.stores.copied)
		<-time.After(time.Hour)
		if more := len(r.stores.copied) - moves; more > 0 || moves > 140 {
			t.Errorf("%d chunks were copied, and %d more afterwards", moves, more)
		}
	})
}

// TestBalanceKeepsPlaces: what is pinned, kept on its writer's machine, or apart in zones stays so;
// a small machine beside a large one is not emptied for nothing.
func TestBalanceKeepsPlaces(t *testing.T) {
	for name, p := range map[string]honeyant.Policy{
		"pinned": {Placement: honeyant.PlacePinned, Pinned: []honeyant.StoreID{1, 2}},
		"local":  {Placement: honeyant.PlaceLocal},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 3, func(r *rig) {
				r.sized(map[honeyant.StoreID]int64{1: 100, 2: 100, 3: 100})
				r.ok(&meta.SetPolicy{Volume: 1, Ino: honeyant.RootIno, Policy: p})
				r.eventuallyRetagged()
				for range 40 {
					r.write(1, 2)
				}
				r.start()
				<-time.After(time.Hour)
				if len(r.stores.copied) > 0 {
					t.Errorf("%d chunks were moved", len(r.stores.copied))
				}
			})
		})
	}
	t.Run("a large one beside small ones", func(t *testing.T) {
		run(t, 3, func(r *rig) {
			r.sized(map[honeyant.StoreID]int64{1: 1000, 2: 50, 3: 50})
			for i := range 80 {
				r.write(1, honeyant.StoreID(2+i%2))
			}
			r.start()
			<-time.After(time.Hour)
			if len(r.stores.copied) > 0 || r.jobs.State().Balance.Left > 0 {
				t.Errorf("%d chunks were moved; %+v", len(r.stores.copied), r.jobs.State().Balance)
			}
		})
	})
}
