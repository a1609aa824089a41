package sim_test

// These tests plant damage that no checksum shows into one replica of the metadata. The colony
// must report it and lose no fsynced file, and must discard nothing without a majority.

import (
	"bytes"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

// plantedName is the file whose metadata gets the damage.
const plantedName = "planted0"

// A plant damages the replica of a stopped node.
type plant func(*sim.Cluster, *sim.Host)

var plants = map[string]plant{"entry": dropEntry, "record": dropRecord, "bit": flipBit}

// editRecord changes the first record of a database that matches, and closes the database.
func editRecord(c *sim.Cluster, db *pebblekv.DB, err error, edit func(b *kv.Batch, key, value []byte)) {
	c.TB.Helper()
	if err != nil {
		c.TB.Fatal(err)
	}
	var b kv.Batch
	err = db.Scan(nil, nil, func(key, value []byte) bool {
		edit(&b, bytes.Clone(key), bytes.Clone(value))
		return b.Len() == 0
	})
	err = errors.Join(err, db.Apply(&b), db.Close())
	if err != nil || b.Len() == 0 {
		c.TB.Fatalf("%d records were changed: %v", b.Len(), err)
	}
}

// dropEntry empties the log entry that made the file. The next start applies the whole log again.
func dropEntry(c *sim.Cluster, h *sim.Host) {
	const noop = 1 // raft's type of an entry without a command
	dir := config.Layout(h.Dir())
	db, err := pebblekv.Open(filepath.Join(dir.Raft(), "log"), pebblekv.Options{WAL: true, FS: h.Disk.Files()})
	editRecord(c, db, err, func(b *kv.Batch, key, value []byte) {
		if key[0] == 'e' && bytes.Contains(value, []byte(plantedName)) {
			value[1] = noop
			b.Put(key, value)
		}
	})
	mustAll(c, h.Disk.Files().RemoveAll(dir.Meta()))
}

func editName(c *sim.Cluster, h *sim.Host, edit func(b *kv.Batch, key, value []byte)) {
	_, db, err := pebblekv.OpenHome(config.Layout(h.Dir()).Meta(), pebblekv.Options{FS: h.Disk.Files()})
	editRecord(c, db, err, func(b *kv.Batch, key, value []byte) {
		if key[0] == record.TabDentry && bytes.HasSuffix(key, []byte(plantedName)) {
			edit(b, key, value)
		}
	})
}

func dropRecord(c *sim.Cluster, h *sim.Host) {
	editName(c, h, func(b *kv.Batch, key, _ []byte) { b.Delete(key) })
}

func flipBit(c *sim.Cluster, h *sim.Host) {
	editName(c, h, func(b *kv.Batch, key, value []byte) {
		value[1] ^= 1
		b.Put(key, value)
	})
}

// runPlanted runs a test on a colony whose replicas all have some fsynced files.
func runPlanted(t *testing.T, o sim.Options, test func(*sim.Cluster, saved)) {
	o.Planted = true
	sim.Run(t, o, func(c *sim.Cluster) {
		files := saved{}
		files.add(c, 1, "planted", 1)
		files.add(c, 1, "later", 3)
		sim.Sleep(5 * time.Second)
		test(c, files)
	})
}

// stopLeaderLast stops the followers first. The leader's last attempts leave it the longest log,
// so that it wins the next election.
func stopLeaderLast(c *sim.Cluster) (leader *sim.Host) {
	leader = c.Leader()
	for _, h := range c.Hosts() {
		if h != leader {
			c.Kill(h.ID)
		}
	}
	_ = leader.Command("fsck.compare", nil, nil) // it appends a mark, and may find no quorum
	_ = c.TryStop(leader.ID)
	return leader
}

func startAll(c *sim.Cluster) {
	for _, h := range c.Hosts() {
		if h.Node() == nil {
			c.Start(h.ID)
		}
	}
}

func oddCopies(c *sim.Cluster, h *sim.Host) int { return keptAside(c, h, "meta.odd-") }

func keptAside(c *sim.Cluster, h *sim.Host, prefix string) int {
	names, err := h.Disk.Files().List(h.Dir())
	mustAll(c, err)
	return len(slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, prefix) }))
}

func awaitFinding(c *sim.Cluster, key, words string) (s api.Status) {
	c.TB.Helper()
	for range 100 {
		_, s = c.LeaderStatus()
		if slices.ContainsFunc(s.Findings, func(f api.Finding) bool { return f.Key == key && strings.Contains(f.Title, words) }) {
			return s
		}
		sim.Sleep(time.Second)
	}
	c.TB.Fatalf("no finding %s with %q: %q", key, words, s.Summary)
	return s
}

// isRefilled expects that exactly one node stops, is refilled and reported, and that all is sound
// afterwards.
func isRefilled(c *sim.Cluster, odd *sim.Host, files saved) api.Status {
	c.TB.Helper()
	fault := stops(c, odd, time.Minute)
	if !daemon.Repairable(fault) || !strings.Contains(fault.Error(), "differs") {
		c.TB.Fatalf("%v stopped with: %v", odd.ID, fault)
	}
	stopped := time.Now()
	c.Start(odd.ID)
	c.Settle()
	sim.Sleep(5 * time.Second) // it registers its stores
	s := awaitFinding(c, "odd/"+odd.ID.String(), "was replaced")
	if strings.Contains(s.Headline, "All is well") {
		c.TB.Errorf("the headline is %q", s.Headline)
	}
	var report api.FsckReport
	mustAll(c, c.Leader().Command("fsck", nil, &report))
	if !report.OK || len(report.Agreeing) != len(c.Hosts()) {
		c.TB.Errorf("fsck: %+v", report)
	}
	_, s = c.LeaderStatus()
	if s.MetadataAgreed.Before(stopped.Truncate(time.Second)) {
		c.TB.Errorf("the machines last agreed at %v", s.MetadataAgreed)
	}
	for _, h := range c.Hosts() {
		if kept := oddCopies(c, h); (kept == 1) != (h == odd) || kept > 1 || h.Node().Fault() != nil {
			c.TB.Errorf("%v keeps %d odd copies, and its fault is %v", h.ID, kept, h.Node().Fault())
		}
	}
	files.areOn(c, c.Hosts()...)
	return s
}

func TestOddFollowerIsRefilled(t *testing.T) {
	for name, damage := range plants {
		t.Run(name, func(t *testing.T) {
			runPlanted(t, sim.Options{}, func(c *sim.Cluster, files saved) {
				odd := c.Host(c.Leader().ID%3 + 1)
				c.Stop(odd.ID)
				damage(c, odd)
				c.Start(odd.ID)
				if s := isRefilled(c, odd, files); s.Losses != 0 {
					t.Errorf("%d losses are on record", s.Losses)
				}
			})
		})
	}
}

// A leader that has missed an entry gives way before it changes anything. One with a wrong record
// serves until the digests are there, so a possible loss goes on record.
func TestOddLeaderIsRefilled(t *testing.T) {
	for name, damage := range plants {
		t.Run(name, func(t *testing.T) {
			runPlanted(t, sim.Options{}, func(c *sim.Cluster, files saved) {
				odd := stopLeaderLast(c)
				damage(c, odd)
				startAll(c)
				if s := isRefilled(c, odd, files); (s.Losses == 0) != (name == "entry") {
					t.Errorf("%d losses are on record", s.Losses)
				}
			})
		})
	}
}

// snapshotOf reads the files of a node's snapshot, by their paths below the directory of snapshots.
func snapshotOf(c *sim.Cluster, fs vfs.FS, root, below string) map[string][]byte {
	files := map[string][]byte{}
	names, err := fs.List(filepath.Join(root, below))
	mustAll(c, err)
	for _, name := range names {
		path := filepath.Join(below, name)
		if below == "" || name == "state" {
			for inner, content := range snapshotOf(c, fs, root, path) {
				files[inner] = content
			}
			continue
		}
		f, err := fs.Open(filepath.Join(root, path))
		mustAll(c, err)
		files[path], err = io.ReadAll(f)
		mustAll(c, errors.Join(err, f.Close()))
	}
	return files
}

func snapshotsDir(h *sim.Host) string {
	return filepath.Join(config.Layout(h.Dir()).Raft(), "snapshots")
}

func putSnapshot(c *sim.Cluster, h *sim.Host, files map[string][]byte) {
	fs := h.Disk.Files()
	mustAll(c, fs.RemoveAll(snapshotsDir(h)))
	for below, content := range files {
		path := filepath.Join(snapshotsDir(h), below)
		mustAll(c, fs.MkdirAll(filepath.Dir(path), 0o700))
		f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
		mustAll(c, err)
		_, err = f.Write(bytes.Clone(content))
		mustAll(c, errors.Join(err, f.Close()))
	}
}

// promoteAndRejoin makes a stopped node the only voter, and lets the stopped others follow it.
func promoteAndRejoin(c *sim.Cluster, chosen *sim.Host) {
	c.Promote(chosen.ID)
	c.Start(chosen.ID)
	for _, h := range c.Hosts() {
		if h != chosen {
			c.Start(h.ID)
			stops(c, h, time.Minute)
		}
	}
	startAll(c) // an empty node that met a superseded one would have to restart once more
	c.Settle()
}

// The states are sound, but the snapshot that a lost replica gets is not. A promotion makes such a
// snapshot, and leaves no log before it.
func TestOddSnapshotIsReplaced(t *testing.T) {
	for name, damage := range plants {
		t.Run(name, func(t *testing.T) {
			runPlanted(t, sim.Options{}, func(c *sim.Cluster, files saved) {
				first := stopLeaderLast(c)
				sound := first.Image()
				damage(c, first)
				c.Promote(first.ID)
				wrong := snapshotOf(c, first.Disk.Files(), snapshotsDir(first), "")
				first.PutBack(sound, false)
				promoteAndRejoin(c, first)
				sim.Sleep(10 * time.Second)
				odd := c.Host(c.Leader().ID%3 + 1)
				c.Stop(odd.ID)
				mustAll(c, odd.Disk.Files().RemoveAll(config.Layout(odd.Dir()).Raft()))
				mustAll(c, odd.Disk.Files().RemoveAll(config.Layout(odd.Dir()).Meta()))
				for _, h := range c.Hosts() {
					if h != odd {
						c.Stop(h.ID)
						putSnapshot(c, h, wrong)
					}
				}
				startAll(c)
				isRefilled(c, odd, files)
			})
		})
	}
}

// A mirror that has missed a batch is provably behind, so it needs no majority.
func TestMirrorThatMissedAnEntryIsRefilled(t *testing.T) {
	runPlanted(t, sim.Options{Nodes: 2}, func(c *sim.Cluster, files saved) {
		c.Stop(2)
		dropEntry(c, c.Host(2))
		c.Start(2)
		isRefilled(c, c.Host(2), files)
	})
}

func backUp(c *sim.Cluster, times int) (kept int) {
	for range times {
		mustAll(c, c.Leader().Command("backup.make", nil, nil))
	}
	var list []api.BackupStatus
	mustAll(c, c.Leader().Command("backup.ls", nil, &list))
	return len(list)
}

// Two machines have no majority. The dispute outlasts the mirror's absence and a restart, and no
// backup ends, until a person promotes the sound machine.
func TestTwoThatDifferDiscardNothing(t *testing.T) {
	runPlanted(t, sim.Options{Nodes: 2}, func(c *sim.Cluster, files saved) {
		usual := backUp(c, 6)
		c.Stop(1)
		dropRecord(c, c.Host(1))
		c.Start(1)
		s := awaitFinding(c, "replicas", "no version has a majority")
		if s.Health == "ok" || strings.Contains(s.Headline, "files are there") {
			t.Errorf("%s: %s", s.Health, s.Headline)
		}
		var report api.FsckReport
		mustAll(c, c.Leader().Command("fsck", nil, &report))
		if report.OK || !strings.Contains(report.Faults[0], "disagree") {
			t.Errorf("fsck: %+v", report)
		}
		if kept := backUp(c, 2); usual >= 6 || kept != usual+2 {
			t.Errorf("%d backups are kept, and %d before", kept, usual)
		}
		c.Stop(2)
		c.Stop(1)
		c.Start(1)
		sim.Sleep(6 * time.Minute)
		awaitFinding(c, "replicas", "no version has a majority")
		if oddCopies(c, c.Host(1))+oddCopies(c, c.Host(2)) > 0 {
			t.Error("a replica was moved aside")
		}
		c.Stop(1)
		promoteAndRejoin(c, c.Host(2))
		files.areOn(c, c.Hosts()...)
	})
}

// Each recovery point ends an older one, so none is made of a state that is in dispute.
func TestDisputeKeepsTheRecoveryPoint(t *testing.T) {
	s3 := buckettest.New()
	o := sim.Options{Nodes: 2, Buckets: s3, Tune: func(cfg *config.Config) { cfg.FarEvery = farEvery }}
	runPlanted(t, o, func(c *sim.Cluster, files saved) {
		f := &farColony{&bucketColony{c, s3, map[string][]byte{}}, "cold", ids(1, 2), nil}
		f.must(c.Leader().Command("store.add", coldBucket, nil))
		f.start("/", "")
		c.Stop(1)
		dropRecord(c, c.Host(1))
		c.Start(1)
		awaitFinding(c, "replicas", "no version has a majority")
		files.add(c, 1, "new", 1)
		sim.Sleep(12 * farEvery)
		if lag := f.lag().LagSeconds; lag == nil || *lag < (10*farEvery).Seconds() {
			t.Errorf("the recovery point was replaced: %+v", f.lag())
		}
		c.Stop(1)
		c.Stop(2)
		promoteAndRejoin(c, c.Host(2))
		files.areOn(c, c.Hosts()...)
	})
}

// With a witness, two that differ wait for it. It then decides.
func TestWitnessSettlesADispute(t *testing.T) {
	o := sim.Options{Tune: func(cfg *config.Config) {
		if cfg.Name == "n3" {
			cfg.Stores = nil
		}
	}}
	runPlanted(t, o, func(c *sim.Cluster, files saved) {
		c.Stop(3)
		odd := c.Host(3 - c.Leader().ID)
		c.Stop(odd.ID)
		flipBit(c, odd)
		c.Start(odd.ID)
		awaitFinding(c, "replicas", "no version has a majority")
		c.Start(3)
		isRefilled(c, odd, files)
	})
}

// A leader whose mirror is away keeps its older backups for a while, but not for ever.
func TestAbsentMirrorDelaysDeletions(t *testing.T) {
	o := sim.Options{Nodes: 2}
	sim.Run(t, o, func(c *sim.Cluster) {
		usual := backUp(c, 6)
		c.Stop(2)
		c.Stop(1)
		c.Start(1)
		if kept := backUp(c, 1); kept != usual+1 {
			t.Errorf("%d backups are kept at first, and %d before", kept, usual)
		}
		sim.Sleep(6 * time.Minute)
		if kept := backUp(c, 1); kept > usual {
			t.Errorf("%d backups are kept later, and %d before", kept, usual)
		}
	})
}
