package sim_test

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/test/sim"
)

func (d *database) extents() (n int) {
	d.c.TB.Helper()
	var why api.WhyReport
	mustAll(d.c, d.c.Leader().Command("file.why", api.PathRequest{Path: databasePath}, &why))
	for _, c := range why.Chunks {
		n += c.Extents
	}
	return n
}

// A database stays open while it is defragmented, and a snapshot has half of its commits.
func TestDatabaseIsDefragmented(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		awaitTrash(c)
		d := newDatabase(c, 2)
		commit := func() {
			for range 30 {
				d.commit(3)
				sim.Sleep(time.Second)
			}
		}
		defragmented := func(to int) {
			c.TB.Helper()
			c.Eventually("few extents", 10*time.Minute, func() bool {
				sim.Sleep(20 * time.Second)
				return d.extents() <= to && status(c).Chunks.Dead == 0
			})
		}
		commit()
		mustAll(c, c.Leader().Command("snapshot.begin", snapshot.Request{Path: "/db", Name: "one"}, nil))
		c.Eventually("the snapshot", time.Minute, func() bool { return len(snapshots(c)) == 1 })
		first := d.acked
		if n := d.extents(); n < 30 {
			c.TB.Fatalf("only %d extents", n)
		}
		defragmented(2) // the first bytes may be in the metadata
		got := make([]byte, len(first))
		if _, err := d.f.ReadAt(c.TB.Context(), got, 0); err != nil || !bytes.Equal(got, first) {
			c.TB.Fatalf("the open file has other bytes: %v", err)
		}
		commit()
		sim.Sleep(4 * time.Minute)
		c.PowerOff(1, 2, 3)
		for _, h := range c.Hosts() {
			c.Start(h.ID)
		}
		c.Settle()
		mountAll(c)
		d.check(3, databasePath)
		same(c, 1, map[string][]byte{".snapshots/one/db/data": first})
		fsck(c)
	})
}

// Merging fragments changes neither what a quota counts, nor what the trash gives back.
func TestDefragWithQuotaAndTrash(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		awaitTrash(c)
		ctx, d := c.TB.Context(), newDatabase(c, 2)
		dir := api.PathRequest{Path: "db", InVolume: true}
		mustAll(c, d.h.Command("quota.set", api.QuotaRequest{PathRequest: dir, Bytes: new(int64(1 << 20))}, nil))
		for range 40 {
			d.commit(2)
			sim.Sleep(time.Second)
		}
		fragments := d.extents()
		mustAll(c, d.f.Release(ctx, 0), claimantOn(c, 2).Remove(ctx, databasePath))
		sim.Sleep(10 * time.Minute)
		mustAll(c, c.Leader().Command("trash.undelete", trash.Wanted{Path: databasePath}, nil))
		d.check(1, databasePath)
		// A range with too few fragments is not worth a rewrite.
		c.Eventually("few extents", 10*time.Minute, func() bool { sim.Sleep(20 * time.Second); return d.extents() <= fragments/4 })
		if d.check(3, databasePath); fragments < 30 {
			t.Errorf("there were only %d extents", fragments)
		}
		mustAll(c, claimantOn(c, 2).Create(ctx, "db/rest", make([]byte, 1<<20-len(d.acked)-4096)))
		if err := claimantOn(c, 2).Create(ctx, "db/more", make([]byte, 8192)); !errors.Is(err, honeyant.Quota) {
			t.Errorf("past the quota: %v", err)
		}
		fsck(c)
	})
}
