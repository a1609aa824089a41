package sim_test

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/storage/disk"
	"github.com/honeyant/honeyant/test/sim"
)

// restartWith restarts a node with another store directory, and returns the one that it had.
func restartWith(c *sim.Cluster, id honeyant.NodeID, store *disk.Memory) *disk.Memory {
	c.Stop(id)
	old := c.Host(id).Disk.SwapStore(store)
	c.Start(id)
	return old
}

// newestStore returns the ID of the store that a node registered last.
func newestStore(c *sim.Cluster, id honeyant.NodeID) api.StoreRequest {
	var newest honeyant.StoreID
	for _, s := range c.Leader().Node().Map().Stores {
		if s.Node == id {
			newest = max(newest, s.ID)
		}
	}
	return api.StoreRequest{Store: newest.String()}
}

// survivesAnyLoss waits until status says that a machine can fail, and takes it at its word for
// each but the given one.
func survivesAnyLoss(c *sim.Cluster, but honeyant.NodeID, made map[string][]byte) {
	c.TB.Helper()
	for _, h := range c.Hosts() {
		if h.ID != but {
			awaitSafe(c)
			c.PowerOff(h.ID)
			same(c, but, made)
			c.Start(h.ID)
			c.Settle()
		}
	}
}

// A machine returns with an empty store. Its chunks are healed, and the old store may come back.
func TestEmptyStoreIsHealed(t *testing.T) {
	for _, level := range []wire.Level{wire.Oldest, wire.Newest} {
		sim.Run(t, sim.Options{Level: level}, func(c *sim.Cluster) {
			made := fill(c, 2, "f", 20, 50_000)
			awaitSafe(c)
			before := nodeIn(status(c), 2).CapacityBytes
			first := newestStore(c, 2)
			old := restartWith(c, 2, disk.NewMemory(0))
			sim.Sleep(time.Second)
			survivesAnyLoss(c, 2, made)
			awaitSafe(c)
			s := status(c)
			if one := nodeIn(s, 2); one.CapacityBytes != before || one.Fault != "store-missing" || s.Health != "ok" || !says(s, "honeyant store rm "+first.Store) {
				t.Fatalf("%+v, capacity was %d: %q", one, before, s.Summary)
			}

			maps.Copy(made, fill(c, 2, "g", 20, 50_000))
			restartWith(c, 2, old)
			sim.Sleep(time.Second)
			survivesAnyLoss(c, 2, made)
			awaitTrash(c) // the format level rises a minute after a restart, and copies are counted again
			succeed(c, c.Leader().Command("store.rm", newestStore(c, 2), nil))
			sim.Sleep(time.Minute)
			if s := status(c); len(s.Findings) > 0 || s.CanLose != 1 {
				t.Errorf("may lose %d: %q", s.CanLose, s.Summary)
			}
			fsck(c)
		})
	}
}

// Files whose only copy is on a missing store are reported, cannot be given up by mistake, and
// return with the store.
func TestMissingStoreKeepsItsOnlyCopies(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		setPolicy(c, "/", "copies=1")
		made := fill(c, 2, "f", 20, 50_000)
		first := newestStore(c, 2)
		old := restartWith(c, 2, disk.NewMemory(0))
		sim.Sleep(noticed)
		if s := status(c); s.Health != "critical" || s.Chunks.Lost == 0 {
			t.Errorf("%d chunks are lost: %q", s.Chunks.Lost, s.Summary)
		}
		if err := c.Leader().Command("store.rm", first, nil); err == nil || !strings.Contains(err.Error(), "only copy") {
			t.Errorf("store rm: %v", err)
		}
		sim.Sleep(20 * time.Minute)
		restartWith(c, 2, old)
		c.Eventually("no chunk is lost", noticed, func() bool { return status(c).Chunks.Lost == 0 })
		same(c, 3, made)
	})
}

// A store that was given up comes back: it is not used, and the machine works.
func TestRemovedStoreComesBack(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		made := fill(c, 2, "f", 5, 50_000)
		first := newestStore(c, 2)
		old := restartWith(c, 2, disk.NewMemory(0))
		sim.Sleep(noticed)
		succeed(c, c.Leader().Command("store.rm", first, nil))
		restartWith(c, 2, old)
		sim.Sleep(noticed)
		if s := status(c); nodeIn(s, 2).Fault != "store-missing" || s.Chunks.UnderReplicated > 0 {
			t.Errorf("%q", s.Summary)
		}
		same(c, 2, made)
	})
}

// A store's directory is emptied while the daemon runs.
func TestStoreVanishesUnderTheDaemon(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		made := fill(c, 2, "f", 20, 50_000)
		store := c.Host(2).Disk.Chunks()
		names, err := store.List()
		succeed(c, err)
		for _, name := range names {
			succeed(c, store.Remove(name))
		}
		c.Eventually("the loss is noticed", noticed, func() bool { return nodeIn(status(c), 2).Fault == "store-missing" })
		c.Eventually("the copies are made", time.Minute, func() bool { s := status(c); return s.Heal.Current && s.Chunks.UnderReplicated == 0 })
		c.PowerOff(2)
		same(c, 3, made)
	})
}

// A store is put back to an older snapshot. status is in doubt until it has been compared with the
// metadata, however long that takes.
func TestRolledBackStoreIsNotCountedOn(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		made := fill(c, 2, "f", 5, 50_000)
		c.Kill(2)
		snapshot := c.Host(2).Disk.Chunks()
		c.Host(2).Disk.SwapStore(copyStore(c, snapshot))
		c.Start(2)
		awaitSafe(c)
		maps.Copy(made, fill(c, 2, "g", 20, 50_000))
		job := map[string]string{"name": "inventory"}
		succeed(c, c.Leader().Command("worker.pause", job, nil))
		restartWith(c, 2, snapshot)
		sim.Sleep(noticed)
		if s := status(c); s.CanLose != 0 || !slices.ContainsFunc(s.Doubt, func(d string) bool { return strings.HasPrefix(d, "n2") }) {
			t.Fatalf("may lose %d: %s", s.CanLose, s.Headline)
		}
		succeed(c, c.Leader().Command("worker.resume", job, nil))
		survivesAnyLoss(c, 2, made)
	})
}

func copyStore(c *sim.Cluster, from *disk.Memory) *disk.Memory {
	to := disk.NewMemory(0)
	names, err := from.List()
	succeed(c, err)
	for _, name := range names {
		src, err := from.Open(name)
		succeed(c, err)
		size, err := src.Size()
		succeed(c, err)
		data := make([]byte, size)
		_, _ = src.ReadAt(data, 0) // an empty file gives EOF
		dst, err := to.Create(name)
		succeed(c, err)
		_, err = dst.WriteAt(data, 0)
		succeed(c, errors.Join(err, dst.Sync(), dst.Close(), src.Close(), to.SyncDir()))
	}
	return to
}
