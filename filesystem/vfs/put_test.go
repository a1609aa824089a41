package vfs_test

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

const putName = record.PutPrefix + "1"

// beginPut writes and uploads the file of a put on the first machine.
func (r *rivals) beginPut(data []byte) *vfs.File {
	r.Helper()
	_, f, err := r.a.Create(bg, vfs.NewNode{Parent: r.dir, Name: putName}, readWrite, true)
	r.ok(err)
	write(r.T, f, data, 0)
	_, err = r.a.GetXattr(bg, f.Ino(), record.XattrUpload)
	r.ok(err)
	return f
}

func (r *rivals) renamePut(key string) error {
	return r.a.Rename(bg, &meta.Rename{OldParent: r.dir, OldName: putName, NewParent: r.dir, NewName: key})
}

// Nobody sees a put before it is durable, and its fsync fails if it never will be.
func TestRefusedPutIsNeverSeen(t *testing.T) {
	const onlyIfFree = "free"
	for _, key := range []string{"a", "new", onlyIfFree} {
		withRivals(t, key, func(r *rivals) {
			f := r.beginPut(pattern(16<<10, 1))
			defer f.Release(bg, 0)
			if left := r.a.NameLease(r.dir, putName, f.Ino()); left != 0 {
				r.Errorf("the kernel may keep the name for %v", left)
			}
			r.cut.Store(true)
			began := time.Now()
			r.ok(r.a.Rename(bg, &meta.Rename{OldParent: r.dir, OldName: putName, NewParent: r.dir, NewName: key, NoReplace: key == onlyIfFree}))
			if time.Since(began) > 0 {
				r.Error("the rename has waited")
			}
			seen := make(chan honeyant.Attr, 1)
			go func() {
				a, _ := r.a.Lookup(bg, r.dir, key) // an error leaves it zero
				seen <- a
			}()
			synctest.Wait()
			r.cutOff()
			save(r.T, r.b, r.dir, "other", nil)
			r.ok(r.b.Rename(bg, &meta.Rename{OldParent: r.dir, OldName: "other", NewParent: r.dir, NewName: key}))
			r.cut.Store(false)
			kindIs(r.T, f.Fsync(bg, false), honeyant.Unavailable)
			if there, _ := r.b.Lookup(bg, r.dir, key); (<-seen).Ino == f.Ino() || there.Ino == f.Ino() {
				r.Error("a lookup has found the refused put")
			}
		})
	}
}

// The rename must not publish a file whose bytes were refused.
func TestPutThatLostItsBytesIsNotRenamed(t *testing.T) {
	for name, pause := range map[string]time.Duration{"before the refusal": 0, "after the refusal": 5 * time.Second} {
		withRivals(t, name, func(r *rivals) {
			_, f, err := r.a.Create(bg, vfs.NewNode{Parent: r.dir, Name: putName}, readWrite, true)
			r.ok(err)
			defer f.Release(bg, 0)
			r.ok(r.a.Sync(bg))
			write(r.T, f, pattern(16<<10, 1), 0)
			_, err = r.a.GetXattr(bg, f.Ino(), record.XattrUpload)
			r.ok(err)
			r.cutOff()
			_, err = r.b.SetAttr(bg, &meta.SetAttr{Ino: f.Ino(), Valid: meta.SetSize, Size: 1})
			r.ok(err)
			time.AfterFunc(time.Millisecond, func() { r.cut.Store(false) })
			time.Sleep(pause)
			kindIs(r.T, r.renamePut("new"), honeyant.Unavailable)
			_, err = r.b.Lookup(bg, r.dir, "new")
			kindIs(r.T, err, honeyant.NotExist)
		})
	}
}

// Another machine may take the directory at any step.
func TestPutBesideAReader(t *testing.T) {
	for step, name := range []string{"before the create", "before the rename", "before the fsync"} {
		withRivals(t, name, func(r *rivals) {
			look := func(at int) {
				if at == step {
					list(r.T, r.b, r.dir)
				}
			}
			want := pattern(16<<10, step)
			look(0)
			f := r.beginPut(want)
			defer f.Release(bg, 0)
			look(1)
			r.ok(r.renamePut("a"))
			look(2)
			r.ok(f.Fsync(bg, false))
			r.cut.Store(true)
			if got := readFile(r.T, r.b, r.dir, "a"); !bytes.Equal(got, want) {
				r.Errorf("the other machine reads %d other bytes", len(got))
			}
		})
	}
}
