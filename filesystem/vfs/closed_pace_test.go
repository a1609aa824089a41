package vfs_test

import (
	"errors"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
)

const (
	photoSize = 200_000
	mostDelay = 250 * time.Millisecond
)

var homeLine = slowLine{mbit: 12, latency: 30 * time.Millisecond}

var slowCopies = map[string]struct {
	line    slowLine
	writers int
	eager   bool
	sizes   []int
}{
	"photos":              {homeLine, 1, false, []int{photoSize}},
	"2 Mbit":              {slowLine{mbit: 2, latency: 30 * time.Millisecond}, 1, false, []int{photoSize, 100_000}},
	"tiny files":          {slowLine{mbit: 4, latency: 30 * time.Millisecond}, 1, false, []int{4000}},
	"small files":         {homeLine, 1, false, []int{20_000}},
	"large files":         {homeLine, 1, false, []int{9 << 20}},
	"all sizes":           {homeLine, 1, false, []int{30_000, 100_000, 5 << 20, 3000, photoSize, 60_000, 1 << 20}},
	"without FLUSH":       {homeLine, 1, true, []int{9 << 20}},
	"six writers":         {homeLine, 6, false, []int{photoSize, 20_000, 90_000, 1 << 20}},
	"six writers, queued": {slowLine{mbit: 12, latency: 30 * time.Millisecond, queues: true}, 6, false, []int{photoSize}},
	"slow and far":        {slowLine{mbit: 12, latency: 100 * time.Millisecond}, 1, false, []int{photoSize}},
}

// lockInTurns passes a lock between two machines. Each step is one handover.
func (r *slowRig) lockInTurns() (longest func() time.Duration) {
	ino := save(r, r.v, r.top, "lock", nil)
	other, _ := r.c.OpenLeased(r.T, nil)
	ctx, both := asThread(1<<29), []*vfs.Volume{r.v, other}
	return r.repeat(310*time.Millisecond, func(n int) {
		v, lock := both[n%2], posixLock(1, true)
		f, err := v.Open(ctx, ino, readWrite)
		if err == nil {
			err = errors.Join(v.SetLock(ctx, ino, lock, true), v.Unlock(ctx, ino, lock), f.Release(ctx, 0))
		}
		if err != nil {
			r.Error(err)
		}
	})
}

// sizeAtLeader is what a crash of the machine would leave of a file.
func (r *slowRig) sizeAtLeader(ino honeyant.Ino) int {
	reply, _, err := meta.Eval(r.c.State(), meta.Env{}, &meta.GetAttr{Volume: honeyant.MainVolume, Ino: ino})
	if err != nil {
		return -1
	}
	return int(reply.(*meta.AttrReply).Attr.Size)
}

// V22, promise 3. The line rests for one latency at each Flush, so it cannot be quite full.
func TestTheSlowWriterPays(t *testing.T) {
	ctx := asThread(1 << 29)
	bystanders := map[string]func(r *slowRig) (longest func() time.Duration){
		"fsync": func(r *slowRig) func() time.Duration {
			return r.repeat(370*time.Millisecond, func(n int) { r.put(ctx, r.plain, []int{5, photoSize}[n%2], false, true) })
		},
		"lock": (*slowRig).lockInTurns,
		"notes": func(r *slowRig) func() time.Duration {
			return r.repeat(270*time.Millisecond, func(n int) {
				size := []int{4, jobSize}[n%2]
				ino := r.put(ctx, r.plain, size, false, false)
				r.writers.Go(func() {
					time.Sleep(time.Second)
					if r.sizeAtLeader(ino) != size {
						r.Errorf("note %d is not durable after a second", n)
					}
				})
			})
		},
	}
	for name, c := range slowCopies {
		for kind, bystander := range bystanders {
			t.Run(name+"/"+kind, func(t *testing.T) {
				withSlowLine(t, c.line, func(r *slowRig) {
					longest := bystander(r)
					time.Sleep(1100 * time.Millisecond)
					alone := longest()
					r.copy(c.writers, c.eager, c.sizes...)
					time.Sleep(2 * time.Second)
					use := r.use(8 * time.Second)
					r.stop.Store(true)
					r.writers.Wait()
					r.Logf("waits %v alone, %v beside; %.0f %% of the line; %d chunks", alone, longest(), 100*use, r.chunks.Load())
					if longest() > alone+mostDelay || use < 0.75 {
						r.Fail()
					}
				})
			})
		}
	}
}

func TestAFarStoreGetsManyFilesAtOnce(t *testing.T) {
	for name, c := range map[string]struct {
		latency       time.Duration
		writers, size int
		use           float64 // one file at a time would get 6, 2, 29, 12 and 12 %
	}{
		"small files, 100 ms": {100 * time.Millisecond, 1, 30_000, 0.45},
		"small files, 300 ms": {300 * time.Millisecond, 1, 30_000, 0.25},
		"photos, 100 ms":      {100 * time.Millisecond, 1, photoSize, 0.6},
		"photos, 300 ms":      {300 * time.Millisecond, 1, photoSize, 0.4},
		"four writers":        {300 * time.Millisecond, 4, photoSize, 0.4},
	} {
		t.Run(name, func(t *testing.T) {
			withSlowLine(t, slowLine{mbit: 40, latency: c.latency}, func(r *slowRig) {
				for n := range 8 * c.writers { // until it is bulk work, each create waits for all files
					r.put(asCopier(n%c.writers), r.strict, 0, false, false)
				}
				r.copy(c.writers, false, c.size)
				time.Sleep(6 * time.Second)
				use := r.use(4 * time.Second)
				longest := r.repeat(370*time.Millisecond, func(int) { r.put(bg, r.plain, 5, false, true) })
				time.Sleep(3 * time.Second)
				r.Logf("waits %v; %.0f %% of the line; %d chunks", longest(), 100*use, r.chunks.Load())
				if longest() > max(mostDelay, 4*c.latency) || use < c.use {
					r.Fail()
				}
			})
		})
	}
}

func TestADatabaseKeepsItsPaceBesideASlowCopy(t *testing.T) {
	withSlowLine(t, slowLine{mbit: 12, latency: 10 * time.Millisecond}, func(r *slowRig) {
		f := r.create(r.plain, vfs.OpenFlags{})
		var commits atomic.Int64
		r.repeat(2*time.Millisecond, func(n int) {
			if err := writeSynced(f, someBytes[:100], n*100); err != nil {
				r.Error(err)
			}
			commits.Add(1)
		})
		time.Sleep(3 * time.Second)
		alone := commits.Swap(0)
		r.copy(1, false, photoSize)
		use := r.use(3 * time.Second)
		r.Logf("%d commits alone, %d beside; %.0f %% of the line", alone, commits.Load(), 100*use)
		if commits.Load() < alone*85/100 || use < 0.85 {
			r.Fail()
		}
	})
}

func TestTheLastUploadsOfAFileHoldNobodyUp(t *testing.T) {
	withSlowLine(t, slowLine{mbit: 1000, each: 60}, func(r *slowRig) {
		r.put(bg, r.strict, 19<<20, false, false)
		if took := r.synced(r.plain, 5); took > mostDelay {
			r.Errorf("a sync took %v", took)
		}
	})
}

func TestBulkWorkOnAQuickLineHardlyWaits(t *testing.T) {
	withSlowLine(t, slowLine{mbit: 1000, latency: 2 * time.Millisecond}, func(r *slowRig) {
		const files, each = 2000, 200 * time.Microsecond
		began := time.Now()
		for range files {
			r.put(bg, r.strict, 8000, false, false)
			time.Sleep(each)
		}
		waited := time.Since(began) - files*each
		r.Logf("waits %v; %d chunks", waited, r.chunks.Load())
		if waited > files*each/6 || r.chunks.Load() > files/50 {
			r.Fail()
		}
	})
}

// Promise 10 holds for the whole of a file whose Release comes late.
func TestAMarkerFollowsASlowFile(t *testing.T) {
	for _, eager := range []bool{false, true} {
		withSlowLine(t, homeLine, func(r *slowRig) {
			const size = 9<<20 + 1000
			r.put(bg, r.strict, 0, false, false)
			f := r.create(r.strict, vfs.OpenFlags{})
			defer f.Release(bg, 0)
			if eager && !f.WithoutFlush() {
				r.Fatal("the file needs Flush")
			}
			r.ok(r.fill(f, size))
			if !eager {
				r.ok(f.Flush(bg, 0))
			}
			mkdir(r, r.v, r.plain, "done")
			if got := r.sizeAtLeader(f.Ino()); got != size {
				r.Errorf("without Flush: %v; the leader has the marker, and %d bytes", eager, got)
			}
		})
	}
}

// An application keeps its database open, and saves an upload whose store is away.
func TestALockCarriesOnlyWhatWasWrittenWhileItWasHeld(t *testing.T) {
	for _, held := range []bool{false, true} {
		withWaiting(t, storeFaults[1], func(r *waitingRig) {
			self := uint32(os.Getpid())
			ctx, lock := asThread(self), posixLock(1, true)
			lock.PID = self
			db, upload := r.create(r.plain, vfs.OpenFlags{}), r.create(r.strict, vfs.OpenFlags{})
			defer db.Release(bg, 0)
			db.Guard(1, fence.Users{Opener: self}, func() {})
			db.Locking(lock)
			r.ok(r.v.SetLock(ctx, db.Ino(), lock, false))
			if !held {
				r.ok(r.v.Unlock(ctx, db.Ino(), lock))
			}
			r.fail()
			const outage = 10 * time.Second
			time.AfterFunc(outage, func() { r.c.Chunks.Fail(3, false) })
			began := time.Now()
			_, err := upload.WriteAt(ctx, someBytes, 0, vfs.WriteFlags{})
			r.ok(errors.Join(err, upload.Release(ctx, 0)))
			r.ok(errors.Join(r.v.SetLock(ctx, db.Ino(), lock, false), r.v.Unlock(ctx, db.Ino(), lock)))
			other, _ := r.c.OpenLeased(r.T, func(o *vfs.Options) { o.Deadline = 2 * outage })
			r.ok(errors.Join(other.SetLock(bg, db.Ino(), lock, true), other.Unlock(bg, db.Ino(), lock)))
			if took := time.Since(began); (took >= outage) != held {
				r.Errorf("written under the lock: %v; the next holder waited for %v", held, took)
			}
		})
	}
}
