package vfs_test

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta/lease"
)

// Rule 18: who lives loses nothing because a chunk needs long to find a store, while somebody looks
// at the file. The look gets the file as it is, or ends by its own deadline and says what it waited
// for.
func TestLookWaitsForBytes(t *testing.T) {
	for _, patience := range []time.Duration{30 * time.Second, 4 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
			a, _ := c.OpenLeased(t, func(o *vfs.Options) { o.Deadline = 30 * time.Second })
			b, _ := c.OpenLeased(t, func(o *vfs.Options) { o.Deadline = patience })
			d := mkdir(t, a, honeyant.RootIno, "d")
			if err := a.Sync(bg); err != nil {
				t.Fatal(err)
			}
			const hang = 2 * honeyant.StoreTimeout
			var hung atomic.Bool
			slow := func(context.Context, honeyant.ChunkID, int) error {
				if hung.CompareAndSwap(false, true) {
					time.Sleep(hang)
				}
				return nil
			}
			c.Chunks.BeforeWrite.Store(&slow)
			_, f, err := a.Create(bg, vfs.NewNode{Parent: d, Name: "f", Mode: 0o644}, vfs.OpenFlags{Write: true, Read: true}, true)
			if err != nil {
				t.Fatal(err)
			}
			data := pattern(1_000_000, 1)
			write(t, f, data, 0)
			began := time.Now()
			at, err := b.Lookup(bg, d, "f")
			took := time.Since(began)
			if patience > hang {
				if err != nil || at.Size != uint64(len(data)) {
					t.Errorf("seen with %d bytes after %v: %v", at.Size, took, err)
				}
			} else if !errors.Is(err, honeyant.Unavailable) || !strings.Contains(err.Error(), "lease") || took != patience {
				t.Errorf("after %v: %v", took, err)
			}
			if err := f.Fsync(bg, false); err != nil {
				t.Errorf("the writer: %v", err)
			}
			if got := load(t, b, f.Ino()); !bytes.Equal(got, data) {
				t.Errorf("%d bytes are left", len(got))
			}
			if err := f.Release(bg, 0); err != nil {
				t.Error(err)
			}
		})
	}
}

// Rule 14: a file that is removed, and that its own session gives back for that, is committed
// first. The commit waits for nothing that waits for the file.
func TestRemovedFileIsCommittedFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		a, s := c.OpenLeased(t, func(o *vfs.Options) { o.Deadline = 30 * time.Second })
		b, _ := c.OpenLeased(t, nil)
		d := mkdir(t, a, honeyant.RootIno, "d")
		_, f, err := a.Create(bg, vfs.NewNode{Parent: d, Name: "f", Mode: 0o644}, vfs.OpenFlags{Write: true, Read: true}, true)
		if err != nil {
			t.Fatal(err)
		}
		if err := a.Sync(bg); err != nil {
			t.Fatal(err)
		}
		mkdir(t, b, honeyant.RootIno, "e") // the directories are not a's alone any more
		save(t, b, d, "g", nil)
		// Only the leader counts the file as held after this.
		if err := f.Allocate(bg, vfs.FallocZeroRange, 0, 1000); err != nil {
			t.Fatal(err)
		}
		if h := c.Leader.Holders(lease.OpenFile{Volume: 1, Ino: f.Ino()}); len(h) != 1 || !h[0].Exclusive || h[0].Session != s.ID() {
			t.Fatalf("held by %+v", h)
		}
		data := pattern(1_000_000, 1)
		write(t, f, data, 0)
		began := time.Now()
		if err := a.Unlink(bg, d, "f"); err != nil {
			t.Error(err)
		}
		if _, err := b.Lookup(bg, d, "f"); !errors.Is(err, honeyant.NotExist) {
			t.Errorf("seen by others: %v", err)
		}
		if took := time.Since(began); took > time.Second {
			t.Errorf("took %v", took)
		}
		if got := readAll(t, f); !bytes.Equal(got, data) {
			t.Errorf("%d bytes are left", len(got))
		}
		if err := errors.Join(f.Fsync(bg, false), f.Release(bg, 0)); err != nil {
			t.Error(err)
		}
	})
}
