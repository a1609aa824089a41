package vfs_test

// The rig for copies over a line that is slow or far, but works. Its clock is virtual, so each wait
// is exact and has no other cause.

import (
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
	"github.com/honeyant/honeyant/internal/syncx"
)

// slowLine leads to the store of the policy onlyThird.
type slowLine struct {
	mbit    float64
	latency time.Duration
	queues  bool    // uploads go one after the other; else they share the line
	each    float64 // Mbit/s of one upload, if that is less
}

func timeAt(mbit float64, bytes int) time.Duration {
	return time.Duration(float64(bytes) * 8 / mbit * float64(time.Microsecond))
}

type slowRig struct {
	*waitingRig
	line    slowLine
	sending syncx.Turn
	carried atomic.Int64 // bytes
	chunks  atomic.Int64
	stop    atomic.Bool
	files   atomic.Int64
}

func withSlowLine(t *testing.T, line slowLine, test func(*slowRig)) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 64<<30)
		r := &slowRig{waitingRig: &waitingRig{T: t, Chunks: c.Chunks, c: c}, line: line, sending: syncx.New(1)}
		r.v, _ = c.OpenLeased(t, func(o *vfs.Options) { o.Chunks, o.Deadline, o.WriteMemory = r, 30*time.Second, 16<<20 })
		r.top = mkdir(t, r.v, honeyant.RootIno, "top")
		r.strict, r.plain = r.dir("photos", onlyThird), mkdir(t, r.v, r.top, "plain")
		time.Sleep(time.Minute) // until then the policy counts as a use by another machine
		defer func() {
			r.stop.Store(true)
			r.writers.Wait()
			r.ok(r.v.Sync(bg))
		}()
		test(r)
	})
}

// Write implements vfs.Chunks.
func (r *slowRig) Write(ctx context.Context, id honeyant.ChunkID, data []byte, targets []honeyant.StoreID,
	next func([]honeyant.StoreID) (honeyant.StoreID, bool)) (honeyant.ChunkRef, error) {
	if len(targets) == 1 {
		r.chunks.Add(1)
		r.send(len(data))
	}
	return r.Chunks.Write(ctx, id, data, targets, next)
}

func (r *slowRig) send(bytes int) {
	piece := int(r.line.mbit * 250) // 2 ms
	if r.line.queues {
		piece = bytes
	}
	for ; bytes > 0; bytes -= piece {
		n := min(bytes, piece)
		_ = r.sending.Take(bg)
		time.Sleep(timeAt(r.line.mbit, n))
		r.carried.Add(int64(n))
		r.sending.Give()
		if r.line.each > 0 {
			time.Sleep(timeAt(r.line.each, n))
		}
	}
	time.Sleep(r.line.latency)
}

var someBytes = pattern(128<<10, 1)

// put makes a file as cp does on a mount. With eager it does without Flush whenever it may.
func (r *slowRig) put(ctx context.Context, dir honeyant.Ino, size int, eager, sync bool) honeyant.Ino {
	node := vfs.NewNode{Parent: dir, Name: fmt.Sprint("p", r.files.Add(1)), Mode: 0o644}
	_, f, err := r.v.Create(ctx, node, vfs.OpenFlags{Write: true}, dir == r.strict)
	if err != nil {
		r.Error(err)
		return 0
	}
	eager = (eager || r.v.InBulkWork(ctx)) && f.WithoutFlush()
	for at := 0; at < size && err == nil; at += len(someBytes) {
		_, err = f.WriteAt(ctx, someBytes[:min(size-at, len(someBytes))], int64(at), vfs.WriteFlags{})
	}
	if sync {
		err = errors.Join(err, f.Fsync(ctx, false))
	}
	if !eager {
		err = errors.Join(err, f.Flush(ctx, 0))
	}
	err = errors.Join(err, f.Release(ctx, 0))
	if err != nil {
		r.Error(err)
	}
	return f.Ino()
}

// repeat runs a program until the test ends, and returns the time of its longest step so far.
func (r *slowRig) repeat(pause time.Duration, step func(n int)) (longest func() time.Duration) {
	const mostSteps = 3000
	var most atomic.Int64
	r.writers.Go(func() {
		for n := 0; n < mostSteps && !r.stop.Load(); n++ {
			began := time.Now()
			step(n)
			most.Store(max(most.Load(), int64(time.Since(began))))
			time.Sleep(pause)
		}
	})
	return func() time.Duration { return time.Duration(most.Load()) }
}

func asCopier(n int) context.Context { return asThread(uint32(1<<30 + n)) }

// copy starts programs that copy files of these sizes in turn.
func (r *slowRig) copy(writers int, eager bool, sizes ...int) {
	for w := range writers {
		ctx := asCopier(w)
		r.repeat(100*time.Microsecond, func(n int) { r.put(ctx, r.strict, sizes[(n+w)%len(sizes)], eager, false) })
	}
}

// use returns the share of the line that is used in the next time.
func (r *slowRig) use(d time.Duration) float64 {
	before := r.carried.Load()
	time.Sleep(d)
	return float64(timeAt(r.line.mbit, int(r.carried.Load()-before))) / float64(d)
}

// proveQuick shows a volume that its stores take no time. Its next closes then do not wait, even if
// the stores have become slow.
func proveQuick(t *testing.T, v *vfs.Volume, dir honeyant.Ino) {
	t.Helper()
	_, f, err := v.Create(bg, vfs.NewNode{Parent: dir, Name: "quick", Mode: 0o644}, readWrite, true)
	if err != nil {
		t.Fatal(err)
	}
	write(t, f, pattern(256<<10, 1), 0)
	err = errors.Join(v.Sync(bg), f.Release(bg, 0), v.Unlink(bg, dir, "quick"), v.Sync(bg))
	if err != nil {
		t.Fatal(err)
	}
}
