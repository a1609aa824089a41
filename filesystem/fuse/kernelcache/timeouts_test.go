package kernelcache

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
)

// fakeKernel notes what it is told; it hangs until hang is closed, and fails with err.
type fakeKernel struct {
	mu               sync.Mutex
	names, attrs     int
	stored, unstored [][2]int64
	hang             chan struct{}
	err              error
	unknown          []honeyant.Ino   // inodes that it does not know
	checks           map[string]error // the results of CheckName
	state            error            // the result of Revalidate
	asked            atomic.Int64     // counts those
}

func (f *fakeKernel) do(a Action) (err error) {
	switch a.Op {
	case Start:
		wait.At(time.Now().Add(a.Time), func() { _ = a.Plan(f.do) })
		return nil
	case Revalidate:
		f.asked.Add(1)
		return f.state
	case CheckName:
		return f.checks[a.Name]
	case Wait:
		select {
		case <-a.Done:
			return nil
		case <-time.After(a.Time):
			return ErrLate
		}
	}
	f.mu.Lock()
	switch off := int64(a.Off); a.Op {
	case ExpireName:
		f.names++
	case ExpireAttrs:
		f.attrs++
		if slices.Contains(f.unknown, a.Ino) {
			err = ErrUnknown
		}
	case PushPages:
		f.stored = append(f.stored, [2]int64{off, off + int64(len(a.Data))})
	case DropPages:
		f.unstored = append(f.unstored, [2]int64{off, off + int64(a.Size)})
	}
	f.mu.Unlock()
	if f.hang != nil {
		<-f.hang
	}
	return cmp.Or(f.err, err)
}

func (f *fakeKernel) told() (names, attrs int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.names, f.attrs
}

const calmFor = 500 * time.Millisecond

type fakeCache struct {
	*Cache
	f *fakeKernel
}

func newFake(f *fakeKernel) fakeCache {
	c := New(Config{Calm: calmFor, Idle: func(uint32) bool { return false }})
	c.Connect()
	c.Enable()
	c.setPages(7, new(pages)) // as after an open
	return fakeCache{c, f}
}

func (k fakeCache) carry(p Plan)                            { _ = p.Run(k.f.do) }
func (k fakeCache) recall(inos []honeyant.Ino, wanted bool) { k.carry(k.Recalled(inos, wanted)) }

// name gives a timeout to a name of the inode 100.
func (k fakeCache) name(dir honeyant.Ino, name string, since uint64, lease Lease) time.Duration {
	return k.NameTimeout(Name{dir, name}, 100, Request{Since: since, Thread: 1}, lease)
}

func good() time.Duration { return time.Minute }

func TestKeptGives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeKernel{}
		k := newFake(f)
		since := k.Generation()
		if d := k.name(1, "a", since, good); d != nameTimeout {
			t.Errorf("timeout %v, want %v", d, nameTimeout)
		}
		if d := k.name(1, "a", since, func() time.Duration { return minTimeout / 2 }); d != 0 {
			t.Errorf("timeout %v at the end of a lease", d)
		}
		k.AttrTimeout(2, Request{Since: since}, good)
		k.recall([]honeyant.Ino{3}, true)
		if names, attrs := f.told(); names != 0 || attrs != 0 {
			t.Errorf("told %d and %d of what it does not keep", names, attrs)
		}
		k.recall([]honeyant.Ino{1}, true)
		if names, attrs := f.told(); names != 0 || attrs != 0 {
			t.Errorf("told %d and %d, though a recall only marks names", names, attrs)
		}
		k.carry(k.BeforeSearch(1))
		if d := k.name(1, "a", since, good); d != 0 {
			t.Errorf("timeout %v for an answer from before it was dropped", d)
		}
		if d := k.name(1, "a", k.Generation(), good); d != 0 {
			t.Errorf("timeout %v though it has just changed", d)
		}
		time.Sleep(calmFor)
		if d := k.name(1, "a", since, good); d != 0 {
			t.Errorf("timeout %v for a late answer from before it was dropped", d)
		}
		if d := k.name(1, "a", k.Generation(), good); d != nameTimeout {
			t.Errorf("timeout %v, want %v again", d, nameTimeout)
		}
		k.ACL(9)
		k.recall(nil, true)
		if names, attrs := f.told(); names != 0 || attrs != 2 || k.BeforeSearch(1) == nil {
			t.Errorf("told %d and %d, want all attributes, and all names marked", names, attrs)
		}
		k.AttrTimeout(5, Request{Since: k.Generation()}, good)
		time.Sleep(MaxTimeout + timeoutSlack + time.Second)
		k.Tick()
		if n := k.count[ofAttrs] + k.count[ofNames] + k.names; n != 0 {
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
				k.AttrTimeout(1, Request{Since: k.Generation()}, good)
				var both sync.WaitGroup
				for range 2 { // the second one finds the table empty
					both.Go(func() {
						k.recall([]honeyant.Ino{1}, true)
						if took := time.Since(start); took < MaxTimeout {
							t.Errorf("dropped after %v, before the timeout of %v", took, MaxTimeout)
						} else if took > MaxTimeout+NotifyDeadline {
							t.Errorf("dropped after %v", took)
						}
					})
				}
				both.Wait()
				if d := k.name(7, "a", k.Generation(), good); d != 0 {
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
				since := k.Generation()
				k.name(1, "a", since, good)
				for _, thread := range c.givenTo {
					if d := k.AttrTimeout(1, Request{Since: since, Thread: thread}, good); d != MaxTimeout {
						t.Errorf("timeout %v, want %v", d, MaxTimeout)
					}
				}
				time.Sleep(c.later)
				k.carry(k.ChangedHere([]honeyant.Ino{1}, c.changer))
				if names, attrs := f.told(); names != 0 || attrs != c.told {
					t.Errorf("told %d and %d, want 0 and %d", names, attrs, c.told)
				}
				if d := k.AttrTimeout(1, Request{Since: since, Thread: c.changer}, good); d != 0 {
					t.Errorf("timeout %v for attributes from before the change", d)
				}
				if d := k.AttrTimeout(1, Request{Since: k.Generation(), Thread: c.changer}, good); d != MaxTimeout {
					t.Errorf("timeout %v of attributes after the change, want %v", d, MaxTimeout)
				}
				if d := k.name(1, "a", since, good); d != nameTimeout {
					t.Errorf("timeout %v for a name, want %v", d, nameTimeout)
				}
			})
		})
	}
}

// TestKeptAnswerOnItsWay checks that an inode that the kernel does not know yet is asked for again
// until no answer can be on its way any more.
func TestKeptAnswerOnItsWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeKernel{unknown: []honeyant.Ino{7, 8}}
		k := newFake(f)
		start := time.Now()
		k.AttrTimeout(7, Request{Since: k.Generation(), Finds: true}, good)
		k.AttrTimeout(8, Request{Since: k.Generation(), Finds: true}, good)
		time.AfterFunc(100*time.Millisecond, func() {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.unknown = nil
		})
		k.recall([]honeyant.Ino{7}, true)
		if took := time.Since(start); took < 100*time.Millisecond || took > 100*time.Millisecond+2*replyRetry {
			t.Errorf("dropped after %v, want when the kernel had made the inode", took)
		}
		f.mu.Lock()
		f.unknown = []honeyant.Ino{8, 9}
		f.mu.Unlock()
		k.recall([]honeyant.Ino{8}, true)
		if took := time.Since(start); took != replyDelay {
			t.Errorf("dropped after %v, want %v: no answer can be on its way any more", took, replyDelay)
		}
		k.AttrTimeout(9, Request{Since: k.Generation()}, good) // stat of an open file: no inode is made of that
		start = time.Now()
		k.recall([]honeyant.Ino{9}, true)
		if took := time.Since(start); took != 0 {
			t.Errorf("dropped after %v, though the kernel has let go of the file", took)
		}
		k.AttrTimeout(8, Request{Since: k.Generation(), Finds: true}, good)
		time.Sleep(calmFor)
		start = time.Now()
		k.recall([]honeyant.Ino{8}, true)
		if took := time.Since(start); took != 0 {
			t.Errorf("dropping what was given long ago took %v", took)
		}
	})
}

// The next request of a thread shows that the kernel has processed the replies to it, but not those
// to other threads.
func TestInvalidationWaitsForEachThread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newFake(&fakeKernel{})
		p := &k.threads
		found := p.add(p.add(entryReplies{}, entryReply{syncx.NowInstant(), 1}), entryReply{syncx.NowInstant(), 2})
		time.Sleep(time.Millisecond)
		k.Asked(2)
		if !p.processed(found[0]) || p.processed(found[1]) {
			t.Errorf("thread 2 went on and thread 1 did not: %+v", found)
		}
		k.Asked(1)
		if !p.processed(found[1]) {
			t.Error("thread 1 went on")
		}
	})
}

// What the volume lets go of for room may be kept again at once; what others want may not for a
// moment.
func TestRoomIsNotCalm(t *testing.T) {
	for _, why := range []bool{false, true} {
		k := newFake(&fakeKernel{})
		k.Calm = time.Hour
		lease := func() time.Duration { return time.Second }
		if k.name(7, "a", k.Generation(), lease) == 0 {
			t.Fatal("nothing is kept")
		}
		k.recall([]honeyant.Ino{7}, why)
		k.search(7)
		if again := k.name(7, "a", k.Generation(), lease) > 0; again != !why {
			t.Errorf("wanted %v: kept again %v", why, again)
		}
	}
}

func TestBackoffGrowsWhileChangesGoOn(t *testing.T) {
	p, now := new(invalidated), syncx.NowInstant()
	for _, step := range []struct{ after, want time.Duration }{{0, 10}, {15, 20}, {5, 40}, {80, 50}, {100, 10}} {
		now = now.Add(step.after)
		p.backOff(1, now, 10, 50)
		if p.backoff[1] != now.Add(step.want) {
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
			k.AttrTimeout(1, Request{Since: k.Generation(), Thread: thread}, good)
			time.Sleep(time.Millisecond)
			k.carry(k.ChangedHere([]honeyant.Ino{1}, 7))
		}
		if _, attrs := f.told(); attrs != 2 {
			t.Errorf("%d invalidations after 2 replies to another thread", attrs)
		}
	})
}

// The kernel may have discarded the reply with the new mtime, and would take the old one again.
func TestLateReplyBringsNoOldMtimeBack(t *testing.T) {
	k := newFake(&fakeKernel{})
	for _, sec := range []int64{2, 1} {
		k.carry(k.Shown(&honeyant.Attr{Ino: 7, Mode: honeyant.ModeFile, Size: 1 << 20, Mtime: honeyant.Time{Sec: sec}}))
	}
	if sec := k.pagesOf(7).written.mtime.Sec; sec != 2 {
		t.Errorf("a read would get the mtime %d, want 2", sec)
	}
}
