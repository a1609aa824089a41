package sim_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/storage/disk"
	"github.com/honeyant/honeyant/test/sim"
)

// withLog lets machine 1 commit until the newest commits are only in a log on a and b.
func withLog(t *testing.T, test func(c *sim.Cluster, d *database, a, b, third honeyant.NodeID)) {
	sim.Run(t, sim.Options{Seed: 1}, func(c *sim.Cluster) {
		awaitSafe(c)
		d := newDatabase(c, 1)
		d.fillLog()
		on := d.restartLog()
		test(c, d, on[0], on[1], another(c, on...))
	})
}

var lateRow = strings.Repeat("late row;", 100)

// restartLog waits for a writeback, and then leaves five appends in the log alone.
func (d *database) restartLog() []honeyant.NodeID {
	d.c.TB.Helper()
	sim.Sleep(2 * time.Second)
	d.committed = d.acked
	for range 5 {
		ctx, row := context.Background(), []byte(lateRow)
		_, err := d.f.WriteAt(ctx, row, int64(len(d.acked)), vfs.WriteFlags{})
		mustAll(d.c, err, d.f.Fsync(ctx, true))
		d.acked = slices.Concat(d.acked, row)
	}
	on := logsOn(d.c)
	if d.tried = d.acked; len(on) != 2 || d.h.Volume().Stats().DirtyBytes == 0 {
		d.c.TB.Fatalf("the appends are not in a log with two copies: %v", on)
	}
	return on
}

// flipInLog changes a bit in a machine's copy of the log. Each append of restartLog has 4 KiB.
func flipInLog(c *sim.Cluster, id honeyant.NodeID, at int64) {
	fs, b := c.Host(id).Disk.Chunks(), make([]byte, 1)
	names, err := fs.List()
	mustAll(c, err)
	f, err := fs.Open(names[slices.IndexFunc(names, func(name string) bool { return strings.HasSuffix(name, ".sync") })])
	mustAll(c, err)
	_, err = f.ReadAt(b, at)
	b[0] ^= 4
	_, written := f.WriteAt(b, at)
	mustAll(c, err, written, f.Sync(), f.Close())
}

// waits fails unless the database stays blocked beyond the time after which machines count as down.
func (d *database) waits(id honeyant.NodeID) {
	d.c.TB.Helper()
	sim.Sleep(15 * time.Second)
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if got, err := (sim.Files{Host: d.c.Host(id)}).Get(ctx, databasePath); err == nil {
		d.c.TB.Fatalf("read %d of %d bytes while the log's stores are away", len(got), len(d.acked))
	}
}

func TestLogWaitsForItsStoresAfterAPromotion(t *testing.T) {
	withLog(t, func(c *sim.Cluster, d *database, a, _, third honeyant.NodeID) {
		c.PowerOff(1, 2, 3)
		c.Promote(third)
		c.Start(third)
		d.waits(third)
		wantWaiting(c, a.String())
		back := c.Start(a).Node()
		c.Eventually("it learns of the promotion", time.Minute, func() bool { return back.Fault() != nil })
		_ = c.TryStop(a)
		c.Start(a)
		d.check(third, databasePath)
		wantLogLost(c, false)
	})
}

func TestDamagedLogWaitsForTheSoundCopy(t *testing.T) {
	for name, at := range map[string]int64{"the first record": 100, "the last record": 4*4096 + 300} {
		t.Run(name, func(t *testing.T) {
			withLog(t, func(c *sim.Cluster, d *database, damaged, sound, third honeyant.NodeID) {
				c.PowerOff(1, 2, 3)
				flipInLog(c, damaged, at)
				c.Start(damaged)
				c.Start(third)
				d.waits(third)
				c.Start(sound)
				d.check(third, databasePath)
				wantLogLost(c, false)
			})
		})
	}
}

func TestRolledBackLogWaitsForTheSoundCopy(t *testing.T) {
	withLog(t, func(c *sim.Cluster, d *database, old, sound, third honeyant.NodeID) {
		image := c.Host(old).Disk.Chunks().Kill()
		d.commit(5)
		d.restartLog()
		c.PowerOff(1, 2, 3)
		c.Host(old).Disk.SwapStore(image)
		c.Start(old)
		c.Start(third)
		d.waits(third)
		c.Start(sound)
		d.check(third, databasePath)
	})
}

// The power fails during an append, and one of the log's machines does not return.
func TestTornLogNeedsNoOtherCopy(t *testing.T) {
	withLog(t, func(c *sim.Cluster, d *database, torn, _, third honeyant.NodeID) {
		ctx := context.Background()
		before := c.Host(torn).Disk.Chunks().Kill()
		_, err := d.f.WriteAt(ctx, []byte(strings.Repeat("unsynced", 2000)), int64(len(d.acked)), vfs.WriteFlags{})
		mustAll(c, err, d.f.Fsync(ctx, true))
		c.PowerOff(1, 2, 3)
		copyLogSector(c, before, c.Host(torn).Disk.Chunks(), 7*4096)
		c.Start(torn)
		c.Start(third)
		c.Eventually("a leader", time.Minute, func() bool { _, err := claimantOn(c, third).Stat(ctx, "db"); return err == nil })
		if took := d.check(third, databasePath); took > 5*time.Second {
			t.Errorf("the read took %v", took)
		}
		wantLogLost(c, false)
	})
}

func copyLogSector(c *sim.Cluster, from, to disk.FS, at int64) {
	names, err := from.List()
	mustAll(c, err)
	name, b := names[slices.IndexFunc(names, func(name string) bool { return strings.HasSuffix(name, ".sync") })], make([]byte, 512)
	source, err := from.Open(name)
	target, other := to.Open(name)
	mustAll(c, err, other)
	_, err = source.ReadAt(b, at)
	_, other = target.WriteAt(b, at)
	mustAll(c, err, other, target.Sync(), target.Close(), source.Close())
}

func TestLogReturnsToTwoZones(t *testing.T) {
	zones := func(c *config.Config) {
		if c.Zone = "home"; c.Name == "n3" {
			c.Zone = "cloud"
		}
	}
	sim.Run(t, sim.Options{Seed: 1, Tune: zones}, func(c *sim.Cluster) {
		awaitSafe(c)
		d := newDatabase(c, 1)
		awaitLog := func(inCloud bool) {
			c.Eventually("the log moves", 40*time.Second, func() bool {
				d.commit(1)
				sim.Sleep(200 * time.Millisecond)
				on := logsOn(c)
				return len(on) == 2 && slices.Contains(on, 3) == inCloud
			})
		}
		c.PowerOff(3)
		awaitLog(false)
		c.Start(3)
		awaitLog(true)
		d.check(2, databasePath)
	})
}

// Promise 7. Another program has taken the last byte of each disk.
func TestFullDisksDoNotBlockAReplay(t *testing.T) {
	sim.Run(t, sim.Options{Seed: 1, Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		ctx, d := context.Background(), newDatabase(c, 4)
		d.fillLog()
		d.restartLog()
		for n := range 8 { // more than the stores have reserved ahead
			rows := []byte(strings.Repeat(string(rune('a'+n)), 200_000))
			_, err := d.f.WriteAt(ctx, rows, int64(len(d.acked)), vfs.WriteFlags{})
			mustAll(c, err, d.f.Fsync(ctx, true))
			d.acked = slices.Concat(d.acked, rows)
		}
		if d.tried = d.acked; d.h.Volume().Stats().DirtyBytes < 1<<20 {
			t.Fatal("the rows are not in the log")
		}
		c.PowerOff(1, 2, 3, 4)
		for _, h := range c.Hosts()[:3] {
			fs := h.Disk.Chunks()
			fs.SetCapacity(fs.Used())
			c.Start(h.ID)
		}
		d.check(1, databasePath)
		files := sim.Files{Host: c.Host(2)}
		mustAll(c, files.Remove(ctx, databasePath))
		if _, err := files.Stat(ctx, databasePath); !errors.Is(err, honeyant.NotExist) {
			t.Errorf("after the removal: %v", err)
		}
	})
}

// wantWaiting fails unless status and fsck name the database as waiting.
func wantWaiting(c *sim.Cluster, reason string) {
	c.TB.Helper()
	s, report := status(c), api.FsckReport{}
	if s.Health != "critical" || len(s.Waiting) != 1 || !strings.Contains(s.Waiting[0].Reason, reason) || !says(s, "/"+databasePath+" waits") {
		c.TB.Errorf("status: %s %q %+v", s.Health, s.Summary, s.Waiting)
	}
	if mustAll(c, c.Leader().Command("fsck", nil, &report)); report.OK || len(report.Waiting) != 1 || report.Waiting[0].Path != "/"+databasePath {
		c.TB.Errorf("fsck: %+v", report)
	}
}

// wantLogLost fails unless the record has the database's log, or with false no log at all.
func wantLogLost(c *sim.Cluster, want bool) {
	c.TB.Helper()
	sim.Sleep(5 * time.Second) // for its path
	list, lines := onRecord(c, c.Leader())
	lines = slices.DeleteFunc(lines, func(line string) bool { return !strings.HasPrefix(line, "sync-log") })
	if want != (len(lines) > 0) || want && !slices.Equal(lines, []string{"sync-log /" + databasePath}) {
		c.TB.Errorf("on record: %+v", list)
	}
	if s := status(c); len(s.Waiting) > 0 || want && strings.Contains(s.Headline, "All is well") {
		c.TB.Errorf("status: %s %+v", s.Headline, s.Waiting)
	}
}

// Both copies are damaged in the third of five appends, or the sound one never returns.
func TestLogThatIsGivenUpIsOnRecord(t *testing.T) {
	for name, end := range map[string]func(c *sim.Cluster, other honeyant.NodeID){
		"the other copy is damaged too": func(c *sim.Cluster, other honeyant.NodeID) {
			flipInLog(c, other, 4096+100)
			c.Start(other)
		},
		"its machine is removed": func(c *sim.Cluster, other honeyant.NodeID) {
			mustAll(c, c.Leader().Command("node.remove", api.RemoveRequest{Node: other.String(), Force: true}, nil))
		},
		"a person gives it up": func(c *sim.Cluster, _ honeyant.NodeID) {
			var r api.Released
			if err := c.Leader().Command("fsck.release", api.ReleaseRequest{Path: "/db"}, &r); !errors.Is(err, honeyant.NotExist) {
				c.TB.Errorf("another path: %v", err)
			}
			if mustAll(c, c.Leader().Command("fsck.release", api.ReleaseRequest{Path: databasePath}, &r)); !r.Lost {
				c.TB.Errorf("%+v", r)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withLog(t, func(c *sim.Cluster, d *database, damaged, other, third honeyant.NodeID) {
				c.PowerOff(1, 2, 3)
				flipInLog(c, damaged, 2*4096+100)
				c.Start(damaged)
				c.Start(third)
				d.waits(third)
				wantWaiting(c, other.String())
				end(c, other)
				d.acked = d.acked[:len(d.committed)+2*len(lateRow)]
				d.tried = d.acked
				d.check(third, databasePath)
				wantLogLost(c, true)
			})
		})
	}
}

// The backup was made while the log waited, so its stores still have what it lacks.
func TestLogWaitsForItsStoresAfterARestore(t *testing.T) {
	sim.Run(t, sim.Options{Seed: 1, Nodes: 5}, func(c *sim.Cluster) {
		setPolicy(c, "/", "placement=pinned:s4,s5")
		d := newDatabase(c, 4)
		d.fillLog()
		d.restartLog()
		c.PowerOff(4, 5)
		sim.Sleep(15 * time.Second)
		mustAll(c, c.Leader().Node().Command(c.TB.Context(), "backup.make", nil, new(api.BackupStatus)))
		c.PowerOff(1, 2, 3)
		for _, h := range c.Hosts() {
			h.LoseMetadata()
		}
		_, err := c.Host(1).Restore()
		mustAll(c, err)
		c.Start(1)
		d.waits(1)
		c.Start(5)
		d.check(1, databasePath)
		wantLogLost(c, false)
	})
}
