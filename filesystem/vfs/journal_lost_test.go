package vfs_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/meta"
)

// Who syncs while the way to the leader is cut, and loses the directory to somebody else meanwhile,
// is told so by that very call: a file whose fsync returned nothing is there.
func TestSyncNeverAnswersBeforeItsResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		c.Level = withoutLateChanges
		a, cut := wire(t, c)
		b, _ := c.OpenLeased(t, nil)
		told, kept := 0, 0
		for round := range 10 {
			d := mkdir(t, a, honeyant.RootIno, fmt.Sprint("d", round))
			save(t, a, d, "first", nil)
			beginRun(t, a, honeyant.RootIno)
			if err := a.Sync(bg); err != nil {
				t.Fatal(err)
			}
			const files = 20
			var syncs sync.WaitGroup
			errs := make([]error, files)
			cut.Store(true)
			for n := range files {
				_, f, err := a.Create(bg, vfs.NewNode{Parent: d, Name: fmt.Sprint(n), Mode: 0o644}, vfs.OpenFlags{Write: true}, true)
				if err != nil {
					t.Fatal(err)
				}
				write(t, f, pattern(100*n, n), 0)
				syncs.Go(func() {
					errs[n] = f.Fsync(bg, false)
					_ = f.Release(bg, 0)
				})
			}
			time.Sleep(3 * time.Second)
			save(t, b, d, "other", nil)
			cut.Store(false)
			syncs.Wait()
			time.Sleep(5 * time.Second)
			for n, err := range errs {
				if err != nil {
					told++
					continue
				}
				kept++
				if _, err := b.Lookup(bg, d, fmt.Sprint(n)); err != nil {
					t.Errorf("round %d: file %d is synced, and %v", round, n, err)
				}
			}
			if err := a.Sync(bg); err == nil {
				t.Error("the directory has lost names, and nobody is told")
			}
		}
		if told == 0 {
			t.Errorf("nothing was lost, %d kept: this tests nothing", kept)
		}
	})
}

// A change that is refused is an error of the file concerned and of its directory, and of nothing
// else.
func TestRefusalsConcernTheirFilesOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		c.Level = withoutLateChanges
		a, cut := wire(t, c)
		b, _ := c.OpenLeased(t, nil)
		lost, kept := mkdir(t, a, honeyant.RootIno, "lost"), mkdir(t, a, honeyant.RootIno, "kept")
		save(t, a, lost, "first", nil)
		save(t, a, kept, "first", nil)
		beginRun(t, a, honeyant.RootIno)
		if err := a.Sync(bg); err != nil {
			t.Fatal(err)
		}
		cut.Store(true)
		const files = 100 // more than the leader names in one answer
		open := func(dir honeyant.Ino) (made []*vfs.File) {
			for n := range files {
				_, f, err := a.Create(bg, vfs.NewNode{Parent: dir, Name: fmt.Sprint(n), Mode: 0o644}, vfs.OpenFlags{Write: true}, true)
				if err != nil {
					t.Fatal(err)
				}
				write(t, f, pattern(50, n), 0)
				made = append(made, f)
			}
			return made
		}
		ofLost, ofKept := open(lost), open(kept)
		time.Sleep(1900 * time.Millisecond)
		save(t, b, lost, "other", nil)
		cut.Store(false)
		time.Sleep(5 * time.Second)
		for n := range files {
			if err := ofLost[n].Fsync(bg, false); honeyant.KindOf(err) != honeyant.Unavailable {
				t.Errorf("lost file %d: %v", n, err)
			}
			if err := ofKept[n].Fsync(bg, false); err != nil {
				t.Errorf("kept file %d: %v", n, err)
			}
			if at, err := b.Lookup(bg, kept, fmt.Sprint(n)); err != nil || at.Size != 50 {
				t.Errorf("kept file %d: %v, %d bytes", n, err, at.Size)
			}
		}
		for dir, want := range map[honeyant.Ino]bool{lost: true, kept: false, honeyant.RootIno: false} {
			h, err := a.OpenDir(bg, dir)
			if err != nil {
				t.Fatal(err)
			}
			if err := h.Sync(bg); (err != nil) != want {
				t.Errorf("fsync of directory %d: %v", dir, err)
			}
			h.Close()
		}
		all := a.LostWrites()
		if len(all) != files+1 {
			t.Errorf("%d losses are told, want %d files and their directory", len(all), files)
		}
		for _, l := range all {
			if l.Ino != lost && (l.Bytes != 50 || l.Dir != lost || l.Name == "" || l.At.IsZero() || l.Err == nil) {
				t.Errorf("%+v", l)
			}
		}
		for _, f := range append(ofLost, ofKept...) {
			if err := errors.Join(f.Flush(bg, 0), f.Release(bg, 0)); err != nil {
				t.Errorf("told twice: %v", err)
			}
		}
	})
}

// What was done behind a refused change, and rests on it, is not carried out without it, though the
// leader hears of it much later: a file that was moved away only here must not be replaced there by
// the one that took its name.
func TestNothingIsBuiltOnWhatWasRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		c.Level = withoutLateChanges
		a, cut := wire(t, c)
		b, _ := c.OpenLeased(t, nil)
		d, lost, kept := mkdir(t, a, honeyant.RootIno, "d"), mkdir(t, a, honeyant.RootIno, "lost"), mkdir(t, a, honeyant.RootIno, "kept")
		save(t, a, d, "old", pattern(100, 1))
		save(t, a, d, "new", pattern(100, 2))
		save(t, a, lost, "first", nil)
		beginRun(t, a, honeyant.RootIno)
		if err := a.Sync(bg); err != nil {
			t.Fatal(err)
		}
		rename := func(from honeyant.Ino, name string, to honeyant.Ino) {
			t.Helper()
			if err := a.Rename(bg, &meta.Rename{OldParent: from, OldName: name, NewParent: to, NewName: "old"}); err != nil {
				t.Fatal(err)
			}
		}
		cut.Store(true)
		rename(d, "old", lost)
		for n := range 1500 { // more than the leader is told at a time
			save(t, a, kept, fmt.Sprint(n), nil)
		}
		rename(d, "new", d)
		time.Sleep(1900 * time.Millisecond)
		save(t, b, lost, "other", nil)
		cut.Store(false)
		time.Sleep(5 * time.Second)
		sees(t, b, d, "old", pattern(100, 1))
		sees(t, b, d, "new", pattern(100, 2))
		sees(t, a, d, "old", pattern(100, 1))
		if n := len(names(t, b, kept)); n != 1500 {
			t.Errorf("%d of 1500 files that are not concerned are there", n)
		}
	})
}

// A change of a file that was deleted here just now is refused by the call itself, and nobody's
// fsync hears of it.
func TestDeletedFilesTakeNoChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		v, _ := c.OpenLeased(t, nil)
		d, other := mkdir(t, v, honeyant.RootIno, "d"), mkdir(t, v, honeyant.RootIno, "other")
		for n := range 20 {
			ino := save(t, v, d, "f", pattern(10, n))
			if n%2 == 0 { // the leader knows it
				syncDir(t, v, d)
			}
			if err := v.Unlink(bg, d, "f"); err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			_, err := v.SetAttr(bg, &meta.SetAttr{Ino: ino, Valid: meta.SetMode, Mode: 0o600})
			kindIs(t, err, honeyant.NotExist)
			_, err = v.Make(bg, vfs.NewNode{Parent: ino, Name: "x", Mode: honeyant.ModeFile})
			kindIs(t, err, honeyant.Stale)
			if took := time.Since(began); took > 0 {
				t.Errorf("refused after %v", took)
			}
			save(t, v, other, fmt.Sprint(n), nil)
			syncDir(t, v, other)
			syncDir(t, v, d)
		}
		if s := v.Stats(); s.Journal.Lost != 0 || len(v.LostWrites()) != 0 {
			t.Errorf("%d changes are lost, %+v", s.Journal.Lost, v.LostWrites())
		}
	})
}

// Bytes that were lost after close are told by name, and to the next fsync; from then on close
// waits, so that programs hear of it themselves.
func TestCloseTellsAfterALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		v, _ := c.OpenLeased(t, nil)
		d := mkdir(t, v, honeyant.RootIno, "d")
		kept := save(t, v, d, "kept", pattern(10_000, 1))
		if err := v.Sync(bg); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		failWrites(c, honeyant.NoSpace)
		first := save(t, v, d, "first", pattern(10_000, 1)) // nobody else sees it, so close does not wait
		time.Sleep(3 * time.Second)
		lost := v.LostWrites()
		if len(lost) != 1 || lost[0].Ino != first || lost[0].Dir != d || lost[0].Name != "first" || lost[0].Bytes != 10_000 ||
			honeyant.KindOf(lost[0].Err) != honeyant.NoSpace || lost[0].At.Before(began) {
			t.Errorf("lost: %+v", lost)
		}
		_, f, err := v.Create(bg, vfs.NewNode{Parent: d, Name: "second", Mode: 0o644}, vfs.OpenFlags{Write: true}, true)
		if err != nil {
			t.Fatal(err)
		}
		if f.WithoutFlush() {
			t.Error("close would not be heard of")
		}
		write(t, f, pattern(10_000, 1), 0)
		kindIs(t, f.Flush(bg, 0), honeyant.NoSpace)
		if err := f.Release(bg, 0); err != nil {
			t.Error("told twice: ", err)
		}
		failWrites(c, nil)
		for ino, want := range map[honeyant.Ino]bool{first: true, kept: false} {
			f, err := v.Open(bg, ino, readWrite)
			if err != nil {
				t.Fatal(err)
			}
			if err := f.Fsync(bg, false); (err != nil) != want {
				t.Errorf("fsync of inode %d: %v", ino, err)
			}
			closeFile(t, f)
		}
	})
}

// A new file whose bytes are lost does not take the place of an old one: the rename fails.
func TestLostFileReplacesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		v, _ := c.OpenLeased(t, nil)
		d := mkdir(t, v, honeyant.RootIno, "d")
		save(t, v, d, "config", pattern(10_000, 1))
		if err := v.Sync(bg); err != nil {
			t.Fatal(err)
		}
		failWrites(c, honeyant.NoSpace)
		save(t, v, d, "new", pattern(10_000, 2))
		kindIs(t, v.Rename(bg, &meta.Rename{OldParent: d, OldName: "new", NewParent: d, NewName: "config"}), honeyant.NoSpace)
		failWrites(c, nil)
		sees(t, v, d, "config", pattern(10_000, 1))
	})
}

// What is appended, allocated or copied does not land behind bytes that were lost just before.
func TestNothingLandsBehindALoss(t *testing.T) {
	for name, change := range map[string]func(from, to *vfs.File) error{
		"append": func(_, to *vfs.File) error {
			_, err := to.WriteAt(bg, pattern(10_000, 3), 0, vfs.WriteFlags{})
			return err
		},
		"allocate": func(_, to *vfs.File) error { return to.Allocate(bg, 0, 20_000, 10_000) },
		"copy": func(from, to *vfs.File) error {
			_, err := from.CopyRange(bg, 0, to, 20_000, 300_000)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
				v := c.Open(t, nil)
				from, f := create(t, v, "from"), create(t, v, "f")
				write(t, from, pattern(300_000, 0), 0)
				write(t, f, pattern(10_000, 1), 0)
				if err := errors.Join(from.Fsync(bg, false), f.Fsync(bg, false)); err != nil {
					t.Fatal(err)
				}
				to := open(t, v, "f", vfs.OpenFlags{Write: true, Append: name == "append"})
				write(t, f, pattern(10_000, 2), 10_000)
				var writes atomic.Int64
				fail := func(context.Context, honeyant.ChunkID, int) error { // the bytes before, not those that come now
					if writes.Add(1) == 1 {
						return honeyant.E("test", honeyant.Corrupt, "", nil)
					}
					return nil
				}
				c.Chunks.BeforeWrite.Store(&fail)
				kindIs(t, change(from, to), honeyant.Corrupt)
				if a, err := v.GetAttr(bg, f.Ino()); err != nil || a.Size != 10_000 {
					t.Errorf("%d bytes, %v: what came later is there without what was before", a.Size, err)
				}
				kindIs(t, f.Flush(bg, 0), honeyant.Corrupt)
				if err := errors.Join(f.Release(bg, 0), to.Flush(bg, 0), to.Release(bg, 0), from.Release(bg, 0)); err != nil {
					t.Errorf("told twice: %v", err)
				}
			})
		})
	}
}

// picky is a session whose leader takes no journal with a certain mode in it.
type picky struct {
	*vfstest.Leased
	mode uint32
}

// DoLeased implements vfs.Leaser.
func (p *picky) DoLeased(ctx context.Context, op meta.Op, w meta.Want) (meta.Reply, meta.Held, error) {
	if flush, is := op.(*meta.Flush); is {
		for _, r := range flush.Records {
			if a, is := r.Op.(*meta.SetAttr); is && a.Mode == p.mode {
				return nil, meta.Held{}, honeyant.E("test", honeyant.TooLarge, "", nil)
			}
		}
	}
	return p.Leased.DoLeased(ctx, op, w)
}

// A change that the leader cannot take at all is lost alone.
func TestOneBadRecordIsLostAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		s := &picky{c.NewLeased(t, nil), 0o707}
		v := c.Open(t, func(o *vfs.Options) { o.Meta = s })
		time.Sleep(3 * time.Second) // it has leases by then
		d := mkdir(t, v, honeyant.RootIno, "d")
		var inos []honeyant.Ino
		for n := range 50 {
			inos = append(inos, save(t, v, d, fmt.Sprint(n), pattern(10, n)))
		}
		if _, err := v.SetAttr(bg, &meta.SetAttr{Ino: inos[20], Valid: meta.SetMode, Mode: s.mode}); err != nil {
			t.Fatal(err)
		}
		syncDir(t, v, d)
		if lost := v.LostWrites(); len(lost) != 1 || lost[0].Ino != inos[20] || v.Stats().Journal.Lost != 1 {
			t.Errorf("lost: %+v", lost)
		}
		b, _ := c.OpenLeased(t, nil)
		for n := range inos {
			sees(t, b, d, fmt.Sprint(n), pattern(10, n))
		}
	})
}

// Until a colony's upgrade is finished, the leader refuses all changes whose leases are lost.
const withoutLateChanges = feature.LateChanges - 1
