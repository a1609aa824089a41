package sim_test

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/test/sim"
)

// onlyMounts lets all machines but the first ones share no disk.
func onlyMounts(storing ...string) func(*config.Config) {
	return func(c *config.Config) {
		if !slices.Contains(storing, c.Name) {
			c.Stores = []config.Store{}
		}
	}
}

func says(s api.Status, words string) bool {
	return strings.Contains(strings.Join(s.Summary, "\n"), words)
}

func setPolicy(c *sim.Cluster, path string, words ...string) (p api.PolicyStatus) {
	c.TB.Helper()
	if err := c.Host(1).Command("policy.set", handlers.PolicyRequest{Path: path, InVolume: true, Set: words}, &p); err != nil {
		c.TB.Fatal(err)
	}
	return p
}

// What is not named stays; more copies than machines are taken, and it is said how many there can
// be.
func TestPolicyChangesWhatItNames(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		if p := setPolicy(c, "/", "copies=5"); p.Copies != 3 || p.Asked != 5 || !strings.Contains(strings.Join(p.Notes, " "), "There are 3 copies") {
			t.Errorf("%+v", p)
		}
		if p := setPolicy(c, "/", "placement=local"); p.Asked != 5 || p.Placement != "local" {
			t.Errorf("%+v", p)
		}
		made := fill(c, 1, "a", 3, 2<<20)
		c.Eventually("three copies", time.Minute, func() bool { return whole(c) && usedOn(c, 2) > 6<<20 && usedOn(c, 3) > 6<<20 })
		awaitSafe(c)
		if s := status(c); s.CanLose != 1 || !says(s, "copies=5 is asked for") {
			t.Errorf("may lose %d: %q", s.CanLose, s.Summary)
		}
		same(c, 3, made)
	})
}

// The honeypot: one machine stores, the others only mount. Files are kept, with one copy, and
// status says so.
func TestOneMachineStoresAll(t *testing.T) {
	sim.Run(t, sim.Options{Tune: onlyMounts("n1")}, func(c *sim.Cluster) {
		made := fill(c, 1, "a", 3, 2<<20)
		for p, b := range fill(c, 2, "b", 3, 2<<20) {
			made[p] = b
		}
		c.Eventually("all files are stored", time.Minute, func() bool { return status(c).Chunks.Total >= 6 })
		sim.Sleep(10 * time.Second)
		same(c, 3, made)
		s := status(c)
		if s.Health != "ok" || s.CanLose != 0 || s.Chunks.UnderReplicated != 0 || !says(s, "one copy only, on s1 (n1): if that machine dies, all files are gone") {
			t.Errorf("health %s, may lose %d, short %d: %q", s.Health, s.CanLose, s.Chunks.UnderReplicated, s.Summary)
		}
	})
}

// Where the root is pinned to one store, the others are emptied, and that is no fault.
func TestPinnedToOneStore(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		made := fill(c, 2, "before", 3, 2<<20)
		c.Eventually("two copies", time.Minute, func() bool { return whole(c) })
		awaitSafe(c)
		if s := status(c); s.CanLose != 1 || says(s, "one copy") {
			t.Errorf("may lose %d: %q", s.CanLose, s.Summary)
		}
		if p := setPolicy(c, "/", "placement=pinned:s1"); p.Copies != 1 || !strings.Contains(strings.Join(p.Notes, " "), "one copy only, on s1 (n1): if that machine dies, all files are gone") {
			t.Errorf("%+v", p)
		}
		for p, b := range fill(c, 3, "after", 3, 2<<20) {
			made[p] = b
		}
		c.Eventually("all is on one store", 10*time.Minute, func() bool { return whole(c) && usedOn(c, 2)+usedOn(c, 3) < 1<<20 })
		same(c, 2, made)
		if s := status(c); s.Health != "ok" || s.CanLose != 0 || !says(s, "one copy only, on s1 (n1): if that machine dies, all files are gone") {
			t.Errorf("health %s, may lose %d: %q", s.Health, s.CanLose, s.Summary)
		}
	})
}

// A file may be written at any moment: a directory whose files have one copy counts before it has
// any.
func TestOneCopyCountsFromTheStart(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		c.Eventually("the copies are counted", time.Minute, func() bool { return status(c).CanLose == 1 })
		if err := (sim.Files{Host: c.Host(1)}).Mkdir(context.Background(), "scratch"); err != nil {
			t.Fatal(err)
		}
		setPolicy(c, "/scratch", "copies=1")
		for range 2 {
			if s := status(c); s.CanLose != 0 {
				t.Errorf("may lose %d: %q", s.CanLose, s.Summary)
			}
			sim.Sleep(10 * time.Second)
		}
		setPolicy(c, "/scratch", "copies=2")
		c.Eventually("two copies are enough", 10*time.Second, func() bool { return status(c).CanLose == 1 })
	})
}

// A disk that comes back older than it was is compared at once, and what it lacks is made again.
func TestStoreComesBackOlder(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 3, Tune: onlyMounts("n2", "n3")}, func(c *sim.Cluster) {
		made := fill(c, 1, "a", 4, 2<<20)
		c.Eventually("two copies", time.Minute, func() bool { return whole(c) })
		sim.Sleep(5 * time.Minute) // the leader has taken stock
		c.PowerOff(3)
		disk := c.Host(3).Disk.Chunks()
		names, err := disk.List()
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			if strings.HasSuffix(name, ".seg") || strings.HasSuffix(name, ".idx") {
				if err := disk.Remove(name); err != nil {
					t.Fatal(err)
				}
			}
		}
		c.Start(3)
		sim.Sleep(20 * time.Second) // until then nobody can know
		c.Eventually("the copies are made again", time.Minute, func() bool { return whole(c) && usedOn(c, 3) > 8<<20 })
		c.PowerOff(2)
		same(c, 3, made)
	})
}

// One of two machines can be given up: what it holds has a copy on the other one.
func TestDrainOneOfTwo(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 2}, func(c *sim.Cluster) {
		made := fill(c, 1, "a", 4, 2<<20)
		c.Eventually("two copies", time.Minute, func() bool { return whole(c) })
		if err := c.Leader().Command("node.drain", api.DrainRequest{Node: "n2"}, nil); err != nil {
			t.Fatal(err)
		}
		c.Eventually("n2 is empty", 5*time.Minute, func() bool {
			var p api.DrainProgress
			return c.Leader().Command("node.drained", api.Target{Node: "n2"}, &p) == nil && p.Done
		})
		same(c, 1, made)
		if s := status(c); !says(s, "one copy only, on s1 (n1)") || says(s, "has everything that is acknowledged") {
			t.Errorf("%q", s.Summary)
		}
	})
}

// Where only one machine has room left, files have one copy, and everybody is told before and
// after.
func TestOneLargeAndTwoSmall(t *testing.T) {
	small := func(c *config.Config) {
		if c.Name != "n1" {
			c.Stores[0].Capacity = 24 << 20
		}
	}
	sim.Run(t, sim.Options{Tune: small}, func(c *sim.Cluster) {
		made := fill(c, 2, "a", 40, 2<<20)
		sim.Sleep(30 * time.Second)
		same(c, 3, made)
		if s := status(c); s.Health != "degraded" || s.CanLose != 0 || !says(s, "New files soon get fewer than 2 copies") || !says(s, "fewer copies than wanted") {
			t.Errorf("%s, may lose %d: %q", s.Health, s.CanLose, s.Summary)
		}
	})
}

// Without a majority the machine that is left names the others, and shows no zeros as if all were
// gone.
func TestOutageIsExplained(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		fill(c, 1, "a", 4, 2<<20)
		c.Eventually("two copies", time.Minute, func() bool { return whole(c) })
		sim.Sleep(10 * time.Second) // all know the sizes of the stores
		c.Kill(2)
		c.PowerOff(3)
		sim.Sleep(20 * time.Second)
		var s api.Status
		if err := c.Host(1).Command("status", nil, &s); err != nil {
			t.Fatal(err)
		}
		if s.Health != "critical" || s.Leader != "" || !says(s, "n2 and n3 do not answer since") || !says(s, "as soon as 1 of n2 and n3 is back") {
			t.Errorf("%s, led by %q: %q", s.Health, s.Leader, s.Summary)
		}
		for i, want := range []string{"up", "down", "down"} {
			if s.Nodes[i].State != want || s.Nodes[i].Leader {
				t.Errorf("%+v, want it %s", s.Nodes[i], want)
			}
		}
		if s.Bytes.Capacity == 0 || s.Bytes.Used == 0 {
			t.Errorf("%+v", s.Bytes)
		}
		c.Start(2)
		c.Leader()
	})
}

// A file that was closed a moment ago survives the drain or removal of the only store.
func TestRetiringTheOnlyStoreKeepsClosedFiles(t *testing.T) {
	for _, drain := range []bool{true, false} {
		sim.Run(t, sim.Options{Nodes: 2, Tune: onlyMounts("n2")}, func(c *sim.Cluster) {
			made := map[string][]byte{}
			for _, name := range []string{"a", "b", "c"} {
				made[name] = bytes.Repeat([]byte(name), 5000)
				if err := (sim.Files{Host: c.Host(1), Unsynced: true}).Create(context.Background(), name, made[name]); err != nil {
					t.Fatal(err)
				}
			}
			if drain {
				if err := c.Leader().Command("node.drain", api.DrainRequest{Node: "n2"}, nil); err != nil {
					t.Fatal(err)
				}
				sim.Sleep(10 * time.Second)
			}
			if err := c.Leader().Command("node.remove", api.RemoveRequest{Node: "n2"}, nil); err == nil {
				t.Error("the only store was removed")
			} else if !strings.Contains(err.Error(), "honeyant node drain n2") {
				t.Errorf("no next step: %v", err)
			}
			sim.Sleep(time.Minute)
			same(c, 1, made)
		})
	}
}
