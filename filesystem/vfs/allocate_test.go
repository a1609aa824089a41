package vfs_test

import (
	"bytes"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/posix"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metaclient"
	"github.com/honeyant/honeyant/meta/record"
)

func allocate(t *testing.T, f *vfs.File, mode uint32, off, length int64) {
	t.Helper()
	if err := f.Allocate(bg, mode, off, length); err != nil {
		t.Fatal(err)
	}
}

func TestAllocateUnderALeaseIsLocal(t *testing.T) {
	const keep, page = vfs.FallocKeepSize, 4096
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		a, s := c.OpenLeased(t, nil)
		b, _ := c.OpenLeased(t, nil)
		f := create(t, a, "f")
		defer closeFile(t, f)
		last := lookup(t, a, honeyant.RootIno, "f")
		step := func(mode uint32, off, length, size int64) {
			t.Helper()
			time.Sleep(time.Millisecond)
			allocate(t, f, mode, off, length)
			now := lookup(t, a, honeyant.RootIno, "f")
			if int64(now.Size) != size || !last.Mtime.Before(now.Mtime) || !last.Ctime.Before(now.Ctime) {
				t.Fatalf("mode %d, %d+%d: %+v after %+v", mode, off, length, now, last)
			}
			last = now
		}
		want := pattern(8*page, 1)
		for off := int64(0); off < 8*page; off += page {
			step(keep, off, page, off)
			step(0, off, page, off+page)
			step(0, 0, 1, off+page)
			write(t, f, want[off:off+page], off)
			last = lookup(t, a, honeyant.RootIno, "f")
		}
		step(0, 7*page, 2*page, 9*page) // overlaps what is written
		if n := c.Chunks.Writes.Load(); n != 0 {
			t.Errorf("%d uploads", n)
		}
		step(0, 1<<20, page, 1<<20+page)
		step(keep, 0, 1<<22, 1<<20+page)
		write(t, f, want[:page], 0)
		last = lookup(t, a, honeyant.RootIno, "f")
		step(keep, 0, page, 1<<20+page)
		if n := s.Calls[meta.CodeAllocate].Load(); n != 0 {
			t.Errorf("%d requests", n)
		}
		if seen := lookup(t, b, honeyant.RootIno, "f"); seen.Size != last.Size || seen.Mtime != last.Mtime {
			t.Errorf("committed %+v, but showed %+v", seen, last)
		}
		want = append(want, make([]byte, 1<<20+page-len(want))...)
		if !bytes.Equal(load(t, b, f.Ino()), want) {
			t.Error("wrong bytes")
		}
	})
}

// The journal has an allocation as a new size, which must never cut another machine's bytes.
func TestAllocateKeepsWhatOthersHaveAdded(t *testing.T) {
	for _, cutOff := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
			a, cut := wire(t, c)
			b, _ := c.OpenLeased(t, nil)
			f := create(t, a, "f")
			if err := f.Fsync(bg, false); err != nil {
				t.Fatal(err)
			}
			cut.Store(cutOff)
			allocate(t, f, 0, 0, 10)
			want := pattern(50_000, 1)
			g := open(t, b, "f", vfs.OpenFlags{Write: true})
			write(t, g, want, 0)
			closeFile(t, g)
			if err := b.Sync(bg); err != nil {
				t.Fatal(err)
			}
			cut.Store(false)
			time.Sleep(5 * time.Second)
			if cutOff {
				_ = f.Flush(bg, 0) // reports the conflict
			}
			allocate(t, f, 0, 0, 20)
			closeFile(t, f)
			if !bytes.Equal(load(t, b, f.Ino()), want) {
				t.Errorf("cut off: %t: wrong bytes", cutOff)
			}
		})
	}
}

// While an allocation waits for its quota, the lease is lost and another machine fills the range.
func TestAllocateBuffersNoZerosAfterItsLease(t *testing.T) {
	const had = 10_000
	withQuota(t, record.Amount{Bytes: 1 << 20}, func(r *quotaRig) {
		var cut atomic.Bool
		s := r.c.NewLeased(r.t, func(o *metaclient.Options) {
			o.Local = func() (*meta.Leader, bool) { return r.c.Leader, !cut.Load() }
		})
		a := r.c.Open(r.t, func(o *vfs.Options) { o.Meta = s })
		time.Sleep(time.Second) // until it has leases
		_, f, err := a.Create(bg, vfs.NewNode{Parent: r.q, Name: "f", Mode: 0o600}, vfs.OpenFlags{Write: true}, true)
		r.want(nil, err)
		write(r.t, f, pattern(had, 1), 0)
		time.Sleep(3 * time.Second) // it gives its credit back
		write(r.t, f, pattern(had, 2), 0)
		want := pattern(2*had, 3)
		overtake := func(op meta.Op, do func()) {
			do()
			if op.Code() == meta.CodeReserveQuota {
				s.Around.Store(nil)
				time.Sleep(2 * time.Second) // the dirty bytes are stored
				cut.Store(true)
				g, err := r.v[1].Open(bg, f.Ino(), vfs.OpenFlags{Write: true, Sync: true})
				r.want(nil, err)
				write(r.t, g, want, 0)
				closeFile(r.t, g)
				time.AfterFunc(2*time.Second, func() { cut.Store(false) })
			}
		}
		s.Around.Store(&overtake)
		r.want(nil, f.Allocate(bg, 0, had, had))
		closeFile(r.t, f)
		r.want(nil, a.Sync(bg))
		if !bytes.Equal(load(r.t, r.v[2], f.Ino()), want) {
			r.t.Error("wrong bytes")
		}
	})
}

func TestAllocateClearsPrivileges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, _ := vfstest.NewSyncLogCluster(t, 2, 1<<30).OpenLeased(t, nil)
		f, g := create(t, v, "setuid"), create(t, v, "capable")
		defer closeFile(t, f)
		defer closeFile(t, g)
		if _, err := v.SetAttr(bg, &meta.SetAttr{Ino: f.Ino(), Valid: meta.SetMode, Mode: 0o4755}); err != nil {
			t.Fatal(err)
		}
		if err := v.SetXattr(bg, &meta.SetXattr{Ino: g.Ino(), Name: record.XattrCaps, Value: []byte("all")}); err != nil {
			t.Fatal(err)
		}
		write(t, f, pattern(9000, 1), 0)
		write(t, g, pattern(9000, 2), 0)
		allocate(t, f, vfs.FallocKeepSize, 0, 1)
		if a := lookup(t, v, honeyant.RootIno, "setuid"); a.Mode&posix.Bits != 0 {
			t.Errorf("mode %o", a.Mode)
		}
		if err := g.Allocate(posix.Keep(bg), vfs.FallocKeepSize, 0, 1); err != nil {
			t.Fatal(err)
		}
		_, err := v.GetXattr(bg, g.Ino(), record.XattrCaps)
		kindIs(t, err, honeyant.NoAttr)
	})
}

func TestAllocateBehindDirtyBytesPaysItsQuota(t *testing.T) {
	withQuota(t, record.Amount{Bytes: 100_000}, func(r *quotaRig) {
		_, f, err := r.v[0].Create(bg, vfs.NewNode{Parent: r.q, Name: "f", Mode: 0o600}, vfs.OpenFlags{Write: true}, true)
		r.want(nil, err)
		write(r.t, f, pattern(10_000, 1), 0)
		r.want(nil, f.Allocate(bg, 0, 10_000, 80_000))
		write(r.t, f, pattern(80_000, 2), 10_000) // is paid for
		r.want(honeyant.Quota, f.Allocate(bg, 0, 90_000, 10_001))
		r.want(nil, f.Allocate(bg, 0, 90_000, 10_000))
		r.want(honeyant.Quota, f.Allocate(bg, 0, 100_000, 1))
		closeFile(r.t, f)
	})
}
