package sim_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/test/sim"
)

const journalPath = databasePath + "-journal"

// journaled is a database that makes a journal for each commit, as SQLite does.
type journaled struct {
	*database
	v   *vfs.Volume // set by warm
	dir honeyant.Ino
	// may lists what a crash may leave as the journal; nil stands for no file.
	may [][]byte
}

func newJournaled(c *sim.Cluster, id honeyant.NodeID) *journaled {
	d := newDatabase(c, id)
	dir, err := claimantOn(c, id).Stat(context.Background(), "db")
	mustAll(c, err)
	return &journaled{database: d, dir: dir.Ino, may: [][]byte{nil}}
}

// begin makes a journal, and syncs it twice.
func (j *journaled) begin() (*vfs.File, error) {
	ctx := context.Background()
	j.may = append(j.may, []byte{})
	a, f, err := j.v.Create(ctx, vfs.NewNode{Parent: j.dir, Name: "data-journal", Mode: 0o644}, vfs.OpenFlags{Read: true, Write: true}, false)
	if err != nil {
		return nil, err
	} else if a.Size > 0 {
		return nil, errors.Join(errors.New("the last journal is back"), f.Release(ctx, 0))
	}
	if j.rng.IntN(2) == 0 { // as SQLite does for root
		if _, err := j.v.SetAttr(ctx, &meta.SetAttr{Ino: f.Ino(), Valid: meta.SetUID, UID: uint32(f.Ino())}); err != nil {
			return nil, errors.Join(err, f.Release(ctx, 0))
		}
	}
	pages := bytes.Repeat(fmt.Appendf(nil, "page %016x;", j.rng.Uint64()), 200+j.rng.IntN(400))
	for _, step := range [][2][]byte{{pages, pages}, {[]byte("valid"), slices.Concat([]byte("valid"), pages[5:])}} {
		j.may = append(j.may, step[1])
		if _, err = f.WriteAt(ctx, step[0], 0, vfs.WriteFlags{}); err == nil {
			err = f.Fsync(ctx, true)
		}
		if err != nil {
			return nil, errors.Join(err, f.Release(ctx, 0))
		}
		j.may = [][]byte{step[1]}
	}
	return f, nil
}

func (j *journaled) transaction() error {
	f, err := j.begin()
	if err != nil {
		return err
	}
	return j.finish(f)
}

// finish changes the database, and deletes its journal.
func (j *journaled) finish(f *vfs.File) error {
	ctx := context.Background()
	if err := errors.Join(j.try(), f.Flush(ctx, 0), f.Release(ctx, 0)); err != nil {
		return err
	}
	j.may = append(j.may, nil)
	return j.v.Unlink(ctx, j.dir, "data-journal")
}

// warm commits until the journals need no chunks.
func (j *journaled) warm() {
	j.c.TB.Helper()
	j.v = j.h.Volume()
	for range 90 {
		chunks := j.v.Stats().ChunksWritten
		for range 10 {
			mustAll(j.c, j.transaction())
		}
		if j.v.Stats().ChunksWritten-chunks < 3 {
			return
		}
		sim.Sleep(time.Second) // after a failure or a loss, logs pause
	}
	j.c.TB.Fatal("each journal is uploaded")
}

// check reads both files on a machine.
func (j *journaled) check(id honeyant.NodeID) {
	j.c.TB.Helper()
	j.checkJournal(id, journalPath)
	j.database.check(id, databasePath)
}

func (j *journaled) checkJournal(id honeyant.NodeID, path string) {
	j.c.TB.Helper()
	got, err := sim.Files{Host: j.c.Host(id)}.Get(context.Background(), path)
	missing := errors.Is(err, honeyant.NotExist)
	if err != nil && !missing || !slices.ContainsFunc(j.may, func(b []byte) bool { return missing == (b == nil) && bytes.Equal(b, got) }) {
		j.c.TB.Fatalf("%s on %v is %.30q (%d bytes, %v), and none of %.30q", path, id, got, len(got), err, j.may)
	}
}

// run commits in the background. stop returns the error that has ended that.
func (j *journaled) run() (stop func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() {
		var err error
		for err == nil && ctx.Err() == nil {
			err = j.transaction()
			sim.Sleep(time.Duration(j.rng.IntN(3)) * time.Duration(j.rng.IntN(100)) * time.Millisecond)
		}
		ended <- err
	}()
	return func() error { cancel(); return <-ended }
}

// withJournal runs a database on n4, which only mounts. The leader stores none of it. Its names are
// lazy, so that the journals can outrun the leader.
func withJournal(t *testing.T, test func(c *sim.Cluster, j *journaled)) {
	withJournalUnder(t, "names=lazy", test)
}

func withJournalUnder(t *testing.T, names string, test func(c *sim.Cluster, j *journaled)) {
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		a := another(c, c.Leader().ID)
		setPolicy(c, "/", fmt.Sprintf("placement=pinned:s%d,s%d", a, another(c, c.Leader().ID, a)), names)
		spreadOut(c, 500*time.Microsecond)
		j := newJournaled(c, 4)
		j.warm()
		test(c, j)
	})
}

// Rented machines, as in TestCommitCostsOneRoundTrip. A local disk syncs three times.
func TestEachSyncOfAJournalWaitsOnce(t *testing.T) {
	const trip, sync, count = 500 * time.Microsecond, 2 * time.Millisecond, 400
	withJournal(t, func(c *sim.Cluster, j *journaled) {
		awaitTrash(c)
		for _, h := range c.Hosts() {
			h.Disk.SetSyncTime(sync)
		}
		j.warm()
		began := time.Now()
		for range count {
			mustAll(c, j.transaction())
		}
		mean := time.Since(began) / count
		if t.Logf("mean %v", mean); mean > 3*sync*3/2 {
			t.Errorf("a local disk takes %v", 3*sync)
		}
		j.check(1)
		sim.Sleep(15 * time.Second)
		if left := logsOn(c); len(left) > 0 {
			t.Errorf("an idle database has logs on %v", left)
		}
		fsck(c)
	})
}

func TestJournalSurvives(t *testing.T) {
	ctx := context.Background()
	hot := func(c *sim.Cluster, j *journaled) {
		_, err := j.begin()
		mustAll(c, err)
	}
	for name, test := range map[string]func(c *sim.Cluster, j *journaled){
		"after its syncs":    hot,
		"after its deletion": func(*sim.Cluster, *journaled) {},
		"with a store": func(c *sim.Cluster, j *journaled) {
			hot(c, j)
			store := logsOn(c)[0]
			c.PowerOff(4, store)
			c.Start(store)
		},
		// The stores get its first record. The leader has heard of neither this file nor the last
		// one's deletion.
		"before its listing": func(c *sim.Cluster, j *journaled) {
			c.World.CutOneWay(4, c.Leader().ID)
			mustAll(c, claimantOn(c, 4).create("db", "other")) // so the log cannot carry the pass
			last, ended := j.may[0], make(chan error)
			go func() { _, err := j.begin(); ended <- err }()
			sim.Sleep(50 * time.Millisecond)
			c.PowerOff(4)
			<-ended
			j.may = [][]byte{last}
		},
		"in a snapshot": func(c *sim.Cluster, j *journaled) {
			hot(c, j)
			takeSnapshot(c)
			j.checkJournal(1, ".snapshots/one/"+journalPath)
		},
		"a deletion that is lost": func(c *sim.Cluster, j *journaled) {
			c.World.Isolate(4)
			j.check(1)
			mustAll(c, claimantOn(c, 1).create("db", "other"))
			c.Heal()
			sim.Sleep(5 * time.Second)
			j.checkJournal(4, journalPath)
		},
		"journals that are not synced": func(c *sim.Cluster, j *journaled) {
			for range 20 {
				_, f, err := j.v.Create(ctx, vfs.NewNode{Parent: j.dir, Name: "data-journal", Mode: 0o644}, vfs.OpenFlags{Write: true}, false)
				mustAll(c, err)
				_, err = f.WriteAt(ctx, make([]byte, 5000), 0, vfs.WriteFlags{})
				mustAll(c, err, f.Release(ctx, 0), j.v.Unlink(ctx, j.dir, "data-journal"))
			}
			j.warm()
			hot(c, j)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withJournal(t, func(c *sim.Cluster, j *journaled) {
				test(c, j)
				c.PowerOff(4)
				j.check(c.Leader().ID)
				c.Heal()
				c.Start(4)
				awaitSafe(c)
				fsck(c)
			})
		})
	}
}

// SQLite commits by deleting its journal, and by default does not sync that. Even in a series,
// neither the leader nor a replay of the log may bring the journal back.
func TestADeletedJournalStaysDeleted(t *testing.T) {
	withJournalUnder(t, "names=auto", func(c *sim.Cluster, j *journaled) {
		for range 20 {
			mustAll(c, j.transaction())
		}
		if len(logsOn(c)) == 0 {
			c.TB.Fatal("the database has no log")
		}
		c.PowerOff(1, 2, 3, 4)
		for _, h := range c.Hosts() {
			c.Start(h.ID)
		}
		awaitSafe(c)
		j.may = [][]byte{nil}
		j.check(4)
	})
}

// The power fails at any step, while machines die and links fail.
func TestJournalsUnderTrouble(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		ctx, j := context.Background(), newJournaled(c, 4)
		for round := range 8 {
			spreadOut(c, time.Millisecond)
			mountAll(c)
			setPolicy(c, "/", []string{"names=lazy", "names=auto"}[round/2%2])
			j.warm()
			stop := j.run()
			trouble(c, round%2)
			sim.Sleep(time.Duration(c.Rand.IntN(300_000)) * time.Microsecond)
			writer := j.h.ID
			c.PowerOff(writer)
			_ = stop() // the power cut
			c.Start(writer)
			j.h = c.Host(writer%4 + 1)
			j.check(j.h.ID)
			m := claimantOn(c, j.h.ID)
			if err := m.Remove(ctx, journalPath); !errors.Is(err, honeyant.NotExist) {
				mustAll(c, err, m.Sync(ctx))
			}
			j.f, j.may = m.open(databasePath), [][]byte{nil}
			c.Settle()
		}
		awaitSafe(c)
		fsck(c)
	})
}
