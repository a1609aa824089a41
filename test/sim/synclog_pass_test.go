package sim_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/test/sim"
)

// outrun commits until the leader lacks the last n journals. It returns the newest, which is hot.
func (j *journaled) outrun(n int) *vfs.File {
	j.c.TB.Helper()
	for range 100 {
		mustAll(j.c, j.v.Sync(context.Background()), j.transaction())
		flushes := j.v.Stats().Journal.Flushes
		for range n - 1 {
			mustAll(j.c, j.transaction())
		}
		f, err := j.begin()
		mustAll(j.c, err)
		if j.v.Stats().Journal.Flushes == flushes {
			return f
		}
		mustAll(j.c, j.finish(f))
		sim.Sleep(10 * time.Millisecond)
	}
	j.c.TB.Fatal("each journal waits for the leader")
	return nil
}

func (j *journaled) attr(id honeyant.NodeID, path string) honeyant.Attr {
	j.c.TB.Helper()
	a, err := claimantOn(j.c, id).Stat(context.Background(), path)
	mustAll(j.c, err)
	return a
}

// checkSame is check, and also compares the journal's attributes with those that its writer saw.
func (j *journaled) checkSame(id honeyant.NodeID, want honeyant.Attr) {
	j.c.TB.Helper()
	if a := j.attr(id, journalPath); a.Ino != want.Ino || a.Mode != want.Mode || a.UID != want.UID || a.Size != want.Size || a.Nlink != 1 {
		j.c.TB.Errorf("the journal on %v is %+v, and was %+v", id, a, want)
	}
	j.check(id)
}

func awaitReplay(c *sim.Cluster) {
	c.TB.Helper()
	c.Eventually("the replay", 15*time.Second, func() bool { return len(logsOn(c)) == 0 })
}

func limitFiles(c *sim.Cluster, files int64) {
	c.TB.Helper()
	mustAll(c, c.Host(1).Command("quota.set", api.QuotaRequest{PathRequest: api.PathRequest{Path: "db", InVolume: true}, Files: &files}, nil))
}

func takeSnapshot(c *sim.Cluster) {
	c.TB.Helper()
	mustAll(c, c.Leader().Command("snapshot.begin", snapshot.Request{Path: "/", Name: "one"}, nil))
	c.Eventually("the snapshot", time.Minute, func() bool { return len(snapshots(c)) == 1 })
}

// regain waits until the directory no longer counts as shared after a recall.
func (j *journaled) regain() {
	sim.Sleep(2 * time.Minute)
	j.warm()
}

func TestJournalsShareTheVotersCommits(t *testing.T) {
	withJournal(t, func(c *sim.Cluster, j *journaled) {
		const count = 600
		before := j.v.Stats().Journal.Flushes
		for range count {
			mustAll(c, j.transaction())
			dir, err := j.v.OpenDir(context.Background(), j.dir)
			f, began := j.begin()
			mustAll(c, err, began, dir.Sync(context.Background()), j.finish(f))
			dir.Close()
		}
		if flushes := j.v.Stats().Journal.Flushes - before; flushes > 2*count/20 {
			t.Errorf("%d flushes for %d transactions", flushes, 2*count)
		}
		j.check(1)
		fsck(c)
	})
}

// The leader knows only an earlier journal. The replay makes the synced one as it was.
func TestLoggedJournalSurvives(t *testing.T) {
	ctx := context.Background()
	for name, test := range map[string]struct {
		before, after func(*sim.Cluster, *journaled)
	}{
		"a power cut": {after: func(c *sim.Cluster, _ *journaled) { c.PowerOff(4) }},
		"with the leader": {after: func(c *sim.Cluster, _ *journaled) {
			leader := c.Leader().ID
			c.PowerOff(4, leader)
			awaitReplay(c)
			c.Start(leader)
		}},
		"with all machines": {after: func(c *sim.Cluster, _ *journaled) {
			c.PowerOff(1, 2, 3, 4)
			for _, id := range ids(1, 2, 3) {
				c.Start(id)
			}
		}},
		"under a full quota": {
			before: func(c *sim.Cluster, _ *journaled) { limitFiles(c, 100_000) },
			after: func(c *sim.Cluster, _ *journaled) {
				c.PowerOff(4)
				limitFiles(c, 1)
			},
		},
		"with a new owner": {
			before: func(c *sim.Cluster, j *journaled) {
				claimantOn(c, 4).take()
				j.f = claimantOn(c, 4).open(databasePath)
			},
			after: func(c *sim.Cluster, _ *journaled) {
				c.World.Isolate(4)
				claimantOn(c, 1).await(8 * time.Second)
			},
		},
		"in a snapshot": {after: func(c *sim.Cluster, j *journaled) {
			c.World.Isolate(4)
			takeSnapshot(c)
			j.checkJournal(1, ".snapshots/one/"+journalPath)
		}},
		"while another machine holds its directory": {after: func(c *sim.Cluster, _ *journaled) {
			c.World.Isolate(4)
			for _, name := range []string{"a", "b", "c"} {
				mustAll(c, claimantOn(c, 1).create("db", name))
			}
		}},
		"when the leader refuses the flush": {after: func(c *sim.Cluster, _ *journaled) {
			c.World.Isolate(4)
			mustAll(c, claimantOn(c, 1).create("db", "other"))
			c.Heal()
			sim.Sleep(3 * time.Second)
		}},
		"when the flush times out": {after: func(c *sim.Cluster, _ *journaled) {
			c.World.Isolate(4)
			sim.Sleep(50 * time.Second)
			c.Heal()
		}},
		"when the session ends": {after: func(c *sim.Cluster, _ *journaled) {
			c.World.Isolate(4)
			sim.Sleep(11 * time.Minute)
			c.Heal()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withJournal(t, func(c *sim.Cluster, j *journaled) {
				if test.before != nil {
					test.before(c, j)
					j.regain()
				}
				j.outrun(1 + c.Rand.IntN(20))
				want, life := j.attr(4, journalPath), j.h.Node()
				test.after(c, j)
				began := time.Now()
				if j.checkSame(1, want); time.Since(began) > 5*time.Second {
					t.Errorf("the read took %v", time.Since(began))
				}
				if c.Heal(); j.h.Node() != life {
					c.Start(4)
				}
				sim.Sleep(5 * time.Second)
				j.checkSame(4, want)
				j.checkSame(2, want)
				mustAll(c, claimantOn(c, 1).Remove(ctx, journalPath))
				j.may = [][]byte{nil}
				j.check(4)
				awaitSafe(c)
				fsck(c)
			})
		})
	}
}

// A rollback through the open journal must not find it empty.
func TestLateJournalLosesNothing(t *testing.T) {
	withJournal(t, func(c *sim.Cluster, j *journaled) {
		f := j.outrun(5)
		got, read := make([]byte, len(j.may[0])), false
		c.World.Isolate(4)
		mustAll(c, claimantOn(c, 1).create("db", "other"))
		c.Heal()
		for range 2000 {
			n, err := f.ReadAt(context.Background(), got, 0)
			if read = err == nil; read && !bytes.Equal(got[:n], j.may[0]) || errors.Is(err, io.EOF) {
				t.Fatalf("read %d bytes of %d: %.20q, %v", n, len(got), got, err)
			}
			sim.Sleep(time.Millisecond)
		}
		if !read || len(j.v.LostWrites()) > 0 {
			t.Errorf("the last read succeeded: %v; lost: %v", read, j.v.LostWrites())
		}
	})
}

// A machine that holds the directory changes the name, and so starts the replay that it waits for.
func TestLoggedJournalIsRemoved(t *testing.T) {
	withJournal(t, func(c *sim.Cluster, j *journaled) {
		j.outrun(5)
		c.World.Isolate(4)
		m := claimantOn(c, 1)
		mustAll(c, m.create("db", "a"), m.create("db", "b"), m.create("db", "c"))
		began := time.Now()
		if mustAll(c, m.Remove(context.Background(), journalPath)); time.Since(began) > time.Second {
			t.Errorf("the removal took %v", time.Since(began))
		}
		c.Heal()
		sim.Sleep(5 * time.Second)
		j.may = [][]byte{nil}
		j.check(4)
		j.check(2)
		fsck(c)
	})
}

// The replay has made a journal that the writer has yet to flush. Nobody else has used the files,
// so the writer loses nothing: above all no deletion, which would undo a transaction.
func TestWriterGoesOnAfterAReplayedPass(t *testing.T) {
	cut := func(c *sim.Cluster) {
		c.World.Isolate(4)
		awaitReplay(c)
	}
	restartLeader := func(c *sim.Cluster) {
		leader := c.Leader().ID
		c.Kill(leader)
		c.Start(leader)
		sim.Sleep(4 * time.Second)
	}
	for name, fault := range map[string]func(*sim.Cluster){
		"cut off": cut,
		"a backup": func(c *sim.Cluster) { // the writer is not silent, and reclaims nothing
			mustAll(c, c.Leader().Command("backup.make", nil, new(api.BackupStatus)))
		},
		"a new leader first": func(c *sim.Cluster) { c.World.Isolate(4); restartLeader(c); c.World.Isolate(4); awaitReplay(c) },
		"a new leader then":  func(c *sim.Cluster) { cut(c); restartLeader(c) },
	} {
		for _, state := range []string{"hot", "deleted", "deleted, with a quota and a snapshot"} {
			t.Run(name+"/"+state, func(t *testing.T) {
				withJournal(t, func(c *sim.Cluster, j *journaled) {
					if strings.Contains(state, "quota") {
						limitFiles(c, 100_000)
						takeSnapshot(c)
						j.regain()
					}
					f := j.outrun(1 + c.Rand.IntN(20))
					if state != "hot" {
						mustAll(c, j.finish(f))
					}
					dir := j.attr(4, "db")
					fault(c)
					c.Heal()
					sim.Sleep(3 * time.Second)
					if now := j.attr(1, "db"); now.Version != dir.Version || now.Mtime != dir.Mtime {
						t.Errorf("the directory is %+v, and its writer saw %+v", now, dir)
					}
					if state == "hot" {
						mustAll(c, j.finish(f))
					}
					j.checkNoLoss()
				})
			})
		}
	}
}

// checkNoLoss checks a database whose last transaction has succeeded.
func (j *journaled) checkNoLoss() {
	j.c.TB.Helper()
	if lost := j.v.LostWrites(); len(lost) > 0 {
		j.c.TB.Errorf("lost: %+v", lost)
	}
	j.may = [][]byte{nil}
	j.check(j.h.ID)
	j.check(j.h.ID%3 + 1)
	fsck(j.c)
}

// At any step the writer is cut off or a backup replays its log, and leaders come and go. No call
// may fail.
func TestJournalsThroughCuts(t *testing.T) {
	withJournal(t, func(c *sim.Cluster, j *journaled) {
		for range 12 {
			spreadOut(c, time.Millisecond)
			j.warm()
			stop := j.run()
			sim.Sleep(time.Duration(c.Rand.IntN(500_000)) * time.Microsecond)
			leader := c.Leader().ID
			switch c.Rand.IntN(3) {
			case 0:
				c.World.Isolate(4)
			case 1:
				c.World.CutOneWay(4, leader)
			case 2:
				mustAll(c, c.Leader().Command("backup.make", nil, new(api.BackupStatus)))
			}
			sim.Sleep(time.Duration(c.Rand.IntN(7000)) * time.Millisecond)
			if c.Rand.IntN(2) == 0 {
				c.Kill(leader)
				c.Start(leader)
				sim.Sleep(time.Duration(c.Rand.IntN(7000)) * time.Millisecond)
			}
			c.Heal()
			sim.Sleep(time.Duration(c.Rand.IntN(3000)) * time.Millisecond)
			mustAll(c, stop())
			if _, err := claimantOn(c, 4).Stat(context.Background(), journalPath); !errors.Is(err, honeyant.NotExist) {
				t.Fatalf("a deleted journal is back: %v", err)
			}
			c.Settle()
		}
		j.checkNoLoss()
	})
}

// The writer is cut off at any step, and another machine uses the directory meanwhile. Calls may
// fail, but the journal is the last synced one, or gone if the writer has deleted it.
func TestJournalsThroughRefusals(t *testing.T) {
	withJournal(t, func(c *sim.Cluster, j *journaled) {
		ctx, m := context.Background(), claimantOn(c, 1)
		for round := range 8 {
			j.regain()
			stop, stopped := j.run(), make(chan error)
			sim.Sleep(time.Duration(c.Rand.IntN(500_000)) * time.Microsecond)
			if c.Rand.IntN(2) == 0 {
				c.World.Isolate(4)
			} else {
				c.World.CutOneWay(4, c.Leader().ID)
				sim.Sleep(time.Duration(c.Rand.IntN(1000)) * time.Millisecond)
			}
			go func() { stopped <- stop() }()
			sim.Sleep(time.Duration(c.Rand.IntN(2)*c.Rand.IntN(5000)) * time.Millisecond)
			if c.Rand.IntN(2) == 0 {
				mustAll(c, m.create("db", strconv.Itoa(round)))
			} else if _, err := m.Stat(ctx, journalPath); !errors.Is(err, honeyant.NotExist) {
				mustAll(c, err)
			}
			sim.Sleep(time.Duration(c.Rand.IntN(2)*c.Rand.IntN(5000)) * time.Millisecond)
			c.Heal()
			<-stopped
			j.check(4)
			j.check(1)
			if err := m.Remove(ctx, journalPath); !errors.Is(err, honeyant.NotExist) {
				mustAll(c, err)
			}
			_ = j.f.Fsync(ctx, true) // it reports a loss once
			j.may = [][]byte{nil}
		}
		fsck(c)
	})
}
