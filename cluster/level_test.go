package cluster_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
)

// runs lets a node report a program that knows a level, as after a restart.
func (c *colony) runs(id honeyant.NodeID, version string, knows wire.Level) {
	m := c.nodes[id]
	m.mu.Lock()
	defer m.mu.Unlock()
	m.report.Version, m.report.Feature, m.report.Level = version, uint32(knows), m.agent.Level()
	m.report.Stores = []cluster.StoreUsage{{ID: honeyant.StoreID(id), Capacity: 10, Path: "/disk"}}
}

func (c *colony) wantLevel(want wire.Level) {
	c.t.Helper()
	for id, m := range c.nodes {
		if got := m.agent.Level(); got != want {
			c.t.Errorf("%s writes level %d, want %d", id, got, want)
		}
	}
}

func (c *colony) levels(leader honeyant.NodeID) cluster.LevelState {
	c.t.Helper()
	s, err := c.nodes[leader].tracker.Levels(c.t.Context())
	must(c.t, err)
	return s
}

func TestLevelRisesWhenAllKnowIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newColony(t, 3)
		c.runs(1, "new", 2)
		c.runs(2, "new", 2)
		c.runs(3, "old", 1)
		time.Sleep(10 * time.Minute)
		c.wantLevel(1)
		if s := c.levels(1); s.Next != 1 || len(s.Waits) != 1 || s.Waits[0] != (cluster.LevelWait{Node: 3, Name: "n3", Version: "old", Knows: 1}) {
			t.Errorf("waits for %+v", s)
		}
		for _, r := range c.nodes[1].tracker.Reports() {
			if r.Report.Level != 0 || r.Report.Stores[0].Path != "" {
				t.Errorf("at level 1 %s sends fields of level 2: %+v", r.Node, r.Report)
			}
		}

		c.runs(3, "new", 2)
		time.Sleep(cluster.DefaultCalm / 2)
		c.wantLevel(1) // somebody may still go back
		time.Sleep(cluster.DefaultCalm)
		c.wantLevel(2)
		for id := range c.nodes {
			c.runs(id, "new", 2)
		}
		time.Sleep(3 * time.Second)
		for _, r := range c.nodes[1].tracker.Reports() {
			if r.Report.Level != 2 || r.Report.Stores[0].Path != "/disk" {
				t.Errorf("at level 2 %s lacks its fields: %+v", r.Node, r.Report)
			}
		}
	})
}

func TestLevelWaitsForWhomNobodyHeard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newColony(t, 3)
		for id := range c.nodes {
			c.runs(id, "new", 2)
		}
		time.Sleep(cluster.DefaultCalm / 2)
		c.nodes[3].stop()
		delete(c.nodes, 3)
		c.s.lead(2) // before the level could rise
		c.nodes[1].tracker.Resign()
		c.nodes[2].tracker.Lead(2)
		time.Sleep(time.Hour)
		c.wantLevel(1)
		if s := c.levels(2); len(s.Waits) != 1 || s.Waits[0].Node != 3 || s.Waits[0].Knows != 0 {
			t.Errorf("waits for %+v", s)
		}
		_, err := meta.Do(t.Context(), c.s.remote(), &meta.RemoveNode{ID: 3, Force: true})
		must(t, err)
		time.Sleep(2 * cluster.DefaultCalm)
		c.wantLevel(2)
	})
}

// What went down with a program that knows the level comes back with it.
func TestLevelRisesWithoutWhoIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newColony(t, 3)
		for id := range c.nodes {
			c.runs(id, "new", 2)
		}
		time.Sleep(cluster.DefaultCalm / 2)
		c.nodes[3].stop()
		delete(c.nodes, 3)
		time.Sleep(cluster.DefaultCalm)
		c.wantLevel(1) // not before it is clear that it is down
		time.Sleep(cluster.DefaultCalm)
		c.wantLevel(2)
	})
}

func TestLevelIsHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newColony(t, 2)
		_, err := c.s.remote().Do(t.Context(), &meta.PutSetting{Name: cluster.SettingHold, Value: []byte("1")})
		must(t, err)
		c.runs(1, "new", 2)
		c.runs(2, "new", 2)
		time.Sleep(time.Hour)
		c.wantLevel(1)
		if s := c.levels(1); !s.Held || s.Next != 2 || len(s.Waits) != 0 {
			t.Errorf("%+v", s)
		}
		_, err = c.s.remote().Do(t.Context(), &meta.PutSetting{Name: cluster.SettingHold})
		must(t, err)
		time.Sleep(3 * time.Second)
		c.wantLevel(2)
	})
}

func TestLevelNeedNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newColony(t, 2)
		c.nodes[1].tracker.SkipCalm()
		c.runs(1, "new", 2)
		time.Sleep(3 * time.Second)
		c.wantLevel(1)
		c.runs(2, "new", 2)
		time.Sleep(3 * time.Second)
		c.wantLevel(2)
	})
}

// A program that does not know the formats in force would misread what it gets: it is refused, and
// told what to do.
func TestOldProgramIsTurnedAway(t *testing.T) {
	for knows := wire.First; knows <= wire.Newest; knows++ {
		synctest.Test(t, func(t *testing.T) {
			c := newColony(t, 2)
			var b kv.Batch // as a newer program has written it
			b.Put(meta.SettingKey(meta.SettingFeatureLevel), fmt.Append(nil, knows+1))
			must(t, c.s.db.Apply(&b))
			c.runs(1, "new", knows+1)
			c.runs(2, "old", knows)
			time.Sleep(2 * cluster.DefaultDownAfter)
			c.want(1, 2, honeyant.NodeDown)
			for _, r := range c.nodes[1].tracker.Reports() {
				if r.Node == 2 && (r.Report.Version != "old" || !r.Outdated) {
					t.Errorf("nobody can see which version n2 runs: %+v", r)
				}
			}
			old := c.nodes[2]
			_, called := old.calls.Call(t.Context(), 1, cluster.MethodFree, nil)
			told := []error{called}
			old.mu.Lock()
			if knows > wire.First {
				told = append(told, old.refused)
			} else if old.agent.Leader() != 1 {
				t.Error("the first release does not learn whom to ask")
			}
			old.mu.Unlock()
			for _, err := range told {
				if !errors.Is(err, honeyant.Unsupported) || !strings.Contains(err.Error(), "install the version that the other machines run") {
					t.Errorf("a program of level %d is told %v", knows, err)
				}
			}

			c.runs(2, "new", knows+1)
			time.Sleep(3 * time.Second)
			c.want(1, 2, honeyant.NodeUp)
			_, err := old.calls.Call(t.Context(), 1, cluster.MethodFree, nil)
			must(t, err)
		})
	}
}

// A laptop counts while it is on. The level rises while it is off, so it gets no answer before a
// leader has heard its version.
func TestLevelRisesWithoutAnOldLaptop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newColony(t, 3)
		_, err := c.s.remote().Do(t.Context(), &meta.UpdateNode{Node: honeyant.Node{ID: 3, Zone: honeyant.LaptopZone}, Set: meta.SetNodeZone})
		must(t, err)
		c.runs(1, "new", 3)
		c.runs(2, "new", 3)
		c.runs(3, "old", 2)
		time.Sleep(3 * cluster.DefaultCalm)
		c.wantLevel(2)

		laptop := c.nodes[3]
		laptop.stop()
		delete(c.nodes, 3)
		time.Sleep(2 * cluster.DefaultCalm)
		c.wantLevel(3)

		c.s.lead(2)
		c.nodes[1].tracker.Resign()
		c.nodes[2].tracker.Lead(2)
		time.Sleep(3 * time.Second)
		if _, err := c.nodes[2].agent.Handle(t.Context(), 3, cluster.MethodFree, nil); !errors.Is(err, honeyant.Unavailable) {
			t.Errorf("before its first heartbeat: %v", err)
		}
		c.nodes[3] = laptop
		c.boot(3, nil)
		time.Sleep(3 * time.Second)
		if _, err := c.nodes[2].agent.Handle(t.Context(), 3, cluster.MethodFree, nil); !errors.Is(err, honeyant.Unsupported) {
			t.Errorf("after it: %v", err)
		}
		c.runs(3, "new", 3)
		time.Sleep(3 * time.Second)
		c.want(2, 3, honeyant.NodeUp)
	})
}
