package vfs_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
)

// keptRig has a large file with a record lock of machine 0, and notes what its front end is told.
type keptRig struct {
	*lockRig
	drops atomic.Int32
	twins atomic.Bool
}

var keptLock = rangeLock(1, true, 100, 199)

func withKeptLock(t *testing.T, test func(r *keptRig)) {
	withLocks(t, 2, func(rig *lockRig) {
		r := &keptRig{lockRig: rig}
		r.v[0].KeepPages(func(_ context.Context, _ honeyant.Ino, compare bool) error {
			r.drops.Add(1)
			r.twins.Store(compare)
			return nil
		}, func(context.Context, honeyant.Ino) error { return nil })
		r.change(32 << 20)
		r.lock(0, keptLock)
		time.Sleep(4 * time.Second)
		test(r)
	})
}

// change writes a byte, which the other machine must then see.
func (r *keptRig) change(at int64) {
	f := open(r.t, r.v[0], "f", readWrite)
	defer f.Release(bg, 0)
	write(r.t, f, []byte{1}, at)
	if err := f.Fsync(bg, false); err != nil {
		r.t.Fatal(err)
	}
	if a, err := r.v[1].GetAttr(bg, r.ino); err != nil || int64(a.Size) != at+1 {
		r.t.Errorf("the other machine sees %d bytes, want %d: %v", a.Size, at+1, err)
	}
}

func (r *keptRig) wantTwins(when string, want bool) {
	r.t.Helper()
	if r.twins.Load() != want {
		r.t.Errorf("%s: twins are %v", when, !want)
	}
}

func TestARestingLockKeepsItsPages(t *testing.T) {
	withKeptLock(t, func(r *keptRig) {
		r.drops.Store(0)
		for n := range int64(100) { // more extents than a lease carries
			r.change((33 + n) << 20)
			time.Sleep(200 * time.Millisecond)
		}
		r.wantTwins("beside a reader", false)
		if n := r.drops.Load(); n > 0 {
			r.t.Errorf("the pages were dropped %d times", n)
		}
		r.unlock(0, keptLock)
		if r.drops.Load() == 0 {
			r.t.Error("the unlock has returned before the pages were written back")
		}
	})
}

func TestARestingLockYieldsToOtherRecords(t *testing.T) {
	withKeptLock(t, func(r *keptRig) {
		other := rangeLock(2, true, 200, 299)
		for _, block := range []bool{false, true} {
			r.wantTwins("alone", false)
			began := time.Now()
			err := r.v[1].SetLock(bg, r.ino, other, block)
			if took := time.Since(began); err != nil || took > 300*time.Millisecond {
				r.t.Errorf("another record is locked after %v: %v", took, err)
			}
			r.wantTwins("at the other lock", true)
			time.Sleep(10 * time.Second)
			r.wantTwins("beside the other lock", true)
			r.unlock(1, other)
			time.Sleep(65 * time.Second)
		}
		r.wantTwins("alone again", false)
		free, conflict, err := r.v[1].GetLock(bg, r.ino, posixLock(2, true))
		if err != nil || free || conflict.Start != keptLock.Start {
			r.t.Errorf("F_GETLK finds %+v: %v", conflict, err)
		}
	})
}

func TestARestingLockYieldsToChangesWithoutALock(t *testing.T) {
	writes := func(flags vfs.OpenFlags) func(*keptRig) error {
		return func(r *keptRig) error {
			for range 5 { // an appender asks for the lease
				closeFile(r.t, open(r.t, r.v[1], "f", flags))
			}
			f := open(r.t, r.v[1], "f", flags)
			defer f.Release(bg, 0)
			write(r.t, f, []byte{2}, 200)
			return f.Fsync(bg, false)
		}
	}
	for name, change := range map[string]func(*keptRig) error{
		"write":  writes(readWrite),
		"append": writes(vfs.OpenFlags{Write: true, Append: true}),
		"truncate": func(r *keptRig) error {
			_, err := r.v[1].SetAttr(bg, &meta.SetAttr{Ino: r.ino, Valid: meta.SetSize, Size: 20 << 20})
			return err
		},
	} {
		withKeptLock(t, func(r *keptRig) {
			for range 2 {
				r.wantTwins("before the "+name, false)
				began := time.Now()
				err := change(r)
				if took := time.Since(began); err != nil || took > 300*time.Millisecond {
					r.t.Errorf("the %s ends after %v: %v", name, took, err)
				}
				r.wantTwins("after the "+name, true)
				time.Sleep(time.Minute)
			}
		})
	}
}

func TestAKeeperThatHangsHoldsAWriterUpOnce(t *testing.T) {
	withKeptLock(t, func(r *keptRig) {
		hang := func(ctx context.Context, _ honeyant.Ino, _ bool) error {
			<-ctx.Done()
			return ctx.Err()
		}
		stop := r.v[0].KeepPages(hang, func(context.Context, honeyant.Ino) error { return nil })
		f, began := open(r.t, r.v[1], "f", readWrite), time.Now()
		write(r.t, f, []byte{2}, 200)
		time.Sleep(5 * time.Second) // calls have a deadline of 10 s here
		for range 3 {
			write(r.t, f, []byte{3}, 200)
			if err := f.Fsync(bg, false); err != nil {
				r.t.Error(err)
			}
		}
		if took := time.Since(began); took > 12*time.Second {
			r.t.Errorf("the writes take %v", took)
		}
		closeFile(r.t, f)
		stop()
		time.Sleep(time.Minute)
	})
}
