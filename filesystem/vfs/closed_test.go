package vfs_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// closed is a file of 100,000 bytes in a directory, both held by a node, which was closed while its
// bytes are on their way.
type closed struct {
	c    *vfstest.Cluster
	v    *vfs.Volume
	s    *vfstest.Leased
	d, f honeyant.Ino
	data []byte
}

// closeSlowly makes d/f, with another name d/second, beside the empty d/other; each chunk needs 3 s
// to be stored.
func closeSlowly(t *testing.T, change func(*vfs.Options)) *closed {
	t.Helper()
	r := &closed{c: vfstest.NewSyncLogCluster(t, 2, 1<<30), data: pattern(100_000, 1)}
	r.v, r.s = r.c.OpenLeased(t, change)
	r.d = mkdir(t, r.v, honeyant.RootIno, "d")
	save(t, r.v, r.d, "other", nil)
	proveQuick(t, r.v, r.d)
	slow := func(context.Context, honeyant.ChunkID, int) error { time.Sleep(3 * time.Second); return nil }
	r.c.Chunks.BeforeWrite.Store(&slow)
	r.f = save(t, r.v, r.d, "f", nil)
	if _, err := r.v.Link(bg, r.f, r.d, "second"); err != nil {
		t.Fatal(err)
	}
	f, err := r.v.Open(bg, r.f, readWrite)
	if err != nil {
		t.Fatal(err)
	}
	write(t, f, r.data, 0)
	closeFile(t, f)
	return r
}

// seen fails the test unless somebody else finds the bytes under a path.
func (r *closed) seen(t *testing.T, path string) {
	t.Helper()
	w, _ := r.c.OpenLeased(t, nil)
	dir, name, _ := strings.Cut(path, "/")
	at := lookup(t, w, lookup(t, w, honeyant.RootIno, dir).Ino, name)
	if got := load(t, w, at.Ino); at.Size != uint64(len(r.data)) || !bytes.Equal(got, r.data) {
		t.Errorf("found with %d bytes and read with %d, not the %d that were written", at.Size, len(got), len(r.data))
	}
}

func (r *closed) rename(op meta.Rename) error {
	op.OldParent, op.NewParent = r.d, r.d
	return r.v.Rename(bg, &op)
}

func (r *closed) setAttr(op meta.SetAttr) error {
	op.Ino = r.f
	_, err := r.v.SetAttr(bg, &op)
	return err
}

// overwrite lets the leader commit other bytes, while those that are to stay have been closed as
// well.
func (r *closed) overwrite() error {
	put := func(p []byte) error {
		f, err := r.v.Open(bg, r.f, readWrite)
		if err != nil {
			return err
		}
		_, err = f.WriteAt(bg, p, 0, vfs.WriteFlags{})
		return errors.Join(err, f.Flush(bg, 0), f.Release(bg, 0))
	}
	err := put(make([]byte, len(r.data)))
	time.Sleep(2 * time.Second) // the first are on their way
	err = errors.Join(err, put(r.data))
	time.Sleep(2 * time.Second) // and committed
	return err
}

// Who looks at a file that was closed under an exclusive lease gets all its bytes, though they are
// on their way still, and though the leader has changed the file for the node that holds it, and
// another leader has followed before that or after.
func TestClosedBytesAreWaitedFor(t *testing.T) {
	for _, test := range []struct {
		name string
		code meta.Code
		do   func(*closed) error
		path string // of the file then
	}{
		{"Link", meta.CodeLink, func(r *closed) error { _, err := r.v.Link(bg, r.f, r.d, "new"); return err }, "d/new"},
		{"Unlink", meta.CodeUnlink, func(r *closed) error { return r.v.Unlink(bg, r.d, "f") }, "d/second"},
		{"Rename", meta.CodeRename, func(r *closed) error { return r.rename(meta.Rename{OldName: "f", NewName: "new"}) }, "d/new"},
		{"Replace", meta.CodeRename, func(r *closed) error { return r.rename(meta.Rename{OldName: "f", NewName: "other"}) }, "d/other"},
		{"Replaced", meta.CodeRename, func(r *closed) error { return r.rename(meta.Rename{OldName: "other", NewName: "f"}) }, "d/second"},
		{"Exchange", meta.CodeRename, func(r *closed) error {
			return r.rename(meta.Rename{OldName: "other", NewName: "f", Exchange: true})
		}, "d/other"},
		{"Directory", meta.CodeRename, func(r *closed) error {
			return r.v.Rename(bg, &meta.Rename{OldParent: honeyant.RootIno, OldName: "d", NewParent: honeyant.RootIno, NewName: "e"})
		}, "e/f"},
		{"Chmod", meta.CodeSetAttr, func(r *closed) error { return r.setAttr(meta.SetAttr{Valid: meta.SetMode, Mode: 0o600}) }, "d/f"},
		{"Utimes", meta.CodeSetAttr, func(r *closed) error {
			return r.setAttr(meta.SetAttr{Valid: meta.SetMtime, Mtime: honeyant.Time{Sec: 1}})
		}, "d/f"},
		{"SetXattr", meta.CodeSetXattr, func(r *closed) error {
			return r.v.SetXattr(bg, &meta.SetXattr{Ino: r.f, Name: "user.x", Value: []byte("x")})
		}, "d/f"},
		{"Commit", meta.CodeCommit, (*closed).overwrite, "d/f"},
	} {
		for _, epoch := range []string{"Same", "Before", "After"} {
			t.Run(test.name+epoch, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := closeSlowly(t, nil)
					noNumbers(t, r.v, r.s)
					var asked atomic.Int64
					around := func(op meta.Op, do func()) {
						if op.Code() == test.code && asked.Add(1) == 1 && epoch == "Before" {
							changeEpoch(r.c, nil)
						}
						if op.Code() != meta.CodeReserveInodes {
							do()
						}
					}
					r.s.Around.Store(&around)
					if err := test.do(r); err != nil {
						t.Fatal(err)
					}
					if asked.Load() == 0 {
						t.Fatal("the leader was not asked: this tests nothing")
					}
					if epoch == "After" {
						changeEpoch(r.c, nil)
					}
					r.seen(t, test.path)
				})
			})
		}
	}
}

// A file whose bytes are on their way is not given back to make room, and the next leader hears of
// it.
func TestClosedBytesAreNotGivenBackForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := closeSlowly(t, func(o *vfs.Options) { o.JournalMemory = 256 << 10 })
		// Longer than the next names wait for it.
		slower := func(context.Context, honeyant.ChunkID, int) error { time.Sleep(5 * time.Second); return nil }
		r.c.Chunks.BeforeWrite.Store(&slower)
		var returned atomic.Int64
		returning := func(files []lease.OpenFile) {
			returned.Add(int64(len(files)))
			if slices.ContainsFunc(files, func(f lease.OpenFile) bool { return f.Ino == r.f }) {
				t.Error("the file was given back")
			}
		}
		r.s.Returning.Store(&returning)
		for n := range 2000 {
			save(t, r.v, r.d, fmt.Sprint(n), nil)
		}
		if err := r.v.Publish(bg, r.d); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if returned.Load() == 0 {
			t.Fatal("nothing was given back: this tests nothing")
		}
		r.s.Returning.Store(nil)
		changeEpoch(r.c, nil)
		r.seen(t, "d/f")
	})
}

// noNumbers lets a node run out of inode numbers, without which the leader is asked for all
// changes.
func noNumbers(t *testing.T, v *vfs.Volume, s *vfstest.Leased) {
	t.Helper()
	dir := mkdir(t, v, honeyant.RootIno, "many")
	none := func(op meta.Op, do func()) {
		if _, is := op.(*meta.ReserveInodes); !is {
			do()
		}
	}
	s.Around.Store(&none)
	before := s.Calls[meta.CodeMake].Load()
	for n := 0; s.Calls[meta.CodeMake].Load() == before; n++ {
		if _, err := v.Make(bg, vfs.NewNode{Parent: dir, Name: fmt.Sprint(n), Mode: honeyant.ModeFile | 0o644}); err != nil {
			t.Fatal(err)
		}
	}
}
