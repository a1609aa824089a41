package vfs_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

// releasedChunks remembers the replicas that were written and not removed.
type releasedChunks struct {
	*vfstest.Chunks
	mu   sync.Mutex // guards held
	held map[honeyant.Replica]honeyant.ChunkID
}

func (w *releasedChunks) Write(ctx context.Context, id honeyant.ChunkID, data []byte, targets []honeyant.StoreID,
	next func([]honeyant.StoreID) (honeyant.StoreID, bool)) (honeyant.ChunkRef, error) {
	ref, err := w.Chunks.Write(ctx, id, data, targets, next)
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range ref.Replicas {
		w.held[r] = id
	}
	return ref, err
}

func (w *releasedChunks) Delete(_ context.Context, store honeyant.StoreID, id honeyant.ChunkID, gen honeyant.Generation) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := honeyant.Replica{Store: store, Generation: gen}
	if w.held[r] != id {
		return honeyant.E("test", honeyant.NotExist, id.String(), nil)
	}
	delete(w.held, r)
	return nil
}

// A chunk that too few stores take is given up; what the others have taken of it used to stay
// until an inventory found it, and in a small full colony was soon more than that deletes.
func TestGivenUpChunksAreReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		two := &meta.SetPolicy{Volume: honeyant.MainVolume, Ino: honeyant.RootIno, Policy: honeyant.Policy{Copies: 2, MinCopies: 2}}
		if _, err := meta.Do(bg, c.NewSession(t), two); err != nil {
			t.Fatal(err)
		}
		watched := &releasedChunks{Chunks: c.Chunks, held: map[honeyant.Replica]honeyant.ChunkID{}}
		v := c.Open(t, func(o *vfs.Options) { o.Chunks, o.Deadline = watched, 10*time.Second })
		c.Chunks.Fail(2, true)
		c.Chunks.Fail(3, true)
		f := create(t, v, "f")
		write(t, f, pattern(10_000, 1), 0)
		kindIs(t, f.Fsync(bg, false), honeyant.Unavailable)
		if n := c.Chunks.Writes.Load(); n == 0 {
			t.Fatal("nothing was tried")
		}
		watched.mu.Lock()
		left := len(watched.held)
		watched.mu.Unlock()
		if left != 0 {
			t.Errorf("%d replicas that no commit lists were left", left)
		}
		c.Chunks.Fail(2, false)
		closeFile(t, f)
	})
}

// Two stores refuse what the map still counts on: their disks have died, or are full. One copy is
// better than none.
func TestOneStoreThatTakesIsEnough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		v := c.Open(t, nil)
		c.Chunks.Fail(2, true)
		c.Chunks.Fail(3, true)
		f := create(t, v, "f")
		want := pattern(10_000, 1)
		write(t, f, want, 0)
		if err := f.Fsync(bg, false); err != nil {
			t.Fatal(err)
		}
		closeFile(t, f)
	})
}

// A file that was removed here, which the leader does not know yet, cannot be opened, though a
// listing was on its way that has it.
func TestListingsDoNotBringRemovedFilesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		a, asked := c.OpenLeased(t, nil)
		b, _ := c.OpenLeased(t, nil)
		d := mkdir(t, a, honeyant.RootIno, "d")
		f, other := save(t, a, d, "f", []byte("gone")), save(t, a, d, "other", nil)
		if err := a.Sync(bg); err != nil {
			t.Fatal(err)
		}
		if _, err := b.GetAttr(bg, other); err != nil { // so that a has to ask for it
			t.Fatal(err)
		}
		removed := 0
		late := func(op meta.Op, do func()) {
			do()
			if _, list := op.(*meta.ReadDir); list && removed == 0 {
				removed++
				local := a.Stats().Journal.Local
				if err := a.Unlink(bg, d, "f"); err != nil || a.Stats().Journal.Local == local {
					t.Errorf("not removed here: %v", err)
				}
			}
		}
		asked.Around.Store(&late)
		dir, err := a.OpenDir(bg, d)
		if err != nil {
			t.Fatal(err)
		}
		if err := dir.Read(bg, 0, true, func(meta.DirEntry) bool { return true }); err != nil || removed == 0 {
			t.Errorf("%v, removed %d", err, removed)
		}
		file, err := a.Open(bg, f, vfs.OpenFlags{Read: true})
		if honeyant.KindOf(err) != honeyant.NotExist {
			t.Errorf("it is open, %v", err)
		}
		if err == nil {
			n, err := file.ReadAt(bg, make([]byte, 10), 0)
			t.Errorf("reading it: %d bytes, %v", n, err)
			_ = file.Release(bg, 0)
		}
	})
}

// Who looks up a name sees the old file or the new one, each whole, though the leader answered when
// it did not know what was written to the old one, and that was forgotten with the file while the
// answer was on its way.
func TestLookupBesideAReplacement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, asked, b, d := twoNodes(t)
		save(t, a, d, "new", pattern(3000, 2))
		// The file is in use until its bytes are committed, so it stays a's alone when b wants the
		// directory, of which a has to ask then.
		old := save(t, a, d, "f", pattern(1000, 1))
		_, err := b.Lookup(bg, d, "none")
		kindIs(t, err, honeyant.NotExist)
		time.Sleep(time.Second)
		takeFromOthers(t, b, d)
		time.Sleep(time.Second)
		f, err := a.Open(bg, old, vfs.OpenFlags{Write: true})
		if err != nil {
			t.Fatal(err)
		}
		write(t, f, pattern(4096, 1), 0)
		closeFile(t, f)
		replaced := 0
		late := func(op meta.Op, do func()) {
			do()
			if l, ok := op.(*meta.Lookup); ok && l.Name == "f" && replaced == 0 {
				replaced++
				mkdir(t, a, d, "y") // so that a takes it with the next change
				local := a.Stats().Journal.Local
				if err := a.Rename(bg, &meta.Rename{OldParent: d, OldName: "new", NewParent: d, NewName: "f"}); err != nil || a.Stats().Journal.Local == local {
					t.Errorf("not replaced here: %v", err)
				}
			}
		}
		asked.Around.Store(&late)
		at, err := a.Lookup(bg, d, "f")
		if err != nil || at.Size != 3000 && at.Size != 4096 || replaced == 0 {
			t.Errorf("size %d, %v, replaced %d", at.Size, err, replaced)
		}
	})
}
