package sim_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/test/sim"
)

const databasePage = 8192

// rewritePage changes some bytes of a page, and writes all of it, as PostgreSQL does with its log.
func (d *database) rewritePage(page, changes int) {
	end := (page + 1) * databasePage
	d.tried = append(d.tried, make([]byte, max(0, end-databasePage-len(d.tried)))...)
	d.tried = append(d.tried, bytes.Repeat([]byte{'-'}, max(0, end-len(d.tried)))...)
	p := d.tried[end-databasePage : end]
	for range changes {
		p[d.rng.IntN(databasePage)]++
	}
	_, err := d.f.WriteAt(context.Background(), p, int64(end-databasePage), vfs.WriteFlags{})
	mustAll(d.c, err)
}

func (d *database) sync() {
	mustAll(d.c, d.f.Fsync(context.Background(), false))
	d.acked = slices.Clone(d.tried)
}

func TestRewrittenPagesSurvive(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		d := newDatabase(c, 4)
		d.fillLog()
		d.rewritePages()
		c.PowerOff(4)
		d.check(1, databasePath)
	})
}

// rewritePages commits through several writebacks, and leaves its last commit in the sync log.
func (d *database) rewritePages() {
	least := 100 + d.rng.IntN(100)
	for n := 0; n < least || d.h.Volume().Stats().DirtyBytes == 0; n++ {
		if n > 10*least {
			d.c.TB.Fatal("each fsync commits")
		}
		for range 1 + d.rng.IntN(3) {
			d.rewritePage(d.rng.IntN(6), d.rng.IntN(4))
			sim.Sleep(time.Duration(d.rng.IntN(10)) * time.Millisecond)
		}
		d.sync()
	}
}

// A record has only the changed blocks, so each feature must keep the bytes that it builds on.
func TestRewrittenPagesWithOtherFeatures(t *testing.T) {
	ctx := context.Background()
	for name, test := range map[string]func(c *sim.Cluster, d *database){
		"snapshot": func(c *sim.Cluster, d *database) {
			d.rewritePages()
			frozen := d.acked
			mustAll(c, c.Leader().Command("snapshot.begin", snapshot.Request{Path: "/", Name: "one"}, nil))
			c.Eventually("the snapshot", time.Minute, func() bool { return len(snapshots(c)) == 1 })
			d.rewritePages()
			c.PowerOff(4)
			d.check(1, databasePath)
			wantContent(c, 1, ".snapshots/one/"+databasePath, frozen)
		},
		"trash": func(c *sim.Cluster, d *database) {
			awaitTrash(c)
			d.rewritePages()
			c.PowerOff(4)
			m := claimantOn(c, 1)
			mustAll(c, m.Remove(ctx, databasePath), m.Sync(ctx))
			c.Start(4)
			mountAll(c) // until then, its old session may have the file open
			c.Eventually("the restore", time.Minute, func() bool {
				return c.Leader().Command("trash.undelete", trash.Wanted{Path: databasePath}, nil) == nil
			})
			d.check(2, databasePath)
		},
		"a full quota": func(c *sim.Cluster, d *database) {
			d.rewritePage(5, 1)
			d.sync()
			db := api.PathRequest{Path: "db", InVolume: true}
			mustAll(c, d.h.Command("quota.set", api.QuotaRequest{PathRequest: db, Bytes: new(int64(len(d.acked)))}, nil))
			sim.Sleep(5 * time.Second) // until the tree is counted
			d.rewritePages()
			if _, err := d.f.WriteAt(ctx, make([]byte, databasePage), int64(len(d.acked)), vfs.WriteFlags{}); !errors.Is(err, honeyant.Quota) {
				c.TB.Errorf("one more page: %v", err)
			}
			d.rewritePages()
			c.PowerOff(4)
			d.check(1, databasePath)
		},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
				test(c, newDatabase(c, 4))
				fsck(c)
			})
		})
	}
}

// countSent counts the bytes that the database's machine sends to a store from now on.
func (d *database) countSent(store honeyant.NodeID) *atomic.Int64 {
	sent := new(atomic.Int64)
	d.c.World.Tap(d.h.ID, store, func(p rpc.Proto, b []byte) []byte {
		if p == rpc.ProtoChunk {
			sent.Add(int64(len(b)))
		}
		return b
	})
	return sent
}

func TestOnlyTheChangesOfAPageAreLogged(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		d := newDatabase(c, 4)
		store := d.fillLog()[0]
		sim.Sleep(2 * time.Second) // for the writeback
		sent := d.countSent(store)
		for range 100 {
			d.rewritePage(0, 1)
			d.sync()
		}
		if n := sent.Load(); n < databasePage || n > 100*databasePage/4 {
			t.Errorf("100 commits sent %d bytes to a store", n)
		}
		sim.Sleep(50 * time.Millisecond)
		before := time.Now().Add(-time.Millisecond)
		d.rewritePage(0, 0)
		d.sync()
		c.PowerOff(4)
		d.check(1, databasePath)
		a, err := sim.Files{Host: c.Host(1)}.Stat(context.Background(), databasePath)
		if mtime := time.Unix(a.Mtime.Sec, int64(a.Mtime.Nsec)); err != nil || mtime.Before(before) {
			t.Errorf("after a write of the same bytes at %v, the mtime is %v: %v", before, mtime, err)
		}
	})
}

// put writes data and syncs it.
func (d *database) put(off int, data []byte) {
	d.tried = append(d.tried, make([]byte, max(0, off+len(data)-len(d.tried)))...)
	copy(d.tried[off:], data)
	_, err := d.f.WriteAt(context.Background(), data, int64(off), vfs.WriteFlags{})
	mustAll(d.c, err)
	d.sync()
}

func TestLoggedZeros(t *testing.T) {
	const part = 200 << 10
	ones, zeros := bytes.Repeat([]byte{1}, part), make([]byte, part)
	roomy := func(c *config.Config) { // or a full write buffer would commit first
		c.Memory = 1 << 30
		onlyMounts("n1", "n2", "n3")(c)
	}
	for name, write := range map[string]func(d *database, sent *atomic.Int64){
		"replace committed bytes without being sent": func(d *database, sent *atomic.Int64) {
			if d.put(0, zeros); sent.Load() > 1000 {
				d.c.TB.Errorf("a store got %d bytes", sent.Load())
			}
		},
		"keep their order among other records": func(d *database, _ *atomic.Int64) {
			d.put(100, bytes.Repeat([]byte{2}, 9000))
			d.put(1000, zeros[:5000])
			d.put(2000, ones[:1000])
		},
		"extend the file by more than a chunk": func(d *database, _ *atomic.Int64) {
			for range chunk.MaxLength/part + 10 {
				d.put(len(d.tried)+1, zeros) // a gap, so that no buffer fills
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{Nodes: 4, Tune: roomy}, func(c *sim.Cluster) {
				d := newDatabase(c, 4)
				store := d.fillLog()[0]
				d.put(0, ones)
				sim.Sleep(2 * time.Second) // for the writeback
				if write(d, d.countSent(store)); d.h.Volume().Stats().DirtyBytes == 0 {
					t.Error("the last fsync has committed")
				}
				c.PowerOff(4)
				d.check(1, databasePath)
				fsck(c)
			})
		})
	}
}

// The profile of doc/internals/measurements.md. The mean includes the writebacks.
func TestCommitsOnRentedMachines(t *testing.T) {
	const trip, sync, rate, commits = 500 * time.Microsecond, 2 * time.Millisecond, 100e6, 600
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		spreadOut(c, trip)
		for _, h := range c.Hosts() {
			h.Disk.SetSyncTime(sync)
			c.World.Limit(h.ID, rate)
		}
		d := newDatabase(c, 4)
		d.fillLog()
		began, first := time.Now(), len(d.tried)/databasePage+1
		for page := range commits {
			d.rewritePage(first+page, 100)
			mustAll(c, d.f.Fsync(context.Background(), true))
		}
		mean, least := time.Since(began)/commits, trip+sync+2*databasePage*time.Second/rate
		if t.Logf("a commit takes %v", mean); mean < least || mean > sync*3/2 {
			t.Errorf("a local disk takes %v, and two copies at least %v", sync, least)
		}
		d.sync()
		d.check(1, databasePath)
	})
}
