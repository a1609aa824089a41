package sim_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/test/sim"
)

// Each test here makes a backup, lets a job work on files that nobody changes, restores the newest
// backup, and reads all bytes (rule 46).

func withFiles(t *testing.T, o sim.Options, test func(*bucketColony)) {
	o.Seed = 46
	sim.Run(t, o, func(c *sim.Cluster) {
		defer func() {
			if c.TB.Failed() {
				s := status(c)
				c.TB.Logf("%+v, %+v: %q", s.Chunks, s.Backup, s.Summary)
			}
		}()
		test(&bucketColony{Cluster: c, files: map[string][]byte{}})
	})
}

func (b *bucketColony) backUpNow() (made api.BackupStatus) {
	b.TB.Helper()
	b.must(b.Leader().Command("backup.make", nil, &made))
	return made
}

func (b *bucketColony) job(verb, name string) {
	b.TB.Helper()
	b.must(b.Leader().Command("worker."+verb, handlers.WorkerRequest{Name: name}, nil))
}

// appendPieces makes a file for the job defrag.
func (b *bucketColony) appendPieces(name string) {
	b.files[name] = randomBytes(6000)
	b.must(b.at().Put(b.TB.Context(), name, b.files[name]))
	for range 24 {
		piece := randomBytes(6000)
		b.must(b.at().Append(b.TB.Context(), name, piece))
		b.files[name] = append(b.files[name], piece...)
	}
}

// thinPack makes small files for the job repack, and deletes most of them.
func (b *bucketColony) thinPack(dir string) {
	// A new policy may recall the directory's lease. For a second, files then get a chunk each.
	sim.Sleep(2 * time.Second)
	at := sim.Files{Host: b.Leader(), Unsynced: true}
	name := func(i int) string { return fmt.Sprintf("%s/small%d", dir, i) }
	for i := range 40 { // first, since a create that waits takes the closed files along
		b.must(at.Create(b.TB.Context(), name(i), nil))
	}
	for i := range 40 {
		b.files[name(i)] = randomBytes(20_000)
		b.must(at.Append(b.TB.Context(), name(i), b.files[name(i)]))
	}
	b.must(at.Sync(b.TB.Context()))
	b.must(b.write(dir + "/last")) // the writer is through with the packs
	for i := range 40 {
		if i%5 != 0 {
			b.must(b.at().Remove(b.TB.Context(), name(i)))
			delete(b.files, name(i))
		}
	}
}

// cut leaves a part of a file's chunk unused.
func (b *bucketColony) cut(name string, percent int) {
	ctx := b.TB.Context()
	attr, err := b.at().Stat(ctx, name)
	b.must(err)
	b.files[name] = b.files[name][:len(b.files[name])*percent/100]
	_, err = b.Leader().Volume().SetAttr(ctx, &meta.SetAttr{Ino: attr.Ino, Valid: meta.SetSize, Size: uint64(len(b.files[name]))})
	mustAll(b.Cluster, err, b.at().Sync(ctx))
}

// awaitRewrites waits until repack has worked, and a file of appendPieces is in one chunk.
func (b *bucketColony) awaitRewrites(pieces string) {
	b.TB.Helper()
	b.await("repack and defrag", func() bool {
		var r api.WhyReport
		b.must(b.Leader().Command("file.why", map[string]string{"path": pieces}, &r))
		s := status(b.Cluster).Chunks
		return len(r.Chunks) <= 2 && s.Rewritten > 0 && s.Sparse == 0
	})
}

func (b *bucketColony) awaitNoDead() {
	b.TB.Helper()
	b.await("dead chunks are gone", func() bool { return status(b.Cluster).Chunks.Dead == 0 })
}

// restoreAndRead loses the metadata of all running machines, and restores it on the first.
func (b *bucketColony) restoreAndRead() api.BackupFound {
	b.TB.Helper()
	var running []honeyant.NodeID
	for _, h := range b.Hosts() {
		if h.Node() != nil {
			running = append(running, h.ID)
		}
	}
	b.PowerOff(running...)
	for _, id := range running {
		b.Host(id).LoseMetadata()
	}
	found, err := b.Host(running[0]).Restore()
	if b.must(err); found.Report.Lost > 0 {
		b.TB.Errorf("the restore calls files lost: %+v", found.Report)
	}
	for _, id := range running {
		b.Start(id)
	}
	b.Leader()
	sim.Sleep(20 * time.Second) // each store is compared with the metadata
	b.readAll(b.Host(running[0]))
	if s := status(b.Cluster).Chunks; s.Lost > 0 {
		b.TB.Errorf("%+v", s)
	}
	return found
}

// The stores compact their segments too.
func TestRestoreAfterRewrites(t *testing.T) {
	withFiles(t, sim.Options{Nodes: 1}, func(b *bucketColony) {
		b.must(b.policy("d", "trash=off"))
		b.appendPieces("d/mailbox")
		b.thinPack("d")
		first := b.backUpNow()
		b.awaitRewrites("d/mailbox")
		b.awaitNoDead()
		sim.Sleep(time.Minute)
		if found := b.restoreAndRead(); found.Number <= first.Number || found.Number > first.Number+2 {
			t.Errorf("backup %d follows %d", found.Number, first.Number)
		}
	})
}

// No backup comes, and the next leader has to know what the old chunks wait for.
func TestRestoreAfterRewritesWithoutBackups(t *testing.T) {
	withFiles(t, sim.Options{Nodes: 1}, func(b *bucketColony) {
		b.must(b.policy("d", "trash=off"))
		b.appendPieces("d/mailbox")
		b.thinPack("d")
		first := b.backUpNow()
		b.job("pause", "backup")
		b.awaitRewrites("d/mailbox")
		sim.Sleep(70 * time.Second)
		held := status(b.Cluster).Chunks.Dead
		b.Kill(1)
		b.Start(1)
		sim.Sleep(10 * time.Second)
		b.must(b.write("d/deleted"))
		b.must(b.at().Remove(b.TB.Context(), "d/deleted"))
		delete(b.files, "d/deleted")
		sim.Sleep(80 * time.Second)
		if dead := status(b.Cluster).Chunks.Dead; dead != held {
			t.Errorf("%d chunks wait, and %d before a file was deleted", dead, held)
		}
		if found := b.restoreAndRead(); found.Number != first.Number {
			t.Errorf("backup %d follows %d", found.Number, first.Number)
		}
	})
}

// While no backup comes, rewrites stop and say why. They go on with the next backup.
func TestRewritesWaitForFailingBackups(t *testing.T) {
	withFiles(t, sim.Options{Nodes: 1}, func(b *bucketColony) {
		b.must(b.policy("d", "trash=off"))
		b.appendPieces("d/mailbox")
		b.thinPack("d")
		b.must(b.write("d/later"))
		b.backUpNow()
		b.job("pause", "backup")
		b.awaitRewrites("d/mailbox")
		sim.Sleep(8 * time.Minute)
		before := status(b.Cluster).Chunks
		b.cut("d/later", 30)
		b.await("the reason", func() bool { return strings.Contains(status(b.Cluster).Chunks.Stuck, "wait for a backup") })
		if s := status(b.Cluster); s.Chunks.Rewritten != before.Rewritten || before.Dead == 0 {
			t.Errorf("%+v, before %+v: %q", s.Chunks, before, s.Summary)
		}
		b.job("resume", "backup")
		b.await("all is rewritten", func() bool { s := status(b.Cluster).Chunks; return s.Sparse == 0 && s.Dead == 0 && s.Stuck == "" })
		b.restoreAndRead()
	})
}

// cutFiles fills a store, makes a backup, and leaves nearly half of each chunk unused.
func cutFiles(c *sim.Cluster) *bucketColony {
	b := &bucketColony{Cluster: c, files: map[string][]byte{}}
	b.must(b.policy("d", "trash=off"))
	for i := range 12 {
		name := fmt.Sprint("d/", i)
		b.files[name] = randomBytes(1 << 20)
		b.must(b.at().Put(c.TB.Context(), name, b.files[name]))
	}
	for name := range b.files {
		b.cut(name, 55)
	}
	b.backUpNow()
	return b
}

// leaveRoom shrinks the disk of the only machine until its store can take so many bytes.
func (b *bucketColony) leaveRoom(bytes int64) {
	store := b.Host(1).Disk.Chunks()
	capacity := store.Used() + 512<<20
	for range 8 { // the store's reserve follows the size of its disk
		store.SetCapacity(capacity)
		sim.Sleep(3 * time.Second)
		capacity += bytes - b.Leader().Node().Map().Stores[0].Available
	}
	if left := b.Leader().Node().Map().Stores[0].Available; left > bytes+50_000 {
		b.TB.Fatalf("%d bytes are left", left)
	}
}

// The store has less room than an hourly backup asks for.
func TestRestoreAfterRewritesOnAFullDisk(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 1, Seed: 46}, func(c *sim.Cluster) {
		b := cutFiles(c)
		b.leaveRoom(2 << 20)
		c.Eventually("the space is back", 10*time.Minute, func() bool {
			sim.Sleep(2 * time.Second)
			s := status(c)
			if says(s, "no room for a backup") {
				c.TB.Fatalf("%q", s.Summary)
			}
			return s.Chunks.Rewritten == 12 && s.Chunks.Dead == 0
		})
		b.restoreAndRead()
	})
}

// Something else fills the disk while old chunks wait. They give way, and that is said.
func TestOldChunksMakeRoomForTheirBackup(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 1, Seed: 46}, func(c *sim.Cluster) {
		b := cutFiles(c)
		b.job("pause", "backup")
		b.await("the rewrites", func() bool { return status(c).Chunks.Rewritten == 12 })
		b.leaveRoom(100 << 10)
		b.job("resume", "backup")
		b.awaitFinding("no room for a backup")
		b.awaitNoDead()
		b.await("the next backup", func() bool { return !says(status(c), "no room for a backup") })
		b.restoreAndRead()
	})
}

// The backup is made while the log cannot be replayed. The replay then replaces all that it names.
func TestRestoreAfterAReplay(t *testing.T) {
	withFiles(t, sim.Options{Nodes: 5}, func(b *bucketColony) {
		b.must(b.policy("db", "placement=pinned:s4,s5"))
		d := newDatabase(b.Cluster, 4)
		for i := 0; i < 20 || d.h.Volume().Stats().DirtyBytes == 0; i++ {
			b.files[databasePath] = randomBytes(8192)
			_, err := d.f.WriteAt(b.TB.Context(), b.files[databasePath], 0, vfs.WriteFlags{})
			if mustAll(b.Cluster, err, d.f.Fsync(b.TB.Context(), true)); i > 100 {
				b.TB.Fatal("each fsync commits")
			}
		}
		b.PowerOff(4, 5)
		sim.Sleep(12 * time.Second)
		b.must(b.Leader().Command("backup.make.start", nil, nil)) // it waits for the log at first
		b.await("the backup", func() bool { return status(b.Cluster).Backup != nil })
		b.Start(4)
		b.Start(5)
		b.readAll(b.Host(1))
		sim.Sleep(10 * time.Second)
		b.awaitNoDead()
		b.restoreAndRead()
	})
}

// onStores returns the machines that have copies of the files.
func (b *bucketColony) onStores() (nodes []string) {
	for name := range b.files {
		var r api.WhyReport
		b.must(b.Leader().Command("file.why", map[string]string{"path": name}, &r))
		for _, one := range r.Chunks[0].Replicas {
			nodes = append(nodes, one.Node)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

func (b *bucketColony) drain(id honeyant.NodeID) {
	b.TB.Helper()
	b.must(b.Leader().Command("node.drain", api.DrainRequest{Node: id.String()}, nil))
	b.await("the drain", func() bool {
		var p api.DrainProgress
		return b.Leader().Command("node.drained", api.Target{Node: id.String()}, &p) == nil && p.Done
	})
}

// Copies move among stores that the backup knows, so it needs no successor.
func TestRestoreAfterMoves(t *testing.T) {
	pin := func(b *bucketColony, store string) {
		b.must(b.policy("d", "placement=pinned:s"+store))
		b.await("the move", func() bool { return slices.Equal(b.onStores(), []string{"n" + store}) })
	}
	for name, move := range map[string]func(*bucketColony){
		"policy":         func(b *bucketColony) { pin(b, "1") },
		"there and back": func(b *bucketColony) { pin(b, "1"); pin(b, "2") },
		"drain": func(b *bucketColony) {
			b.must(b.policy("d", "placement=spread"))
			b.drain(2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFiles(t, sim.Options{Nodes: 2}, func(b *bucketColony) {
				b.must(b.policy("d", "copies=1 placement=pinned:s2"))
				for i := range 5 {
					b.must(b.write(fmt.Sprint("d/", i)))
				}
				first := b.backUpNow()
				move(b)
				if found := b.restoreAndRead(); found.Number != first.Number {
					t.Errorf("backup %d follows %d", found.Number, first.Number)
				}
			})
		})
	}
}

// Both machines with the copies that the backup lists die, one after the other.
func TestRestoreAfterHealing(t *testing.T) {
	tune := func(c *config.Config) { c.OutAfter = 30 * time.Second }
	withFiles(t, sim.Options{Nodes: 5, Tune: tune}, func(b *bucketColony) {
		b.must(b.policy("d", "placement=pinned:s4,s5"))
		b.must(b.write("d/f"))
		b.must(b.policy("d", "placement=spread"))
		b.backUpNow()
		for _, id := range ids(4, 5) {
			b.PowerOff(id)
			sim.Sleep(50 * time.Second)
		}
		b.restoreAndRead()
	})
}

// A restored colony has no access to a machine that its backup does not know.
func TestRestoreAfterMovesToANewMachine(t *testing.T) {
	fill := func(b *bucketColony) api.BackupStatus {
		b.must(b.policy("d", "copies=1"))
		for i := range 12 {
			name := fmt.Sprint("d/", i)
			b.files[name] = randomBytes(1 << 20)
			b.must(b.at().Put(b.TB.Context(), name, b.files[name]))
		}
		return b.backUpNow()
	}
	t.Run("balance", func(t *testing.T) {
		withFiles(t, sim.Options{Nodes: 1, Capacity: 96 << 20}, func(b *bucketColony) {
			fill(b)
			b.Join()
			b.await("the balance", func() bool { return usedOn(b.Cluster, 1) < 9<<20 })
			b.restoreAndRead()
		})
	})
	t.Run("no backups", func(t *testing.T) {
		withFiles(t, sim.Options{Nodes: 1, Capacity: 96 << 20}, func(b *bucketColony) {
			fill(b)
			b.job("pause", "backup")
			b.Join()
			b.await("the balance", func() bool { return usedOn(b.Cluster, 2) > 1<<20 })
			b.must(b.Leader().Command("node.drain", api.DrainRequest{Node: "n1"}, nil))
			b.await("the reason", func() bool {
				var p api.DrainProgress
				return b.Leader().Command("node.drained", api.Target{Node: "n1"}, &p) == nil && strings.Contains(p.Stuck, "wait for a backup")
			})
			b.PowerOff(2)
			b.restoreAndRead()
		})
	})
	t.Run("the backup itself", func(t *testing.T) {
		withFiles(t, sim.Options{Nodes: 1}, func(b *bucketColony) {
			b.files["small"] = []byte("in the metadata")
			b.must(b.at().Put(b.TB.Context(), "small", b.files["small"]))
			b.backUpNow()
			b.Join()
			b.await("its store", func() bool { return len(b.Leader().Node().Map().Stores) == 2 })
			b.drain(1)
			b.PowerOff(1)
			b.restoreAndRead()
		})
	})
}

// The machines give up the copies that the backup lists.
func TestRestoreAfterMovesToABucket(t *testing.T) {
	withBucket(t, 1, func(b *bucketColony) {
		b.must(b.policy("pinned", "trash=off"))
		b.must(b.policy("tier", "tier=cold after=1m"))
		b.must(b.write("pinned/f"))
		b.must(b.write("tier/f"))
		b.job("pause", "inventory") // in a large colony it ends long after the audit
		b.pause("offsite")          // or a newer backup would know the move
		first := b.backUpNow()
		b.must(b.policy("pinned", "placement=pinned:cold"))
		b.awaitCopies("pinned/f", 0, 1)
		b.awaitCopies("tier/f", 0, 1)
		if found := b.restoreAndRead(); found.Number != first.Number {
			t.Errorf("backup %d follows %d", found.Number, first.Number)
		}
	})
}

// What was in a bucket before a rewrite is there after it.
func TestRestoreFromABucketAfterRewrites(t *testing.T) {
	withBucket(t, 1, func(b *bucketColony) {
		b.must(b.policy("both", "copies=2 bucket=cold"))
		b.must(b.policy("tier", "trash=off tier=cold after=1m"))
		b.must(b.write("tier/f"))
		b.awaitCopies("tier/f", 0, 1)
		b.appendPieces("both/mailbox")
		b.job("pause", "tier") // or it would hide a pack that is only on the machine
		b.cut("tier/f", 30)
		b.backUpNow()
		before := len(b.objects())
		b.awaitRewrites("both/mailbox")
		b.awaitNoDead()
		sim.Sleep(65 * time.Second) // the job bucket notes them
		b.backUpNow()
		b.await("old objects are deleted", func() bool { return len(b.objects()) < before-20 })
		source := b.source()
		b.PowerOff(1)
		b.readAll(b.Rebuild(source))
	})
}

// Recovery points go on meanwhile, and free the old far copies.
func TestRestoreFromFarAfterRewrites(t *testing.T) {
	inBothPlaces(t, ids(1), func(f *farColony) {
		f.start("d", "trash=off")
		f.appendPieces("d/mailbox")
		f.must(f.write("d/cut"))
		f.cut("d/cut", 30)
		f.backUpNow()
		f.awaitRewrites("d/mailbox")
		f.awaitNoDead()
		sim.Sleep(70 * time.Second) // objects go later
		f.readAll(f.destroyNear())
	})
}
