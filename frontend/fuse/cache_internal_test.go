package fuse

import (
	"errors"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/fileprobe"
	"github.com/honeyant/honeyant/volume"
)

// fakeKernel notes what it is told; it hangs until hang is closed, and fails with err.
type fakeKernel struct {
	mu    sync.Mutex
	names int
	attrs []uint64
	lists []uint64
	sizes []uint64
	// probe answers the probes, which come from the thread prober. nil: none is possible.
	probe func(fileprobe.Probe) error

	stored, unstored [][2]int64
	hang             chan struct{}
	err              error
	unknown          []uint64 // inodes that it does not know
}

func (f *fakeKernel) wait() error {
	if f.hang != nil {
		<-f.hang
	}
	return f.err
}

func (f *fakeKernel) expireNames() error {
	f.mu.Lock()
	f.names++
	f.mu.Unlock()
	return f.wait()
}

func (f *fakeKernel) expireAttrs(ino uint64) (bool, error) {
	f.mu.Lock()
	f.attrs = append(f.attrs, ino)
	known := !slices.Contains(f.unknown, ino)
	f.mu.Unlock()
	return known, f.wait()
}

func (f *fakeKernel) expireListing(ino uint64) error {
	f.mu.Lock()
	f.lists = append(f.lists, ino)
	f.mu.Unlock()
	return f.wait()
}

func (f *fakeKernel) storePages(ino uint64, off int64, data []byte) error {
	f.mu.Lock()
	f.stored = append(f.stored, [2]int64{off, off + int64(len(data))})
	f.mu.Unlock()
	return f.wait()
}

func (f *fakeKernel) expirePages(ino uint64, off, length int64) error {
	f.mu.Lock()
	f.unstored = append(f.unstored, [2]int64{off, off + length})
	f.mu.Unlock()
	return f.wait()
}

func (f *fakeKernel) raiseSize(_, size uint64, _ bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sizes = append(f.sizes, size)
	return f.err
}

const prober = 1<<30 + 100

func (f *fakeKernel) runProbe(p fileprobe.Probe) error {
	if f.probe == nil {
		return syscall.ENOENT
	}
	return f.probe(p)
}

func (f *fakeKernel) probes(thread uint32) bool { return thread == prober }

func (f *fakeKernel) told() (names, attrs int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.names, len(f.attrs)
}

func newFake(f *fakeKernel) *kernelCache {
	k := newKernelCache(calmFor)
	k.kernel = f
	k.namesOn.Store(true)
	k.attrsOn.Store(true)
	k.canNotify.Store(true)
	k.epochs = true
	return k
}

func good() time.Duration { return time.Minute }

func TestKeptGives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeKernel{}
		k := newFake(f)
		since := k.begin()
		if d := k.name(1, since, good); d != maxTimeout {
			t.Errorf("timeout %v, want %v", d, maxTimeout)
		}
		if d := k.name(1, since, func() time.Duration { return minTimeout / 2 }); d != 0 {
			t.Errorf("timeout %v at the end of a lease", d)
		}
		k.attr(2, requester{since: since}, good)
		k.invalidate(t.Context(), []honeyant.Ino{3}, volume.ChangedRemotely)
		if names, attrs := f.told(); names != 0 || attrs != 0 {
			t.Errorf("told %d and %d of what it does not keep", names, attrs)
		}
		k.invalidate(t.Context(), []honeyant.Ino{1}, volume.ChangedRemotely)
		if names, attrs := f.told(); names != 1 || attrs != 0 {
			t.Errorf("told %d and %d, want names alone", names, attrs)
		}
		if d := k.name(1, since, good); d != 0 {
			t.Errorf("timeout %v for an answer from before it was dropped", d)
		}
		if d := k.name(1, k.begin(), good); d != 0 {
			t.Errorf("timeout %v though it has just changed", d)
		}
		time.Sleep(calmFor)
		if d := k.name(1, since, good); d != 0 {
			t.Errorf("timeout %v for a late answer from before it was dropped", d)
		}
		if d := k.name(1, k.begin(), good); d != maxTimeout {
			t.Errorf("timeout %v, want %v again", d, maxTimeout)
		}
		k.noteACL(9)
		k.invalidate(t.Context(), nil, volume.ChangedRemotely)
		if names, attrs := f.told(); names != 2 || attrs != 2 {
			t.Errorf("told %d and %d, want all: 2 and 2", names, attrs)
		}
		k.attr(5, requester{since: k.begin()}, good)
		time.Sleep(maxTimeout + timeoutSlack + time.Second)
		k.prune()
		if n := len(k.attrs.of); n != 0 {
			t.Errorf("%d of what ran out long ago", n)
		}
	})
}

// TestKeptWithoutTheKernelsHelp checks that a drop then lasts until the timeouts have run out, and
// nothing is given any more.
func TestKeptWithoutTheKernelsHelp(t *testing.T) {
	for name, f := range map[string]*fakeKernel{"hangs": {}, "fails": {err: errors.New("no")}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if name == "hangs" {
					f.hang = make(chan struct{})
					defer close(f.hang)
				}
				k := newFake(f)
				start := time.Now()
				k.name(1, k.begin(), good)
				var both sync.WaitGroup
				for range 2 { // the second one finds the table empty
					both.Go(func() {
						k.invalidate(t.Context(), []honeyant.Ino{1}, volume.ChangedRemotely)
						if took := time.Since(start); took < maxTimeout {
							t.Errorf("dropped after %v, before the timeout of %v", took, maxTimeout)
						} else if took > maxTimeout+notifyDeadline {
							t.Errorf("dropped after %v", took)
						}
					})
				}
				both.Wait()
				if d := k.name(7, k.begin(), good); d != 0 {
					t.Errorf("timeout %v by a kernel that cannot be told", d)
				}
			})
		})
	}
}

// TestKeptOwnChanges checks that the kernel is told of its own changes only if the answer to
// another thread may be on its way.
func TestKeptOwnChanges(t *testing.T) {
	for _, c := range []struct {
		name    string
		givenTo []uint32
		changer uint32
		later   time.Duration
		told    int
	}{
		{"the same thread", []uint32{7}, 7, 0, 0},
		{"another thread", []uint32{8}, 7, 0, 1},
		{"two threads", []uint32{8, 7}, 7, 0, 1},
		{"unknown threads", []uint32{0}, 0, 0, 1},
		{"another thread, long ago", []uint32{8}, 7, replyDelay, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fakeKernel{}
				k := newFake(f)
				since := k.begin()
				k.name(1, since, good)
				for _, thread := range c.givenTo {
					if d := k.attr(1, requester{since: since, thread: thread}, good); d != maxTimeout {
						t.Errorf("timeout %v, want %v", d, maxTimeout)
					}
				}
				time.Sleep(c.later)
				from := &call{thread: c.changer, fs: &FS{calls: map[*call]struct{}{}}}
				from.Begin(t.Context())
				k.invalidate(from, []honeyant.Ino{1}, volume.ChangedLocally)
				if names, attrs := f.told(); names != 0 || attrs != c.told {
					t.Errorf("told %d and %d, want 0 and %d", names, attrs, c.told)
				}
				if d := k.attr(1, requester{since: since, thread: c.changer}, good); d != 0 {
					t.Errorf("timeout %v for attributes from before the change", d)
				}
				if d := k.attr(1, requester{since: k.begin(), thread: c.changer}, good); d != maxTimeout {
					t.Errorf("timeout %v of attributes after the change, want %v", d, maxTimeout)
				}
				if d := k.name(1, since, good); d != maxTimeout {
					t.Errorf("timeout %v for a name, want %v", d, maxTimeout)
				}
			})
		})
	}
}

// TestKeptAnswerOnItsWay checks that an inode that the kernel does not know yet is asked for again
// until no answer can be on its way any more.
func TestKeptAnswerOnItsWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeKernel{unknown: []uint64{7, 8}}
		k := newFake(f)
		start := time.Now()
		k.attr(7, requester{since: k.begin(), finds: true}, good)
		k.attr(8, requester{since: k.begin(), finds: true}, good)
		time.AfterFunc(100*time.Millisecond, func() {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.unknown = nil
		})
		k.invalidate(t.Context(), []honeyant.Ino{7}, volume.ChangedRemotely)
		if took := time.Since(start); took < 100*time.Millisecond || took > 100*time.Millisecond+2*replyRetry {
			t.Errorf("dropped after %v, want when the kernel had made the inode", took)
		}
		f.mu.Lock()
		f.unknown = []uint64{8, 9}
		f.mu.Unlock()
		k.invalidate(t.Context(), []honeyant.Ino{8}, volume.ChangedRemotely)
		if took := time.Since(start); took != replyDelay {
			t.Errorf("dropped after %v, want %v: no answer can be on its way any more", took, replyDelay)
		}
		k.attr(9, requester{since: k.begin()}, good) // stat of an open file: no inode is made of that
		start = time.Now()
		k.invalidate(t.Context(), []honeyant.Ino{9}, volume.ChangedRemotely)
		if took := time.Since(start); took != 0 {
			t.Errorf("dropped after %v, though the kernel has let go of the file", took)
		}
		k.attr(8, requester{since: k.begin(), finds: true}, good)
		time.Sleep(calmFor)
		start = time.Now()
		k.invalidate(t.Context(), []honeyant.Ino{8}, volume.ChangedRemotely)
		if took := time.Since(start); took != 0 {
			t.Errorf("dropping what was given long ago took %v", took)
		}
	})
}

// The next request of a thread shows that the kernel has processed the replies to it, but not those
// to other threads. A request from the background shows nothing.
func TestInvalidationWaitsForEachThread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p threadProgress
		const getattr, release = 3, 18
		found := p.add(p.add(entryReplies{}, entryReply{currentInstant(), 1}), entryReply{currentInstant(), 2})
		time.Sleep(time.Millisecond)
		p.note(2, getattr)
		p.note(1, release)
		if !p.processed(found[0]) || p.processed(found[1]) {
			t.Errorf("thread 2 went on and thread 1 did not: %+v", found)
		}
		p.note(1, getattr)
		if !p.processed(found[1]) {
			t.Error("thread 1 went on")
		}
	})
}

// TestKeptBelowMounts checks that names run out, and are not expired, while something is mounted
// below.
func TestKeptBelowMounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeKernel{}
		k := newFake(f)
		below := true
		k.below = func() bool { return below }
		start := time.Now()
		k.name(1, k.begin(), good)
		k.invalidate(t.Context(), []honeyant.Ino{1}, volume.ChangedRemotely)
		if names, _ := f.told(); names != 0 {
			t.Error("names were expired")
		}
		if took := time.Since(start); took != maxTimeout {
			t.Errorf("dropped after %v, want %v", took, maxTimeout)
		}
		if d := k.name(2, k.begin(), good); d != 0 {
			t.Errorf("timeout %v while something is mounted below", d)
		}
		if d := k.attr(2, requester{since: k.begin()}, good); d != maxTimeout {
			t.Errorf("timeout %v of attributes, want %v", d, maxTimeout)
		}
		below = false
		k.checkSubmounts()
		if d := k.name(2, k.begin(), good); d != maxTimeout {
			t.Errorf("timeout %v when nothing is mounted below any more", d)
		}
	})
}

// What the volume lets go of for room may be kept again at once; what others want may not for a
// moment.
func TestRoomIsNotCalm(t *testing.T) {
	for _, why := range []volume.Cause{volume.Evicted, volume.ChangedRemotely} {
		k := newKernelCache(time.Hour)
		k.kernel, k.epochs = &fakeKernel{}, true
		k.namesOn.Store(true)
		k.attrsOn.Store(true)
		lease := func() time.Duration { return time.Second }
		if k.name(7, k.begin(), lease) == 0 {
			t.Fatal("nothing is kept")
		}
		k.invalidate(t.Context(), []honeyant.Ino{7}, why)
		if again := k.name(7, k.begin(), lease) > 0; again != (why == volume.Evicted) {
			t.Errorf("cause %d: kept again %v", why, again)
		}
	}
}

func TestBackoffGrowsWhileChangesGoOn(t *testing.T) {
	p, now := new(timeouts), currentInstant()
	for _, step := range []struct{ after, want time.Duration }{{0, 10}, {15, 20}, {5, 40}, {80, 50}, {100, 10}} {
		now = now.add(step.after)
		if p.backOff(1, now, 10, 50); p.backoff[1] != now.add(step.want) {
			t.Fatalf("a change after %v backs off for %v, want %v", step.after, p.pause[1], step.want)
		}
	}
}

// One invalidation settles the replies to other threads: later changes need none.
func TestChangeOfThreadInvalidatesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeKernel{}
		k := newFake(f)
		for _, thread := range []uint32{8, 7, 7, 7, 8, 7} {
			k.attr(1, requester{since: k.begin(), thread: thread}, good)
			time.Sleep(time.Millisecond)
			k.changedLocally([]honeyant.Ino{1}, 7)
		}
		if _, attrs := f.told(); attrs != 2 {
			t.Errorf("%d invalidations after 2 replies to another thread", attrs)
		}
	})
}
