package sim_test

import (
	"context"
	"errors"
	"path"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/test/sim"
)

func snapshots(c *sim.Cluster) (ready []string) {
	c.TB.Helper()
	var all []snapshot.Snapshot
	if err := c.Leader().Command("snapshot.ls", nil, &all); err != nil {
		c.TB.Logf("snapshot.ls: %v", err)
	}
	for _, s := range all {
		if s.State == snapshot.Ready {
			ready = append(ready, s.Name)
		}
	}
	return ready
}

// What is deleted stays on the disks while a snapshot has it, through reclaim, a leader that is
// killed while it makes another one, and a scrub of all there is; and it goes with the last
// snapshot.
func TestSnapshotsKeepWhatIsDeleted(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		made := fill(c, 2, "kept", 60, 30_000)
		var killed honeyant.NodeID
		for _, name := range []string{"one", "two"} {
			if name == "two" {
				killed = c.Leader().ID
				c.Kill(killed)
			}
			c.Eventually("a snapshot is begun", time.Minute, func() bool {
				err := c.Leader().Command("snapshot.begin", snapshot.Request{Path: "/", Name: name}, nil)
				return err == nil || errors.Is(err, honeyant.Exist)
			})
			if name == "one" {
				continue // perhaps it is not ready when the leader is killed
			}
			c.Eventually("both are there", 5*time.Minute, func() bool { return len(snapshots(c)) == 2 })
		}
		c.Start(killed)
		c.Settle()
		for p := range made {
			if err := (sim.Files{Host: c.Leader()}).Remove(context.Background(), p); err != nil {
				t.Fatal(err)
			}
		}
		emptyTrash(c)
		chunks := status(c).Chunks
		sim.Sleep(10 * time.Minute)
		if now := status(c).Chunks; now.Total != chunks.Total || now.Dead > 0 {
			t.Errorf("chunks were %+v, are %+v", chunks, now)
		}
		kept := map[string][]byte{}
		for p, data := range made {
			kept[path.Join(honeyant.SnapshotDir, "one", p)], kept[path.Join(honeyant.SnapshotDir, "two", p)] = data, data
		}
		same(c, c.Leader().ID, kept)
		fsck(c)

		var begun snapshot.Restored
		if err := c.Leader().Command("snapshot.bring", snapshot.Wanted{Path: "/kept7", Name: "one"}, &begun); err != nil {
			t.Fatal(err)
		}
		c.Eventually("one file is restored", time.Minute, func() bool {
			return c.Leader().Command("snapshot.restored", snapshot.RestoredRequest{ID: begun.ID}, &begun) == nil && begun.Done
		})
		same(c, c.Leader().ID, map[string][]byte{"kept7": made["kept7"]})

		for _, name := range snapshots(c) {
			if err := c.Leader().Command("snapshot.rm", snapshot.Request{Name: name}, nil); err != nil {
				t.Fatal(err)
			}
		}
		c.Eventually("the space is back", 15*time.Minute, func() bool {
			now := status(c).Chunks
			return now.Total < chunks.Total/2 && now.Dead == 0
		})
		if left := snapshots(c); !slices.Equal(left, nil) {
			t.Errorf("%v", left)
		}
		same(c, c.Leader().ID, map[string][]byte{"kept7": made["kept7"]})
		fsck(c)
	})
}
