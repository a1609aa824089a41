package vfs_test

import (
	"bytes"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

const dbPage = 1024

// database is the file d/db, whose pages are written and synced one by one.
type database struct {
	v      *vfs.Volume
	dir    honeyant.Ino
	f      *vfs.File
	synced []byte
}

func newDatabase(t *testing.T, v *vfs.Volume, pages int) *database {
	d := &database{v: v, dir: mkdir(t, v, honeyant.RootIno, "d"), synced: make([]byte, pages*dbPage)}
	var err error
	if d.f, err = d.create("db"); err == nil {
		err = writeSynced(d.f, d.synced, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func (d *database) create(name string) (*vfs.File, error) {
	_, f, err := d.v.Create(bg, vfs.NewNode{Parent: d.dir, Name: name, Mode: 0o644}, readWrite, false)
	return f, err
}

func writeSynced(f *vfs.File, p []byte, off int) error {
	_, err := f.WriteAt(bg, p, int64(off), vfs.WriteFlags{})
	time.Sleep(time.Millisecond) // a log is made in the background
	return errors.Join(err, f.Fsync(bg, true))
}

// commit may run for different pages at once.
func (d *database) commit(page, seed int) error {
	p := pattern(dbPage, seed)
	copy(d.synced[page*dbPage:], p)
	return writeSynced(d.f, p, page*dbPage)
}

// transaction is commit with a rollback journal, as SQLite makes it. If open, the journal stays.
func (d *database) transaction(seed int, open bool) error {
	j, err := d.create("db-journal")
	if err != nil {
		return err
	}
	err = errors.Join(writeSynced(j, make([]byte, 8*dbPage), 0), writeSynced(j, pattern(8*dbPage, seed), 0), d.commit(0, seed))
	if err != nil || open {
		return err
	}
	return errors.Join(j.Flush(bg, 0), j.Release(bg, 0), d.v.Unlink(bg, d.dir, "db-journal"))
}

// wantReplayed reads the database on another machine, which must need its log for that.
func (d *database) wantReplayed(t *testing.T, c *vfstest.Cluster, other *vfs.Volume) {
	t.Helper()
	if sees(t, other, d.dir, "db", d.synced); vfstest.SyncLogsOf(c).Replays.Load() == 0 {
		t.Error("no log was replayed")
	}
}

// Promise 2, for bytes that only a sync log has.
func TestLoggedSyncsSurvive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		a, cut := wire(t, c)
		d := newDatabase(t, a, 8)
		for n := range 100 {
			if err := d.commit(n%8, n); err != nil {
				t.Fatal(err)
			}
		}
		if n := vfstest.SyncLogsOf(c).Appends.Load(); n < 90 {
			t.Errorf("%d of 100 syncs went to the log", n)
		}
		cut.Store(true)
		d.wantReplayed(t, c, c.Open(t, nil))
	})
}

// Each rollback journal takes the log of the last one. The leader hears of it later.
func TestPassedLogSurvives(t *testing.T) {
	for _, transactions := range []int{20, 300} { // 300 fill more than half of the log
		synctest.Test(t, func(t *testing.T) {
			c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
			a, cut := wire(t, c)
			d := newDatabase(t, a, 8)
			for n := 1; n <= transactions; n++ {
				if err := d.transaction(n, n == transactions); err != nil {
					t.Fatal(err)
				}
			}
			if chunks := c.Chunks.Writes.Load(); chunks > 25 {
				t.Errorf("%d transactions have stored %d chunks", transactions, chunks)
			}
			cut.Store(true)
			other := c.Open(t, nil)
			sees(t, other, d.dir, "db-journal", pattern(8*dbPage, transactions))
			d.wantReplayed(t, c, other)
		})
	}
}

// Threads sync one file at once, one of them with rollback journals. Meanwhile its logs end and
// begin, because another machine reads it or a store fails.
func TestThreadsShareSyncLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const threads, rounds = 4, 150
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		a, cut := wire(t, c)
		b, _ := c.OpenLeased(t, nil)
		d := newDatabase(t, a, 2*threads)
		var work sync.WaitGroup
		for page := range threads {
			work.Go(func() {
				for n := range rounds {
					commit := func() error { return d.commit(page, n) }
					if page == 0 {
						commit = func() error { return d.transaction(n, false) }
					}
					if err := commit(); err != nil {
						t.Errorf("page %d, round %d: %v", page, n, err)
						return
					}
					time.Sleep(20 * time.Millisecond)
				}
			})
		}
		for store := range honeyant.StoreID(3) {
			time.Sleep(500 * time.Millisecond)
			if got := load(t, b, d.f.Ino()); !bytes.Equal(got[threads*dbPage:], make([]byte, threads*dbPage)) {
				t.Error("pages that nobody writes have changed")
			}
			time.Sleep(200 * time.Millisecond)
			c.Chunks.Fail(store+1, true)
			time.Sleep(50 * time.Millisecond)
			c.Chunks.Fail(store+1, false)
		}
		work.Wait()
		if vfstest.SyncLogsOf(c).Appends.Load() == 0 {
			t.Error("no sync went to a log")
		}
		cut.Store(true)
		sees(t, b, d.dir, "db", d.synced)
	})
}

// An unlock is durable if another machine has just asked for the file, even if locks are rare.
func TestUnlockOfAWantedFileSurvives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		a, cut := wire(t, c)
		b := c.Open(t, nil)
		d, lock := newDatabase(t, a, 1), filelock.Lock{Kind: filelock.Posix, Write: true, Owner: 1}
		ino, last := d.f.Ino(), pattern(dbPage, 1)
		err := errors.Join(a.SetLock(bg, ino, lock, false), a.Unlock(bg, ino, lock), d.f.Release(bg, 0))
		sees(t, b, d.dir, "db", d.synced)
		time.Sleep(300 * time.Millisecond)
		_, e := a.SetAttr(bg, &meta.SetAttr{Ino: ino, Valid: meta.SetSize}) // the second takes the lease
		_, e2 := a.SetAttr(bg, &meta.SetAttr{Ino: ino, Valid: meta.SetSize})
		f, e3 := a.Open(bg, ino, readWrite)
		if err := errors.Join(err, e, e2, e3, a.SetLock(bg, ino, lock, false)); err != nil || !f.Private() {
			t.Fatalf("the file is not private: %v", err)
		}
		write(t, f, last, 0)
		if err := a.Unlock(bg, ino, lock); err != nil {
			t.Fatal(err)
		}
		cut.Store(true)
		sees(t, b, d.dir, "db", last)
	})
}
