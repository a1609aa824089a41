package vfs_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/record"
)

// storeFault is a way in which store 3 fails, and a policy that cannot do without it.
type storeFault struct {
	name   string
	policy honeyant.Policy
	hangs  bool // else it refuses
}

var (
	threeCopies = honeyant.Policy{Copies: 3, MinCopies: 3}
	onlyThird   = honeyant.Policy{Copies: 1, Placement: honeyant.PlacePinned, Pinned: []honeyant.StoreID{3}}
	storeFaults = []storeFault{{"dead", threeCopies, false}, {"pinned", onlyThird, false}, {"hanging", onlyThird, true}}
)

// waitingRig is a machine with the directories top/strict, which needs store 3, and top/plain.
type waitingRig struct {
	*testing.T
	vfs.Chunks
	fault              storeFault
	c                  *vfstest.Cluster
	v                  *vfs.Volume
	top, strict, plain honeyant.Ino

	hang     gate
	attempts atomic.Int64 // under the strict policy
	writers  sync.WaitGroup
	accepted sync.Map // inode -> bytes
	made     int
}

// withWaiting runs a test. Afterwards it mends the store, and checks every accepted byte.
func withWaiting(t *testing.T, fault storeFault, test func(*waitingRig)) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 4<<30)
		r := &waitingRig{T: t, Chunks: c.Chunks, fault: fault, c: c}
		r.v, _ = c.OpenLeased(t, func(o *vfs.Options) { o.Chunks, o.Deadline, o.SpaceWait = r, 30*time.Second, 5*time.Second })
		r.top = mkdir(t, r.v, honeyant.RootIno, "top")
		r.strict, r.plain = r.dir("strict", fault.policy), mkdir(t, r.v, r.top, "plain")
		test(r)
		r.mend()
		other, _ := c.OpenLeased(t, nil)
		for ino, data := range r.accepted.Range {
			if got := load(t, other, ino.(honeyant.Ino)); !slices.Equal(got, data.([]byte)) {
				t.Fatalf("inode %d has %d bytes, not the %d that were accepted", ino, len(got), len(data.([]byte)))
			}
		}
		if s := r.v.Stats(); s.LostWrites != 0 || s.WriteMemory != 0 {
			t.Errorf("%d losses, %d bytes in buffers", s.LostWrites, s.WriteMemory)
		}
		r.ok(metatest.Sound(c.State()))
	})
}

func (r *waitingRig) ok(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// Write implements vfs.Chunks.
func (r *waitingRig) Write(ctx context.Context, id honeyant.ChunkID, data []byte, targets []honeyant.StoreID,
	next func([]honeyant.StoreID) (honeyant.StoreID, bool)) (honeyant.ChunkRef, error) {
	if len(targets) != 2 {
		r.attempts.Add(1)
		if err := r.hang.pass(ctx); err != nil {
			return honeyant.ChunkRef{}, err
		}
	}
	return r.Chunks.Write(ctx, id, data, targets, next)
}

// dir makes a directory with a policy.
func (r *waitingRig) dir(name string, policy honeyant.Policy) honeyant.Ino {
	dir := mkdir(r, r.v, r.top, name)
	r.ok(r.v.Sync(bg))
	r.setPolicy(dir, policy)
	time.Sleep(6 * time.Second)
	return dir
}

func (r *waitingRig) setPolicy(dir honeyant.Ino, policy honeyant.Policy) {
	_, err := meta.Do(bg, r.c.Leader.Direct(), &meta.SetPolicy{Volume: honeyant.MainVolume, Ino: dir, Policy: policy})
	r.ok(err)
}

// fail makes store 3 fail. The map does not show that.
func (r *waitingRig) fail() {
	if r.fault.hangs {
		r.hang.shut()
	} else {
		r.c.Chunks.Fail(3, true)
	}
}

func (r *waitingRig) mend() {
	if r.hang.opened.Load() != nil {
		r.hang.open()
	}
	r.c.Chunks.Fail(3, false)
	r.c.SetDown(3, false)
	r.writers.Wait()
	r.ok(r.v.Sync(bg))
}

func (r *waitingRig) create(dir honeyant.Ino, flags vfs.OpenFlags) *vfs.File {
	r.made++
	flags.Write = true
	_, f, err := r.v.Create(bg, vfs.NewNode{Parent: dir, Name: fmt.Sprint("f", r.made), Mode: 0o644}, flags, true)
	r.ok(err)
	return f
}

// fill writes up to size bytes, and returns the first error.
func (r *waitingRig) fill(f *vfs.File, size int) (err error) {
	data, done := pattern(size, int(f.Ino())), 0
	for n := 0; done < size && err == nil; done += n {
		n, err = f.WriteAt(bg, data[done:min(size, done+128<<10)], int64(done), vfs.WriteFlags{})
	}
	r.accepted.Store(f.Ino(), data[:done])
	return err
}

// leave starts programs that write files, and do not mind if that fails.
func (r *waitingRig) leave(dir honeyant.Ino, files, size int) {
	var all []*vfs.File
	for range files { // first, since a create may wait for the files that were closed before
		all = append(all, r.create(dir, vfs.OpenFlags{}))
	}
	for _, f := range all {
		r.writers.Go(func() {
			_ = r.fill(f, size)
			_ = f.Release(bg, 0)
		})
	}
	synctest.Wait()
}

// synced returns how long it takes to write and sync a new file.
func (r *waitingRig) synced(dir honeyant.Ino, size int) time.Duration {
	r.Helper()
	began := time.Now()
	f := r.create(dir, vfs.OpenFlags{})
	r.ok(errors.Join(r.fill(f, size), f.Fsync(bg, false), f.Release(bg, 0)))
	return time.Since(began)
}

// standBy writes in top/plain for longer than two deadlines. Those files may wait once.
func (r *waitingRig) standBy() {
	r.Helper()
	var waits []time.Duration
	for i := range 12 {
		size := []int{20_000, 1000, 200_000}[i%3]
		if i == 2 {
			size = 9 << 20 // more than the write buffer
		}
		if took := r.synced(r.plain, size); took > 100*time.Millisecond {
			waits = append(waits, took)
		}
		time.Sleep(5900 * time.Millisecond)
	}
	if len(waits) > 1 || len(waits) == 1 && waits[0] >= 5*time.Second {
		r.Errorf("other files waited for %v", waits)
	}
}

func (r *waitingRig) setQuota(bytes int64) {
	r.ok(r.v.Sync(bg))
	_, err := r.c.Leader.Direct().Do(bg, &meta.SetQuota{Volume: honeyant.MainVolume, Ino: r.top, Limit: record.Amount{Bytes: bytes}})
	r.ok(err)
	time.Sleep(2 * time.Second)
}

// V19, promise 4.
func TestWaitingFilesHoldNothing(t *testing.T) {
	for _, fault := range storeFaults {
		for _, load := range []struct {
			files, size int
			quota       bool
		}{{40, 20_000, false}, {20, 200_000, false}, {3, 4 << 20, false}, {1500, 5000, true}, {3, 4 << 20, true}} {
			t.Run(fmt.Sprintf("%s/%v", fault.name, load), func(t *testing.T) {
				withWaiting(t, fault, func(r *waitingRig) {
					if load.quota {
						r.setQuota(1 << 30)
					}
					r.fail()
					r.leave(r.strict, load.files, load.size)
					r.standBy()
					if n := r.attempts.Load(); n > 200 {
						r.Errorf("%d attempts in 70 s", n)
					}
				})
			})
		}
	}
}

// Each policy that fails takes what memory it gets, and must still leave some.
func TestSeveralPoliciesWait(t *testing.T) {
	withWaiting(t, storeFaults[0], func(r *waitingRig) {
		dirs := []honeyant.Ino{r.strict, r.dir("pinned", onlyThird), r.dir("four", honeyant.Policy{Copies: 4, MinCopies: 3})}
		r.fail()
		for _, dir := range dirs {
			r.leave(dir, 2, 5<<20)
			time.Sleep(3 * time.Second)
		}
		r.standBy()
		if used := r.v.Stats().WriteMemory; used > 17<<20 {
			r.Errorf("%d bytes in buffers", used)
		}
	})
}

func TestTinyFilesPassThoseThatWait(t *testing.T) {
	withWaiting(t, storeFaults[0], func(r *waitingRig) {
		r.fail()
		for range 100 { // they share packs
			r.leave(r.strict, 1, 60_000)
			r.leave(r.strict, 1, 2000)
		}
		time.Sleep(3 * time.Second)
		if flying := r.v.Stats().FlyingBytes; flying != 100*60_000 {
			r.Errorf("%d bytes wait", flying)
		}
		if took := r.synced(r.strict, 3000); took > 0 {
			r.Errorf("it took %v", took)
		}
	})
}

// Promise 3: under the policy that fails, no more is accepted.
func TestWaitingPolicyAcceptsNoMore(t *testing.T) {
	withWaiting(t, storeFaults[0], func(r *waitingRig) {
		r.fail()
		r.leave(r.strict, 1, 20_000)
		time.Sleep(3 * time.Second)
		r.leave(r.strict, 10, 20_000)
		time.Sleep(20 * time.Second)
		if s := r.v.Stats(); s.FlyingBytes+s.DirtyBytes != 20_000 {
			r.Errorf("%+v", s)
		}
	})
}

func TestNewPolicyEndsTheWait(t *testing.T) {
	withWaiting(t, storeFaults[0], func(r *waitingRig) {
		r.fail()
		r.leave(r.strict, 100, 30_000)
		time.Sleep(5 * time.Second)
		r.setPolicy(r.strict, honeyant.Policy{Copies: 2})
		time.Sleep(35 * time.Second)
		if flying := r.v.Stats().FlyingBytes; flying != 0 {
			r.Errorf("%d bytes wait", flying)
		}
	})
}

// Writers that wait for a machine which is down do not make the others' close wait.
func TestWaitingWritersMakeSpaceNoScarcer(t *testing.T) {
	withWaiting(t, storeFaults[0], func(r *waitingRig) {
		r.c.SetDown(3, true)
		r.leave(r.strict, 1, 20_000)
		f := r.create(r.plain, vfs.OpenFlags{})
		r.ok(r.fill(f, 20_000))
		time.Sleep(200 * time.Millisecond)
		closeFile(r, f)
		if dirty := r.v.Stats().DirtyBytes; dirty != 20_000 {
			r.Errorf("%d bytes are dirty after the close", dirty)
		}
	})
}

// A write that waits has paid already.
func TestWaitingWriteHoldsNoQuotaTurn(t *testing.T) {
	withWaiting(t, storeFaults[0], func(r *waitingRig) {
		r.setQuota(1 << 30)
		r.fail()
		f := r.create(r.strict, vfs.OpenFlags{Sync: true})
		r.writers.Go(func() {
			_, _ = f.WriteAt(bg, pattern(20_000, 1), 0, vfs.WriteFlags{})
			_ = f.Release(bg, 0)
		})
		r.standBy()
	})
}

// What waits stays reserved, for longer than a credit lasts. Nothing else does.
func TestQuotaCountsWaitingFiles(t *testing.T) {
	withWaiting(t, storeFaults[0], func(r *waitingRig) {
		const limit, size = 4_000_000, 100_000
		r.setQuota(limit)
		r.fail()
		r.leave(r.strict, 10, size)
		for range 5 {
			time.Sleep(3 * time.Second)
			if took := r.synced(r.plain, size); took > 0 {
				r.Errorf("it took %v", took)
			}
		}
		time.Sleep(11 * time.Minute)
		other, _ := r.c.OpenLeased(r, nil)
		_, f, err := other.Create(bg, vfs.NewNode{Parent: r.plain, Name: "rest", Mode: 0o644}, readWrite, true)
		r.ok(err)
		used := 15 * size
		for ; err == nil; used += size {
			_, err = f.WriteAt(bg, make([]byte, size), int64(used-15*size), vfs.WriteFlags{})
		}
		closeFile(r, f)
		kindIs(r.T, err, honeyant.Quota)
		used -= size
		if used != limit {
			r.Errorf("%d bytes were accepted", used)
		}
	})
}

// A lease that is recalled together with those of waiting files goes back without them.
func TestWaitingFilesHoldNoOtherLease(t *testing.T) {
	for _, fault := range storeFaults {
		withWaiting(t, fault, func(r *waitingRig) {
			other, _ := r.c.OpenLeased(r, nil)
			f := r.create(r.plain, vfs.OpenFlags{})
			defer closeFile(r, f)
			r.fail()
			r.leave(r.strict, 10, 20_000)
			time.Sleep(2 * time.Second)
			r.ok(r.fill(f, 20_000))
			var recalls sync.WaitGroup
			defer recalls.Wait()
			recalls.Go(func() { // a snapshot recalls all leases at once
				ctx, cancel := context.WithTimeout(bg, 10*time.Second)
				defer cancel()
				_, _ = r.c.Leader.Direct().Do(ctx, &meta.OpenView{Volume: honeyant.MainVolume, Path: []string{"top"}})
			})
			synctest.Wait()
			began := time.Now()
			if got := load(r, other, f.Ino()); len(got) != 20_000 || time.Since(began) >= 5*time.Second {
				r.Errorf("%s: %d bytes after %v", fault.name, len(got), time.Since(began))
			}
		})
	}
}

func TestWaitingFilesHoldNoSyncLog(t *testing.T) {
	withWaiting(t, storeFaults[0], func(r *waitingRig) {
		syncs := func(f *vfs.File) (chunks int64) {
			before := r.c.Chunks.Writes.Load()
			for n := range 10 {
				r.ok(writeSynced(f, pattern(5000, n), n*5000))
			}
			return r.c.Chunks.Writes.Load() - before
		}
		var logged []*vfs.File
		for range 16 {
			logged = append(logged, r.create(r.strict, vfs.OpenFlags{}))
			syncs(logged[len(logged)-1])
		}
		r.c.SetDown(3, true)
		time.Sleep(15 * time.Second)
		f := r.create(r.plain, vfs.OpenFlags{})
		if chunks := syncs(f); chunks == 10 {
			r.Error("each sync made a chunk")
		}
		r.mend()
		for _, f := range append(logged, f) {
			closeFile(r, f)
		}
	})
}
