package fuse

import (
	"context"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/nudge"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
)

// protectedFile is a file whose pages are protected. Use it in a synctest bubble.
type protectedFile struct {
	*sharedFile
	cluster *vfstest.Cluster
	inode   syncx.Turn // the kernel's lock
	nudges  atomic.Int32
	taken   chan struct{} // if not nil, a nudge ends only when this is closed
}

const protectedSize = 2 * leastProtected

func newProtectedFile(t *testing.T) *protectedFile {
	c := vfstest.NewCluster(t, 1, 1<<30)
	fs, k := newDirectOn(t, c)
	out := create(t, fs, "f", syscall.O_RDWR)
	f := &protectedFile{sharedFile: &sharedFile{t, fs, k, out.NodeId, out.Fh}, cluster: c, inode: syncx.New(1)}
	k.nudge = func(nudge.Call) error {
		f.nudges.Add(1)
		if s := f.setMark(); s != gofuse.OK {
			return syscall.Errno(s)
		}
		if f.taken != nil {
			<-f.taken
		}
		return nil
	}
	f.write(protectedSize)
	f.sync()
	f.write(10)
	return f
}

func (f *protectedFile) setMark() gofuse.Status {
	in := gofuse.SetAttrInCommon{InHeader: f.header(nudger), Valid: gofuse.FATTR_ATIME, Atimensec: nudge.MarkNsec}
	f.inode <- struct{}{}
	defer f.inode.Give()
	sec := int64(nudge.MarkSec)
	in.Atime = uint64(sec)
	return f.fs.SetAttr(nil, &gofuse.SetAttrIn{SetAttrInCommon: in}, new(gofuse.AttrOut))
}

func (f *protectedFile) write(n int) {
	f.t.Helper()
	time.Sleep(time.Millisecond) // for a new mtime
	f.inode <- struct{}{}
	_, s := f.fs.Write(nil, &gofuse.WriteIn{InHeader: f.header(1), Fh: f.fh, Size: uint32(n)}, make([]byte, n))
	if f.inode.Give(); s != gofuse.OK {
		f.t.Fatal(s)
	}
	synctest.Wait()
}

func (f *protectedFile) sync() gofuse.Status {
	return f.fs.Fsync(nil, &gofuse.FsyncIn{InHeader: f.header(1), Fh: f.fh})
}

func (f *protectedFile) close() {
	f.fs.Flush(nil, &gofuse.FlushIn{InHeader: f.header(1), Fh: f.fh})
	f.fs.Release(nil, &gofuse.ReleaseIn{InHeader: f.header(1), Fh: f.fh})
}

// reopen reports whether the kernel may keep its pages.
func (f *protectedFile) reopen() bool {
	out := open(f.t, f.fs, f.node, syscall.O_RDWR)
	f.fh = out.Fh
	return out.OpenFlags&gofuse.FOPEN_KEEP_CACHE != 0
}

// hidden reports whether the kernel is made to discard the reply to a stat.
func (f *protectedFile) hidden() bool {
	f.t.Helper()
	_, before := f.k.told()
	if s := f.fs.GetAttr(nil, &gofuse.GetAttrIn{InHeader: f.header(1)}, new(gofuse.AttrOut)); s != gofuse.OK {
		f.t.Fatal(s)
	}
	_, after := f.k.told()
	return after > before
}

func (f *protectedFile) attr() honeyant.Attr {
	f.t.Helper()
	a, err := f.fs.volume.GetAttr(f.t.Context(), honeyant.Ino(f.node))
	if err != nil {
		f.t.Fatal(err)
	}
	return a
}

// The kernel keeps the pages only while nothing but writes through them has changed the file.
func TestProtectedPagesOfAClosedFile(t *testing.T) {
	for name, change := range map[string]func(*protectedFile){
		"nothing": nil,
		"a write": func(f *protectedFile) { f.writeElsewhere(0) },
		"a direct write": func(f *protectedFile) {
			f.fh = open(f.t, f.fs, f.node, syscall.O_WRONLY|syscall.O_APPEND).Fh
			f.write(10)
			f.close()
		},
		"a write that keeps the mtime": func(f *protectedFile) {
			a := f.attr()
			f.writeElsewhere(0)
			if _, err := f.fs.volume.SetAttr(f.t.Context(), &meta.SetAttr{Ino: a.Ino, Valid: meta.SetMtime, Mtime: a.Mtime}); err != nil {
				f.t.Fatal(err)
			}
		},
	} {
		for _, pause := range []time.Duration{0, time.Minute} { // before and after the commit
			t.Run(name+" after "+pause.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newProtectedFile(t)
					f.close()
					if time.Sleep(pause); change != nil {
						change(f)
					}
					if hidden, kept := f.hidden(), f.reopen(); hidden != (change == nil) || kept != (change == nil) {
						t.Errorf("the kernel keeps its pages at a stat: %v; at an open: %v", hidden, kept)
					}
				})
			})
		}
	}
}

// A lost write brings back the mtime that the kernel has, but its bytes are still in the pages.
func TestLostWriteDropsProtectedPages(t *testing.T) {
	for _, closed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newProtectedFile(t)
			f.sync()
			f.close()
			time.Sleep(time.Minute)
			f.reopen()
			f.cluster.Chunks.BeforeWrite.Store(new(func(context.Context, honeyant.ChunkID, int) error { return honeyant.NoSpace }))
			if f.write(100_000); closed {
				f.close()
			}
			time.Sleep(time.Hour)
			if f.fs.volume.Lost() == 0 {
				t.Fatal("no write was lost")
			}
			if !closed {
				f.revalidate(1)
				f.expect(1, protectedSize)
			} else if f.reopen() {
				t.Error("an open keeps the pages")
			}
		})
	}
}

// The kernel checks permissions with the last reply that it took.
func TestNewModeIsNeverHidden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newProtectedFile(t)
		if !f.hidden() {
			t.Fatal("a stat costs the pages")
		}
		f.k.nudge = nil
		if _, err := f.fs.volume.SetAttr(t.Context(), &meta.SetAttr{Ino: honeyant.Ino(f.node), Valid: meta.SetMode, Mode: 0o600}); err != nil {
			t.Fatal(err)
		}
		for range 3 { // the kernel may discard any of these by itself
			if f.write(protectedSize); f.hidden() {
				t.Fatal("the kernel may keep the old mode")
			}
		}
	})
}

// Where nudges fail, reads keep the pages until their checks have cost as much as fetching them.
func TestChecksWithoutNudges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newProtectedFile(t)
		f.nudges.Store(0)
		f.k.nudge = func(nudge.Call) error { f.nudges.Add(1); return syscall.EPERM }
		checks := 0
		for want := f.attr().Mtime; f.revalidate(1).Mtimensec != want.Nsec; checks++ {
			synctest.Wait()
		}
		if checks != protectedSize/checkCost || f.nudges.Load() != 1 {
			t.Errorf("the pages were dropped after %d checks and %d nudges", checks, f.nudges.Load())
		}
	})
}

// The kernel takes the size from the nudge's reply at any time. So nothing may show a newer one
// before that. A close waits too.
func TestRequestsWaitForTheNudge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newProtectedFile(t)
		f.taken = make(chan struct{})
		for range nudgeAfter {
			f.revalidate(1)
		}
		synctest.Wait()
		var replies atomic.Int32
		go func() { f.fs.Flush(nil, &gofuse.FlushIn{InHeader: f.header(1), Fh: f.fh}); replies.Add(1) }()
		f.writeElsewhere(protectedSize)
		go func() { f.revalidate(1); replies.Add(1) }()
		time.Sleep(time.Second)
		if f.expect(0); replies.Load() != 0 {
			t.Error("a request did not wait")
		}
		close(f.taken)
		time.Sleep(time.Second)
		if f.expect(1, protectedSize+10); replies.Load() != 2 {
			t.Error("a request still waits")
		}
	})
}

// A nudge of an earlier daemon, or one that a change has overtaken, is refused. No nudge changes
// the file.
func TestNudgeChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newProtectedFile(t)
		before := f.attr()
		for range nudgeAfter {
			f.revalidate(1)
		}
		synctest.Wait()
		if out := f.revalidate(1); out.Mtimensec != before.Mtime.Nsec || out.Timeout() == 0 {
			t.Errorf("after the nudge, a read gets %v", out)
		}
		if s := f.setMark(); s == gofuse.OK || f.attr() != before {
			t.Errorf("an unknown nudge: %v, %+v, want %+v", s, f.attr(), before)
		}
		f.k.nudge = func(nudge.Call) error {
			if f.writeElsewhere(0); f.setMark() == gofuse.OK {
				t.Error("the kernel takes the mtime of another's write")
			}
			return syscall.ECANCELED
		}
		f.write(10)
		for range nudgeAfter {
			f.revalidate(1)
		}
		synctest.Wait()
	})
}

// After a stat, a lazy mtime must not go back. Reads get timeouts again, even without nudges.
func TestLazyMtimeAfterAStat(t *testing.T) {
	for _, nudges := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			f := newProtectedFile(t)
			if f.fs.cache.LazyMtime = true; !nudges {
				f.k.nudge = nil
			}
			shown := f.attr().Mtime
			f.hidden()
			var out gofuse.AttrOut
			for range 3 {
				f.write(10)
				if out = f.revalidate(1); out.Timeout() > 0 && out.Mtimensec < shown.Nsec {
					t.Errorf("stat would go back from %v to %v", shown, out.Mtimensec)
				}
			}
			if out.Timeout() == 0 {
				t.Errorf("nudges %v: reads get no timeout", nudges)
			}
		})
	}
}

// A file that the kernel has evicted has no pages to protect.
func TestEvictedFileIsNotProtected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newProtectedFile(t)
		f.close()
		f.k.unknown = []uint64{f.node}
		if f.hidden(); f.hidden() {
			t.Error("the kernel still discards its attributes")
		}
	})
}
