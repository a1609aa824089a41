package vfs_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

// gate holds up what passes it while it is shut.
type gate struct{ opened atomic.Pointer[chan struct{}] }

func (g *gate) shut() {
	c := make(chan struct{})
	g.opened.Store(&c)
}

func (g *gate) open() { close(*g.opened.Swap(nil)) }

func (g *gate) pass(ctx context.Context) error {
	if c := g.opened.Load(); c != nil {
		select {
		case <-*c:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// lateRig is a volume whose stores, and whose way to tell the leader of its journal, can be held
// up.
type lateRig struct {
	c               *vfstest.Cluster
	v               *vfs.Volume
	stores, flushes gate
	dir             honeyant.Ino
	file            *vfs.File // in it
}

func newLateRig(t *testing.T) *lateRig {
	r := &lateRig{c: vfstest.NewSyncLogCluster(t, 3, 1<<30)}
	v, s := r.c.OpenLeased(t, func(o *vfs.Options) { o.Deadline = 30 * time.Second })
	r.v = v
	write := func(ctx context.Context, _ honeyant.ChunkID, _ int) error { return r.stores.pass(ctx) }
	r.c.Chunks.BeforeWrite.Store(&write)
	around := func(op meta.Op, do func()) {
		if op.Code() == (&meta.Flush{}).Code() {
			_ = r.flushes.pass(context.Background())
		}
		do()
	}
	s.Around.Store(&around)
	r.dir = mkdir(t, v, honeyant.RootIno, "d")
	r.file = create(t, v, "f")
	return r
}

// takes does something ten times a second while a gate is shut for 20 s, and tells how often it was
// done.
func takes(t *testing.T, g *gate, do func()) (n int) {
	t.Helper()
	for range 50 {
		began := time.Now()
		do()
		if took := time.Since(began); took > 0 {
			t.Fatalf("it took %v while all was well", took)
		}
		time.Sleep(100 * time.Millisecond)
	}
	const out = 20 * time.Second
	g.shut()
	time.AfterFunc(out, g.open)
	for began := time.Now(); time.Since(began) < out; n++ {
		do()
		time.Sleep(100 * time.Millisecond)
	}
	return n
}

// Rule 20: while what was written cannot be stored, or the leader is not told of it, no more is
// taken in than what comes in two intervals. The writer goes on when the way is free, and nothing
// is lost. The same holds for names.
func TestWritersWaitForWhatIsLate(t *testing.T) {
	for name, tc := range map[string]struct {
		gate  func(*lateRig) *gate
		names bool
	}{
		"Stores":        {func(r *lateRig) *gate { return &r.stores }, false},
		"Leader":        {func(r *lateRig) *gate { return &r.flushes }, false},
		"LeaderOfNames": {func(r *lateRig) *gate { return &r.flushes }, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newLateRig(t)
				var data []byte
				made := 0
				taken := takes(t, tc.gate(r), func() {
					if tc.names {
						mkdir(t, r.v, r.dir, fmt.Sprint(made))
						made++
						return
					}
					p := pattern(10_000, len(data))
					write(t, r.file, p, int64(len(data)))
					data = append(data, p...)
				})
				if taken < 10 || taken > 25 { // what came in up to 1 s before counts, too
					t.Errorf("%d were taken", taken)
				}
				if err := r.v.Sync(bg); err != nil {
					t.Error(err)
				}
				if got := readAll(t, r.file); !bytes.Equal(got, data) {
					t.Errorf("%d bytes of %d", len(got), len(data))
				}
				if got := len(names(t, r.v, r.dir)); got != made {
					t.Errorf("%d names of %d", got, made)
				}
				closeFile(t, r.file)
			})
		})
	}
}

// Who waits because others are late stands in nobody's way, and not for ever.
func TestWaitingWritersHoldNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newLateRig(t)
		other, _ := r.c.OpenLeased(t, nil)
		quiet := save(t, r.v, r.dir, "quiet", pattern(10_000, 1))
		if err := r.v.Sync(bg); err != nil {
			t.Fatal(err)
		}
		r.stores.shut()
		write(t, r.file, pattern(10_000, 2), 0)
		time.Sleep(3 * time.Second)

		f, err := r.v.Open(bg, quiet, readWrite)
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		waited := make(chan error)
		go func() {
			ctx, cancel := context.WithTimeout(bg, 5*time.Second)
			defer cancel()
			_, err := f.WriteAt(ctx, []byte("late"), 0, vfs.WriteFlags{})
			waited <- err
		}()
		synctest.Wait()
		if _, err := f.WriteAt(bg, []byte("mapped"), 0, vfs.WriteFlags{Cached: true}); err != nil || time.Since(began) > 0 {
			t.Errorf("a page that the kernel writes back: %v, %v", time.Since(began), err)
		}
		if _, err := r.v.SetAttr(bg, &meta.SetAttr{Ino: quiet, Valid: meta.SetSize}); err != nil || time.Since(began) > 0 {
			t.Errorf("a truncation: %v, %v", time.Since(began), err)
		}
		if a, err := other.Lookup(bg, r.dir, "quiet"); err != nil || a.Size != 0 || time.Since(began) > time.Second {
			t.Errorf("a look from elsewhere: %d bytes, %v, %v", a.Size, time.Since(began), err)
		}
		if err := <-waited; !errors.Is(err, honeyant.Unavailable) || time.Since(began) != 5*time.Second {
			t.Errorf("the writer: %v, %v", time.Since(began), err)
		}
		r.stores.open()
		closeFile(t, f)
		closeFile(t, r.file)
	})
}

// slowLink carries chunks one after the other, so many bytes a second, or pieces of all of them in
// turn.
func slowLink(rate int64, inTurn bool) *func(context.Context, honeyant.ChunkID, int) error {
	link := make(chan struct{}, 1)
	transfer := func(ctx context.Context, _ honeyant.ChunkID, n int) error {
		piece := n
		if inTurn {
			piece = 64 << 10
		}
		for ; n > 0; n -= piece {
			select {
			case link <- struct{}{}:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
			time.Sleep(time.Duration(float64(min(n, piece)) / float64(rate) * float64(time.Second)))
			<-link
		}
		return nil
	}
	return &transfer
}

// Small files that are saved while a large one is copied arrive before it. That says nothing of how
// much the link carries.
func TestSmallFilesBesideALargeOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 4<<30)
		v, _ := c.OpenLeased(t, func(o *vfs.Options) { o.Deadline, o.WriteMemory = 30*time.Second, 128<<20 })
		c.Chunks.BeforeWrite.Store(slowLink(600_000, true))
		f := create(t, v, "large")
		copied := make(chan struct{})
		go func() {
			defer close(copied)
			for off := 0; off < 60<<20; off += 1 << 20 {
				write(t, f, pattern(1<<20, off), int64(off))
			}
		}()
		for n := 0; ; n++ {
			select {
			case <-copied:
				if err := f.Fsync(bg, false); err != nil {
					t.Error(err)
				}
				closeFile(t, f)
				return
			case <-time.After(2 * time.Second):
			}
			began := time.Now()
			save(t, v, honeyant.RootIno, fmt.Sprint(n), pattern(5000, n))
			if took := time.Since(began); took > 100*time.Millisecond {
				t.Errorf("saving a small file took %v", took)
			}
		}
	})
}

// Nor does it lose any of many files that are made faster than it carries them.
func TestManyFilesOverASlowLink(t *testing.T) {
	for _, size := range []int{3 << 10, 60 << 10, 1 << 20} {
		synctest.Test(t, func(t *testing.T) {
			c := vfstest.NewSyncLogCluster(t, 3, 4<<30)
			v, _ := c.OpenLeased(t, func(o *vfs.Options) { o.Deadline, o.WriteMemory = 30*time.Second, 128<<20 })
			c.Chunks.BeforeWrite.Store(slowLink(1<<20, false))
			for n := range 150 << 20 / size {
				if n == 2000 {
					break
				}
				save(t, v, honeyant.RootIno, fmt.Sprint(n), pattern(size, n))
			}
			if err := v.Sync(bg); err != nil {
				t.Errorf("files of %d bytes: %v", size, err)
			}
		})
	}
}

// A link that is slow but works is never idle for want of bytes: neither a program that writes as
// fast as it can, nor one that is hardly faster than the link, is held back longer than it takes to
// store what is on its way.
func TestSlowLinksAreKeptBusy(t *testing.T) {
	for _, tc := range []struct {
		rate, memory int64   // of the link in bytes a second, and for writing
		program      float64 // how much faster than the link it writes; 0: as fast as it can
	}{
		{100 << 20, 8 << 20, 0}, {100 << 20, 256 << 20, 0}, {4 << 20, 8 << 20, 0}, {1 << 20, 8 << 20, 0}, {1 << 20, 24 << 20, 0},
		{1 << 20, 128 << 20, 0}, {1 << 19, 32 << 20, 0}, {4 << 20, 64 << 20, 1.2}, {4 << 20, 64 << 20, 2}, {1 << 20, 64 << 20, 1.2}, {1 << 20, 8 << 20, 3},
	} {
		t.Run(fmt.Sprintf("%d-%d-%v", tc.rate>>10, tc.memory>>20, tc.program), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := vfstest.NewSyncLogCluster(t, 3, 4<<30)
				v, _ := c.OpenLeased(t, func(o *vfs.Options) { o.Deadline, o.WriteMemory = 30*time.Second, tc.memory })
				c.Chunks.BeforeWrite.Store(slowLink(tc.rate, false))
				c.Chunks.Discard(true)
				f := create(t, v, "f")
				size := min(60*tc.rate, 1<<30)
				ideal := time.Duration(size/tc.rate) * time.Second
				p := make([]byte, 128<<10)
				began := time.Now()
				for off := int64(0); off < size; off += int64(len(p)) {
					write(t, f, p, off)
					if tc.program > 0 {
						time.Sleep(time.Duration(float64(len(p)) / float64(tc.rate) / tc.program * float64(time.Second)))
					}
				}
				if err := f.Fsync(bg, false); err != nil {
					t.Fatal(err)
				}
				if took := time.Since(began); took > ideal*105/100+time.Second {
					t.Errorf("%v for what the link carries in %v", took, ideal)
				}
				closeFile(t, f)
			})
		})
	}
}
