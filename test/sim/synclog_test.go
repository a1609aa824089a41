package sim_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/disk"
	"github.com/honeyant/honeyant/test/sim"
)

// database overwrites and appends small ranges of one open file, and syncs each.
type database struct {
	c     *sim.Cluster
	h     *sim.Host
	f     *vfs.File
	rng   *rand.Rand
	acked []byte
	tried []byte // with the write whose sync has not returned

	committed []byte // set by restartLog
}

const databasePath = "db/data"

// mountAll opens each machine's volume. After a restart, that ends its old session.
func mountAll(c *sim.Cluster) {
	for _, h := range c.Hosts() {
		h.Volume()
	}
}

func newDatabase(c *sim.Cluster, id honeyant.NodeID) *database {
	mountAll(c)
	m := claimantOn(c, id)
	if _, err := m.Stat(context.Background(), "db"); err != nil {
		mustAll(c, m.Mkdir(context.Background(), "db"))
	}
	mustAll(c, m.create("db", "data"))
	return &database{c: c, h: c.Host(id), f: m.open(databasePath), rng: rand.New(rand.NewPCG(c.Seed, 3))}
}

func (d *database) try() error {
	ctx, off := context.Background(), len(d.acked)
	if d.rng.IntN(2) == 0 {
		off = d.rng.IntN(off + 1)
	}
	data := bytes.Repeat(fmt.Appendf(nil, "row %016x;", d.rng.Uint64()), 1+d.rng.IntN(400))
	if d.rng.IntN(2) == 0 { // records leave out zeros
		gap := data[d.rng.IntN(len(data)):]
		clear(gap[:d.rng.IntN(len(gap)+1)])
	}
	d.tried = slices.Concat(d.acked[:off], data, d.acked[min(off+len(data), len(d.acked)):])
	_, err := d.f.WriteAt(ctx, data, int64(off), vfs.WriteFlags{})
	if err == nil {
		err = d.f.Fsync(ctx, true)
	}
	if err == nil {
		d.acked = d.tried
	}
	return err
}

// commit makes n commits, and returns their times in order of length.
func (d *database) commit(n int) (took []time.Duration) {
	d.c.TB.Helper()
	for range n {
		began := time.Now()
		mustAll(d.c, d.try())
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	return took
}

// fillLog commits until the newest commits are only in a sync log, and returns its machines.
func (d *database) fillLog() []honeyant.NodeID {
	d.c.TB.Helper()
	for range 90 {
		if d.commit(10); d.h.Volume().Stats().DirtyBytes > 0 {
			return logsOn(d.c)
		}
		sim.Sleep(time.Second) // after a failure or a loss, logs pause
	}
	d.c.TB.Fatal("each fsync commits")
	return nil
}

// logsOn lists the machine of each sync log.
func logsOn(c *sim.Cluster) (ids []honeyant.NodeID) {
	for _, h := range c.Hosts() {
		names, err := h.Disk.Chunks().List()
		mustAll(c, err)
		for _, name := range names {
			if strings.HasSuffix(name, ".sync") {
				ids = append(ids, h.ID)
			}
		}
	}
	return ids
}

// check reads the file on a machine, and returns how long that took.
func (d *database) check(id honeyant.NodeID, path string) time.Duration {
	d.c.TB.Helper()
	began := time.Now()
	got, err := sim.Files{Host: d.c.Host(id)}.Get(context.Background(), path)
	if err != nil || !bytes.Equal(got, d.acked) && !bytes.Equal(got, d.tried) {
		d.c.TB.Fatalf("%s on %v: %d bytes that are not the %d acknowledged ones: %v", path, id, len(got), len(d.acked), err)
	}
	d.acked, d.tried = got, got
	return time.Since(began)
}

func another(c *sim.Cluster, but ...honeyant.NodeID) honeyant.NodeID {
	return c.Hosts()[slices.IndexFunc(c.Hosts(), func(h *sim.Host) bool { return !slices.Contains(but, h.ID) })].ID
}

// Rented machines: a round trip of 0.5 ms, and 2 ms for a sync.
func TestCommitCostsOneRoundTrip(t *testing.T) {
	const trip, sync = 500 * time.Microsecond, 2 * time.Millisecond
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		spreadOut(c, trip)
		for _, h := range c.Hosts() {
			h.Disk.SetSyncTime(sync)
		}
		d := newDatabase(c, 4)
		d.fillLog()
		began := time.Now()
		took := d.commit(400)
		mean := time.Since(began) / 400
		if t.Logf("median %v, mean %v", took[200], mean); took[200] > trip+sync || mean > sync*3/2 {
			t.Errorf("a local disk takes %v", sync)
		}
		d.check(1, databasePath)
		sim.Sleep(15 * time.Second)
		if left := logsOn(c); len(left) > 0 {
			t.Errorf("an idle file has logs on %v", left)
		}
	})
}

// Promises 2 and 4.
func TestLoggedCommitsSurvive(t *testing.T) {
	for name, pick := range map[string]func(c *sim.Cluster) (writer honeyant.NodeID){
		"the leader":  func(c *sim.Cluster) honeyant.NodeID { return c.Leader().ID },
		"a follower":  func(c *sim.Cluster) honeyant.NodeID { return another(c, c.Leader().ID) },
		"only mounts": func(*sim.Cluster) honeyant.NodeID { return 4 },
	} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
				d := newDatabase(c, pick(c))
				dead := []honeyant.NodeID{d.h.ID}
				if stores := d.fillLog(); d.h.ID == 4 {
					dead = append(dead, stores[0])
				}
				c.PowerOff(dead...)
				if took := d.check(another(c, dead...), databasePath); took > 5*time.Second {
					t.Errorf("the read took %v", took)
				}
				for _, id := range dead {
					c.Start(id)
				}
				awaitSafe(c)
				d.check(d.h.ID, databasePath)
				fsck(c)
				c.Eventually("the dead machine's log is swept", 25*time.Minute, func() bool { sim.Sleep(time.Minute); return len(logsOn(c)) == 0 })
			})
		})
	}
}

func TestLoggedCommitsSurviveAPowerCutOfAll(t *testing.T) {
	key := newKeyFile(t)
	for _, nodes := range []int{1, 2, 3} {
		sim.Run(t, sim.Options{Nodes: nodes, Tune: func(c *config.Config) { c.KeyFile = key }}, func(c *sim.Cluster) {
			d, all := newDatabase(c, honeyant.NodeID(nodes)), ids(1, 2, 3)[:nodes]
			d.fillLog()
			c.PowerOff(all...)
			for _, h := range c.Hosts() {
				if bytes.Contains(diskImage(c, h), []byte("row 0")) {
					t.Errorf("%v has rows that are not encrypted", h.ID)
				}
			}
			c.Heal()
			for _, id := range all {
				c.Start(id)
			}
			d.check(1, databasePath)
		})
	}
}

// Nobody asks for the file. The commits must still get their copies back before the next failure.
func TestLogOfADeadMachineIsReplayedUnasked(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		d := newDatabase(c, 4)
		stores := d.fillLog()
		c.PowerOff(4)
		c.Eventually("the replay", 10*time.Second, func() bool { return len(logsOn(c)) == 0 })
		c.Settle()
		c.PowerOff(stores[0])
		d.check(another(c, 4, stores[0]), databasePath)
	})
}

func TestDatabaseGoesOn(t *testing.T) {
	for name, fault := range map[string]func(c *sim.Cluster, d *database, stores []honeyant.NodeID){
		"a store dies": func(c *sim.Cluster, _ *database, stores []honeyant.NodeID) { c.PowerOff(stores[0]) },
		"a store restarts": func(c *sim.Cluster, _ *database, stores []honeyant.NodeID) {
			c.Kill(stores[0])
			c.Start(stores[0])
		},
		"the leader dies":        func(c *sim.Cluster, _ *database, _ []honeyant.NodeID) { c.PowerOff(c.Leader().ID) },
		"another machine reads":  func(_ *sim.Cluster, d *database, _ []honeyant.NodeID) { d.check(1, databasePath) },
		"a policy wants a third": func(c *sim.Cluster, _ *database, _ []honeyant.NodeID) { setPolicy(c, "/", "copies=3") },
		"it is cut off, and its log replayed": func(c *sim.Cluster, d *database, _ []honeyant.NodeID) {
			c.World.Isolate(d.h.ID)
			c.Eventually("the replay", 8*time.Second, func() bool { return len(logsOn(c)) == 0 })
			c.Heal()
			sim.Sleep(3 * time.Second)
		},
		"it is cut off, and another reads": func(c *sim.Cluster, d *database, _ []honeyant.NodeID) {
			c.World.Isolate(d.h.ID)
			d.check(1, databasePath)
			c.Heal()
			sim.Sleep(3 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
				d := newDatabase(c, 4)
				fault(c, d, d.fillLog())
				if took := d.commit(20); took[19] > 5*time.Second {
					t.Errorf("a commit took %v", took[19])
				}
				d.check(4, databasePath)
				d.fillLog()
				reader := c.Leader().ID
				c.PowerOff(4)
				d.check(reader, databasePath)
			})
		})
	}
}

// The writer reclaims its lease, so it does not wait for the end of the old leader's session.
func TestLogOutlivesTheLeader(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		a := another(c, c.Leader().ID)
		setPolicy(c, "/", fmt.Sprintf("placement=pinned:s%d,s%d", a, another(c, c.Leader().ID, a)))
		d := newDatabase(c, 4)
		d.fillLog()
		c.PowerOff(c.Leader().ID)
		sim.Sleep(5 * time.Second)
		d.fillLog()
		c.PowerOff(4)
		d.check(a, databasePath)
	})
}

// A machine keeps its dirty bytes through an outage, in which the leader replays its log.
func TestLoggedCommitsOutlastAnOutage(t *testing.T) {
	for name, away := range map[string]time.Duration{"the deadline": 50 * time.Second, "the session": 11 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
				d := newDatabase(c, 4)
				d.fillLog()
				c.World.Isolate(4)
				sim.Sleep(away)
				c.Heal()
				d.check(4, databasePath)
				mustAll(c, d.f.Fsync(context.Background(), true))
				d.fillLog()
				c.PowerOff(4)
				d.check(1, databasePath)
			})
		})
	}
}

// Without space a machine drops its dirty bytes, also those that fsync has acknowledged. It must
// not serve the file without them, although it never loses its lease.
func TestDroppedCommitsComeBackUnderALease(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		d := newDatabase(c, 4)
		d.fillLog()
		var mend []func()
		for _, h := range c.Hosts() {
			mend = append(mend, h.Disk.Chunks().Inject(disk.Fault{Op: disk.OpWrite, Pattern: "*.seg", Err: syscall.ENOSPC}))
		}
		c.Eventually("the drop", 44*time.Second, func() bool { return len(d.h.Volume().LostWrites()) > 0 })
		for _, f := range mend {
			f()
		}
		wantKind(c, "fsync", d.f.Fsync(context.Background(), true), honeyant.NoSpace)
		sim.Sleep(5 * time.Second)
		d.check(4, databasePath)
	})
}

func healed(after time.Duration) <-chan struct{} {
	c := make(chan struct{})
	time.AfterFunc(after, func() { close(c) })
	return c
}

// What a machine has logged must not return over the newer bytes of another.
func TestLoggedCommitsDoNotReturn(t *testing.T) {
	for _, extents := range []int{0, 80} { // with many, each commit goes to the leader
		sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
			ctx, d := context.Background(), newDatabase(c, 4)
			for range extents {
				mustAll(c, d.try(), d.h.Volume().Sync(ctx))
				d.check(1, databasePath)
			}
			d.fillLog()
			c.World.Isolate(4)
			d.check(1, databasePath)
			newer, f := bytes.Repeat([]byte{'n'}, len(d.acked)), claimantOn(c, 1).open(databasePath)
			_, err := f.WriteAt(ctx, newer, 0, vfs.WriteFlags{})
			mustAll(c, err, f.Fsync(ctx, true), f.Release(ctx, 0))
			c.Heal()
			sim.Sleep(5 * time.Second)
			wantContent(c, 4, databasePath, newer)
			wantContent(c, 2, databasePath, newer)
		})
	}
}

func TestLogsFollowThePolicy(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4}, func(c *sim.Cluster) {
		d := newDatabase(c, 4)
		for _, want := range []struct {
			policy []string
			stores int
		}{{nil, 2}, {[]string{"copies=3"}, 3}, {[]string{"copies=1"}, 2}} {
			if want.policy != nil {
				setPolicy(c, "/", want.policy...)
			}
			for range 70 {
				d.commit(1)
				sim.Sleep(100 * time.Millisecond)
			}
			if stores := d.fillLog(); len(stores) != want.stores {
				t.Errorf("%v: the log is on %v", want.policy, stores)
			}
		}
	})
}

func TestLoggedCommitsWithOtherFeatures(t *testing.T) {
	ctx := context.Background()
	for name, test := range map[string]func(c *sim.Cluster, d *database){
		"snapshot": func(c *sim.Cluster, d *database) {
			d.fillLog()
			c.World.Isolate(4)
			mustAll(c, c.Leader().Command("snapshot.begin", snapshot.Request{Path: "/", Name: "one"}, nil))
			c.Eventually("the snapshot", time.Minute, func() bool { return len(snapshots(c)) == 1 })
			d.check(1, ".snapshots/one/"+databasePath)
		},
		"trash": func(c *sim.Cluster, d *database) {
			awaitTrash(c)
			d.fillLog()
			mustAll(c, claimantOn(c, 4).Remove(ctx, databasePath))
			c.PowerOff(4)
			c.Start(4)
			c.Eventually("the restore", time.Minute, func() bool {
				_, err := claimantOn(c, 4).Stat(ctx, "db")
				return err == nil && c.Leader().Command("trash.undelete", trash.Wanted{Path: databasePath}, nil) == nil
			})
			d.check(1, databasePath)
		},
		"quota": func(c *sim.Cluster, d *database) {
			mustAll(c, d.h.Command("quota.set", api.QuotaRequest{PathRequest: api.PathRequest{Path: "db", InVolume: true}, Files: new(int64(9))}, nil))
			d.fillLog()
			c.PowerOff(4)
			d.check(1, databasePath)
		},
		"owner": func(c *sim.Cluster, d *database) {
			claimantOn(c, 4).take()
			d.f = claimantOn(c, 4).open(databasePath)
			d.fillLog()
			c.World.Isolate(4)
			claimantOn(c, 1).await(8 * time.Second)
			d.check(1, databasePath)
			c.Heal()
			want := d.acked
			if err := d.try(); err == nil {
				c.TB.Error("the old owner commits")
			}
			sim.Sleep(5 * time.Second)
			wantContent(c, 4, databasePath, want)
		},
		"truncate": func(c *sim.Cluster, d *database) {
			d.fillLog()
			_, err := d.h.Volume().SetAttr(ctx, &meta.SetAttr{Ino: d.f.Ino(), Valid: meta.SetSize, Size: 100})
			mustAll(c, err, d.f.Fsync(ctx, true))
			d.acked, d.tried = d.acked[:100], nil
			d.commit(3)
			c.PowerOff(4)
			d.check(1, databasePath)
		},
		"an earlier change of a name": func(c *sim.Cluster, d *database) {
			d.fillLog()
			mustAll(c, claimantOn(c, 4).create("db", "marker"))
			d.commit(1)
			c.PowerOff(4)
			wantContent(c, 1, "db/marker", nil)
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

// A database moves on whenever it gets an error, while machines die and links fail.
func TestLoggedCommitsUnderTrouble(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		d := newDatabase(c, 2)
		for range 8 {
			mountAll(c)
			d.fillLog()
			stop, stopped := make(chan struct{}), make(chan error)
			go func() {
				for {
					err := d.try()
					select {
					case <-stop:
					case <-time.After(time.Duration(d.rng.IntN(400)) * time.Millisecond):
						if err == nil {
							continue
						}
					}
					stopped <- err
					return
				}
			}()
			life := d.h.Lives()
			trouble(c, 1)
			close(stop)
			if err := <-stopped; err != nil || d.h.Lives() != life || c.Rand.IntN(2) == 0 {
				c.PowerOff(d.h.ID)
				c.Start(d.h.ID)
				d.h = c.Host(d.h.ID%3 + 1)
				d.check(d.h.ID, databasePath)
				d.f = claimantOn(c, d.h.ID).open(databasePath)
				c.Settle()
			}
		}
		d.check(1, databasePath)
		awaitSafe(c)
		fsck(c)
	})
}

// The far copy has all that fsync had acknowledged before the stated lag.
func TestFarCopyIncludesLoggedCommits(t *testing.T) {
	withFar(t, ids(1, 2), ids(3), func(f *farColony) {
		f.start("/", "")
		d := newDatabase(f.Cluster, 2)
		type state struct {
			at      time.Time
			content []byte
		}
		var states []state
		var asOf time.Time
		d.fillLog()
		for points := 0; points < 3; sim.Sleep(50 * time.Millisecond) {
			d.commit(1)
			states = append(states, state{time.Now(), d.acked})
			if lag := f.lag(); lag.AsOf.After(asOf) {
				points, asOf = points+1, lag.AsOf
			}
		}
		got, err := sim.Files{Host: f.destroyNear()}.Get(context.Background(), databasePath)
		i := slices.IndexFunc(states, func(s state) bool { return bytes.Equal(s.content, got) })
		if err != nil || i < 0 || i+1 < len(states) && states[i+1].at.Before(asOf) {
			t.Errorf("restored state %d of %d, which lacks commits from before %v: %v", i, len(states), asOf, err)
		}
	})
}

// beside returns a second database.
func (d *database) beside(id honeyant.NodeID) *database {
	m := claimantOn(d.c, id)
	mustAll(d.c, m.create("", "other"))
	return &database{c: d.c, h: d.c.Host(id), f: m.open("other"), rng: d.rng}
}

// ordered syncs a number in the database, and then makes it the name of a file. It does that until
// stop is called.
func (d *database) ordered() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	m := claimantOn(d.c, d.h.ID)
	var running sync.WaitGroup
	running.Go(func() {
		for n := 1; ctx.Err() == nil; n++ {
			_, err := d.f.WriteAt(ctx, fmt.Appendf(nil, "%8192d", n), 0, vfs.WriteFlags{})
			if err != nil || d.f.Fsync(ctx, true) != nil || m.create("db", fmt.Sprint("n", n)) != nil {
				return
			}
			sim.Sleep(2 * time.Millisecond)
		}
	})
	return func() { cancel(); running.Wait() }
}

// checkOrder fails if a copy of the directory of ordered has a name that is ahead of its database.
func checkOrder(c *sim.Cluster, h *sim.Host, dir string) {
	c.TB.Helper()
	ctx, files := context.Background(), sim.Files{Host: h}
	data, err := files.Get(ctx, dir+"/data")
	mustAll(c, err)
	synced, err := strconv.Atoi(string(bytes.TrimSpace(data[:8192])))
	mustAll(c, err)
	if _, err := files.Stat(ctx, fmt.Sprint(dir, "/n", synced+1)); !errors.Is(err, honeyant.NotExist) {
		c.TB.Errorf("%s: the database has %d; the next name gives %v", dir, synced, err)
	}
}

// A log that begins while a snapshot waits for another one must not stay out of it. A database
// would find changes that its log does not explain.
func TestSnapshotKeepsTheOrderOfSyncs(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 5, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		spreadOut(c, time.Millisecond)
		d := newDatabase(c, 4)
		until := healed(8 * time.Second)
		for _, id := range d.beside(5).fillLog() { // its replay takes a while
			names, err := c.Host(id).Disk.Chunks().List()
			mustAll(c, err)
			log := names[slices.IndexFunc(names, func(name string) bool { return strings.HasSuffix(name, ".sync") })]
			defer c.Host(id).Disk.Chunks().Inject(disk.Fault{Op: disk.OpRead, Pattern: log, Until: until})()
		}
		c.PowerOff(5)
		stop := d.ordered()
		sim.Sleep(200 * time.Millisecond)
		mustAll(c, c.Leader().Command("snapshot.begin", snapshot.Request{Path: "/", Name: "one"}, nil))
		c.Eventually("the snapshot", time.Minute, func() bool { return len(snapshots(c)) == 1 })
		stop()
		checkOrder(c, c.Leader(), ".snapshots/one/db")
	})
}

func TestFarCopyKeepsTheOrderOfSyncs(t *testing.T) {
	withFar(t, ids(1, 2), ids(3), func(f *farColony) {
		f.start("/", "")
		d := newDatabase(f.Cluster, 2)
		for _, h := range f.Hosts() { // the first log is replayed, and then the other
			defer h.Disk.Chunks().Inject(disk.Fault{Op: disk.OpRead, Pattern: "*.sync", Delay: 200 * time.Millisecond})()
		}
		d.beside(2).fillLog()
		began, stop := time.Now(), d.ordered()
		f.Eventually("a recovery point", time.Minute, func() bool { return f.lag().AsOf.After(began) })
		stop()
		checkOrder(f.Cluster, f.destroyNear(), "db")
	})
}

// The log goes on after the backup, so its records then belong to a state that the restore undoes.
func TestBackupKeepsTheOrderOfSyncs(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		d := newDatabase(c, 2)
		stop := d.ordered()
		sim.Sleep(time.Duration(1500+c.Rand.IntN(1000)) * time.Millisecond)
		mustAll(c, c.Leader().Command("backup.make", nil, new(api.BackupStatus)))
		sim.Sleep(3 * time.Second)
		if len(logsOn(c)) == 0 {
			t.Error("the database has no log after the backup")
		}
		c.PowerOff(1, 2, 3)
		stop()
		for _, h := range c.Hosts() {
			h.LoseMetadata()
		}
		_, err := c.Host(1).Restore()
		mustAll(c, err)
		for _, h := range c.Hosts() {
			c.Start(h.ID)
		}
		c.Settle()
		checkOrder(c, c.Host(3), "db")
	})
}

// A file with many extents loses its lease at each commit. Its upload ends before a distant leader
// can grant the next one.
func TestFragmentedFileGetsALogFarFromTheLeader(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		ctx, leader := context.Background(), c.Leader().ID
		a := another(c, leader)
		setPolicy(c, "/", fmt.Sprintf("placement=pinned:s%d,s%d", a, another(c, leader, a)))
		c.SetRoundTrip(4, leader, 10*time.Millisecond)
		d := newDatabase(c, a)
		d.acked = bytes.Repeat(append([]byte{1}, make([]byte, 8191)...), 200)[:199*8192+1]
		for off := 0; off < len(d.acked); off += 8192 {
			_, err := d.f.WriteAt(ctx, []byte{1}, int64(off), vfs.WriteFlags{})
			mustAll(c, err)
		}
		mustAll(c, d.f.Fsync(ctx, true), d.f.Release(ctx, 0))
		sim.Sleep(5 * time.Second)
		d.h, d.f = c.Host(4), claimantOn(c, 4).open(databasePath)
		if took := d.commit(100); took[80] > 5*time.Millisecond {
			t.Errorf("a fifth of the commits took %v or more", took[80])
		}
		c.PowerOff(4)
		d.check(leader, databasePath)
	})
}
