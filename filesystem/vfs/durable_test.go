package vfs_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

// find looks a name up below the root's directory d, as somebody who knows nothing yet.
func find(v *vfs.Volume, name string) (honeyant.Attr, error) {
	at, err := v.Lookup(bg, honeyant.RootIno, "d")
	if err != nil {
		return at, err
	}
	return v.Lookup(bg, at.Ino, name)
}

// syncDir is fsync(2) of a directory.
func syncDir(t *testing.T, v *vfs.Volume, ino honeyant.Ino) {
	t.Helper()
	d, err := v.OpenDir(bg, ino)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if err := d.Sync(bg); err != nil {
		t.Fatal(err)
	}
}

// Promise 2 where the leader knows of nothing: what was written and synced, in whichever way, is
// there with its name and the directory it is in, though the machine loses its power in the next
// moment.
func TestSyncedBytesSurvive(t *testing.T) {
	fsync := func(dataOnly bool) func(*testing.T, *vfs.File) {
		return func(t *testing.T, f *vfs.File) {
			t.Helper()
			if err := f.Fsync(bg, dataOnly); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, c := range []struct {
		name  string
		flags vfs.OpenFlags
		sync  func(*testing.T, *vfs.File)
	}{
		{"fsync", vfs.OpenFlags{Write: true}, fsync(false)},
		{"fdatasync", vfs.OpenFlags{Write: true}, fsync(true)},
		{"O_SYNC", vfs.OpenFlags{Write: true, Sync: true}, func(*testing.T, *vfs.File) {}},
		{"O_SYNC and O_APPEND", vfs.OpenFlags{Write: true, Sync: true, Append: true}, func(*testing.T, *vfs.File) {}},
	} {
		for _, size := range []int{100, 20_000, 5 << 20} { // with the inode, in a pack, in chunks of its own
			t.Run(fmt.Sprintf("%s of %d bytes", c.name, size), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					cluster := vfstest.NewSyncLogCluster(t, 2, 1<<30)
					a, cut := wire(t, cluster)
					d := mkdir(t, a, honeyant.RootIno, "d")
					_, f, err := a.Create(bg, vfs.NewNode{Parent: d, Name: "f", Mode: 0o644}, c.flags, true)
					if err != nil {
						t.Fatal(err)
					}
					want := pattern(size+10, 1)
					write(t, f, want[:size], 0)
					c.sync(t, f)
					write(t, f, want[size:], int64(size)) // of a file that the leader knows
					c.sync(t, f)
					cut.Store(true)
					b, _ := cluster.OpenLeased(t, nil)
					at, err := find(b, "f")
					if err != nil {
						t.Fatal(err)
					}
					if got := load(t, b, at.Ino); !bytes.Equal(got, want) {
						t.Errorf("%d bytes are there, not the %d that were synced", len(got), len(want))
					}
				})
			})
		}
	}
}

// Likewise what was done to the names of a directory before it was synced.
func TestSyncedNamesSurvive(t *testing.T) {
	gone := func(t *testing.T, v *vfs.Volume, name string) {
		t.Helper()
		if _, err := find(v, name); honeyant.KindOf(err) != honeyant.NotExist {
			t.Errorf("%s: %v, want nothing", name, err)
		}
	}
	holds := func(t *testing.T, v *vfs.Volume, name string, want []byte) {
		t.Helper()
		at, err := find(v, name)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := load(t, v, at.Ino); !bytes.Equal(got, want) {
			t.Errorf("%s: %d bytes, not the %d that were synced", name, len(got), len(want))
		}
	}
	old, replaced := pattern(20_000, 1), pattern(30_000, 2)
	for _, c := range []struct {
		name  string
		do    func(v *vfs.Volume, d, f honeyant.Ino) error
		check func(t *testing.T, v *vfs.Volume)
	}{
		{"create", func(v *vfs.Volume, d, _ honeyant.Ino) error {
			_, f, err := v.Create(bg, vfs.NewNode{Parent: d, Name: "g", Mode: 0o644}, readWrite, true)
			if err != nil {
				return err
			}
			return errors.Join(f.Flush(bg, 0), f.Release(bg, 0))
		}, func(t *testing.T, v *vfs.Volume) { holds(t, v, "g", nil) }},
		{"mkdir", func(v *vfs.Volume, d, _ honeyant.Ino) error {
			_, err := v.Make(bg, vfs.NewNode{Parent: d, Name: "sub", Mode: honeyant.ModeDir | 0o755})
			return err
		}, func(t *testing.T, v *vfs.Volume) {
			if at, err := find(v, "sub"); err != nil || !at.IsDir() {
				t.Errorf("mode %o, %v", at.Mode, err)
			}
		}},
		{"link", func(v *vfs.Volume, d, f honeyant.Ino) error {
			_, err := v.Link(bg, f, d, "second")
			return err
		}, func(t *testing.T, v *vfs.Volume) { holds(t, v, "f", old); holds(t, v, "second", old) }},
		{"unlink", func(v *vfs.Volume, d, _ honeyant.Ino) error { return v.Unlink(bg, d, "f") },
			func(t *testing.T, v *vfs.Volume) { gone(t, v, "f") }},
		{"replace by rename", func(v *vfs.Volume, d, _ honeyant.Ino) error { // as editors and databases do
			_, f, err := v.Create(bg, vfs.NewNode{Parent: d, Name: "new", Mode: 0o644}, readWrite, true)
			if err != nil {
				return err
			}
			_, err = f.WriteAt(bg, replaced, 0, vfs.WriteFlags{})
			return errors.Join(err, f.Fsync(bg, false), f.Flush(bg, 0), f.Release(bg, 0),
				v.Rename(bg, &meta.Rename{OldParent: d, OldName: "new", NewParent: d, NewName: "f"}))
		}, func(t *testing.T, v *vfs.Volume) { gone(t, v, "new"); holds(t, v, "f", replaced) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := vfstest.NewSyncLogCluster(t, 2, 1<<30)
				a, cut := wire(t, cluster)
				d := mkdir(t, a, honeyant.RootIno, "d")
				f := save(t, a, d, "f", old)
				if err := a.Sync(bg); err != nil {
					t.Fatal(err)
				}
				before := a.Stats().Journal.Local
				if err := c.do(a, d, f); err != nil {
					t.Fatal(err)
				}
				if a.Stats().Journal.Local == before {
					t.Error("the leader was asked: this tests nothing")
				}
				syncDir(t, a, d)
				cut.Store(true)
				b, _ := cluster.OpenLeased(t, nil)
				c.check(t, b)
			})
		})
	}
}

// fsync of a small file, or of a directory, waits for what it is about: not for the bytes of other
// files that are on their way to slow stores.
func TestFsyncDoesNotWaitForOtherFiles(t *testing.T) {
	for _, leased := range []bool{true, false} {
		t.Run(fmt.Sprintf("leases %v", leased), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const large, rate = 32 << 20, 1 << 20 // bytes, and of each upload in a second
				c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
				memory := func(o *vfs.Options) { o.WriteMemory, o.Deadline = 64<<20, 30*time.Second }
				v := c.Open(t, memory)
				if leased {
					v, _ = c.OpenLeased(t, memory)
				}
				slow := func(_ context.Context, _ honeyant.ChunkID, n int) error {
					time.Sleep(time.Duration(n) * time.Second / rate)
					return nil
				}
				c.Chunks.BeforeWrite.Store(&slow)
				d := mkdir(t, v, honeyant.RootIno, "d")
				big := create(t, v, "big")
				written := make(chan struct{})
				go func() {
					defer close(written)
					for off := 0; off < large; off += 1 << 20 {
						write(t, big, pattern(1<<20, off), int64(off))
					}
				}()
				time.Sleep(5 * time.Second) // as much as there is memory for is on its way
				for _, size := range []int{100, 20_000} {
					_, f, err := v.Create(bg, vfs.NewNode{Parent: d, Name: fmt.Sprint(size), Mode: 0o644}, readWrite, true)
					if err != nil {
						t.Fatal(err)
					}
					began := time.Now()
					write(t, f, pattern(size, 1), 0)
					if took := time.Since(began); took > 0 {
						t.Errorf("writing %d bytes took %v", size, took)
					}
					for what, sync := range map[string]func(){
						"fsync": func() {
							if err := f.Fsync(bg, false); err != nil {
								t.Error(err)
							}
						},
						"fsync of the directory": func() { syncDir(t, v, d) },
					} {
						began := time.Now()
						sync()
						if took := time.Since(began); took > 100*time.Millisecond {
							t.Errorf("%s took %v for %d bytes", what, took, size)
						}
					}
					closeFile(t, f)
				}
				if flying := v.Stats().FlyingBytes; flying < 4<<20 {
					t.Errorf("only %d bytes of the large file were on their way: this tests nothing", flying)
				}
				<-written
				closeFile(t, big)
			})
		})
	}
}
