package vfs_test

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

// lockThrough takes a lock as a mount does.
func lockThrough(t *testing.T, v *vfs.Volume, f *vfs.File) {
	t.Helper()
	f.Guard(1, fence.Users{}, func() {})
	lock := posixLock(1, true)
	lock.PID = 0
	f.Locking(lock)
	if err := v.SetLock(f.Through(bg), f.Ino(), lock, false); err != nil {
		t.Fatal(err)
	}
}

// nextSession ends a volume's session and gives it another.
func nextSession(t *testing.T, c *vfstest.Cluster, v *vfs.Volume) {
	t.Helper()
	_, err := meta.Do(bg, c.Leader.Direct(), &meta.CloseSession{Session: v.Session()})
	if err == nil {
		err = v.Reset(bg, c.NewSession(t))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// stallUploads makes uploads wait until the result is called.
func stallUploads(c *vfstest.Cluster) (resume func()) {
	gate := make(chan struct{})
	stall := func(context.Context, honeyant.ChunkID, int) error { <-gate; return nil }
	c.Chunks.BeforeWrite.Store(&stall)
	return func() { close(gate) }
}

func TestWaitingWriteEndsWithItsLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		v := c.Open(t, func(o *vfs.Options) { o.WriteMemory = buffers.MinPool })
		f := create(t, v, "f")
		lockThrough(t, v, f)
		resume := stallUploads(c)
		ended := make(chan error)
		go func() {
			_, err := f.WriteAt(bg, pattern(1<<20, 1), 0, vfs.WriteFlags{}) // waits for buffers
			ended <- err
		}()
		synctest.Wait()
		nextSession(t, c, v)
		resume()
		kindIs(t, <-ended, honeyant.Unavailable)
		time.Sleep(time.Minute)
		if got := readAll(t, open(t, c.Open(t, nil), "f", readWrite)); len(got) > 0 {
			t.Errorf("%d bytes landed after the lock was lost", len(got))
		}
	})
}

func TestMappedPagesStayOutWhileAFencedFileIsOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		v := c.Open(t, nil)
		f := create(t, v, "f")
		lockThrough(t, v, f)
		other := open(t, v, "f", readWrite)
		nextSession(t, c, v)
		write(t, other, []byte("its own"), 0)
		_, err := other.WriteAt(bg, []byte("page"), 0, vfs.WriteFlags{Cached: true})
		kindIs(t, err, honeyant.Unavailable)
		closeFile(t, f)
		if _, err := other.WriteAt(bg, []byte("page"), 0, vfs.WriteFlags{Cached: true}); err != nil {
			t.Error(err)
		}
	})
}

// A grant that arrives after its session has ended is none.
func TestLateGrantIsAskedForAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s, v := openSlow(t)
		f := create(t, v, "f")
		s.after = func(op meta.Op) {
			if _, ok := op.(*meta.Lock); ok {
				s.after = nil
				nextSession(t, c, v)
			}
		}
		lockThrough(t, v, f)
		kindIs(t, c.Open(t, nil).SetLock(bg, f.Ino(), posixLock(2, true), false), honeyant.Conflict)
	})
}

// A call that began under one session must take no lock under the next. Its program is told EIO,
// and nothing would release that lock.
func TestFencedCallLeavesNoLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s, v := openSlow(t)
		f := create(t, v, "f")
		lockThrough(t, v, f)
		reply, ended := make(chan struct{}), make(chan error)
		s.after = func(op meta.Op) {
			if _, ok := op.(*meta.Lock); ok {
				<-reply
			}
		}
		for range 2 { // the second waits behind the first
			go func() { ended <- v.SetLock(f.Through(bg), f.Ino(), posixLock(1, true), false) }()
			synctest.Wait()
		}
		nextSession(t, c, v)
		close(reply)
		kindIs(t, <-ended, honeyant.Unavailable)
		kindIs(t, <-ended, honeyant.Unavailable)
		if err := c.Open(t, nil).SetLock(bg, f.Ino(), posixLock(2, true), false); err != nil {
			t.Error(err)
		}
	})
}

// The buffers of an upload stay in use after its session has ended. The next daemon would take
// them for writes of the session that it resumes.
func TestBytesOfADeadSessionAreNotRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		arena, err := buffers.NewArena(8 << 20)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = arena.Close() }) // after the volume
		restorable := func() int {
			fd, err := unix.Dup(int(arena.File().Fd()))
			if err != nil {
				t.Fatal(err)
			}
			left, err := handover.LoadBytes(os.NewFile(uintptr(fd), "arena"))
			if err != nil {
				t.Fatal(err)
			}
			defer left.Close()
			return len(left.Runs)
		}
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		v := c.Open(t, func(o *vfs.Options) { o.Arena = arena })
		defer stallUploads(c)()
		write(t, create(t, v, "f"), pattern(1<<20, 1), 0)
		time.Sleep(2 * time.Second)
		before := restorable()
		nextSession(t, c, v)
		if after := restorable(); before == 0 || after != 0 {
			t.Errorf("%d runs to restore before the end of the session, %d after it", before, after)
		}
	})
}
