package kernelcache

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
)

var dirOne = []honeyant.Ino{1}

// search is a GETATTR of dir by the thread that got all names. It returns how long that has waited.
func (k fakeCache) search(dir honeyant.Ino) time.Duration {
	time.Sleep(time.Nanosecond)
	k.Asked(1)
	began := time.Now()
	k.carry(k.BeforeSearch(dir))
	return time.Since(began)
}

func TestWhatASearchWaitsFor(t *testing.T) {
	for name, c := range map[string]struct {
		check, notify error
		hangs         bool
		expired       int
		waits         time.Duration
		verified      bool
	}{
		"unchanged":     {verified: true},
		"without lease": {check: ErrUnleased},
		"changed":       {check: ErrChanged, expired: 1, verified: true},
		"not cached":    {check: ErrChanged, notify: ErrUnknown, expired: 1, verified: true},
		"older holder":  {check: ErrChanged, notify: errors.New("no"), expired: 1, waits: nameTimeout + kernelTicks, verified: true},
		"locked":        {check: ErrChanged, hangs: true, expired: 1, waits: nameTimeout + kernelTicks, verified: true},
		"no answer":     {check: errors.New("no leader"), waits: nameTimeout + kernelTicks, verified: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fakeKernel{checks: map[string]error{"a": c.check}, err: c.notify}
				if c.hangs {
					f.hang = make(chan struct{})
					defer close(f.hang)
				}
				k := newFake(f)
				k.name(1, "a", k.Generation(), good)
				k.name(1, "b", k.Generation(), good)
				began := time.Now()
				k.recall(dirOne, false)
				if took := time.Since(began); took != 0 {
					t.Errorf("the recall has waited %v", took)
				}
				if d := k.AttrTimeout(1, Request{Since: k.Generation()}, good); d != 0 {
					t.Errorf("the directory has a timeout of %v before its names are verified", d)
				}
				waited := k.search(1)
				if expired, _ := f.told(); expired != c.expired || waited != c.waits {
					t.Errorf("%d names expired after %v, want %d after %v", expired, waited, c.expired, c.waits)
				}
				if verified := k.BeforeSearch(1) == nil; verified != c.verified {
					t.Errorf("verified: %v", verified)
				}
			})
		})
	}
}

// A reply that the kernel has not processed yet would bring the name back.
func TestANameIsExpiredAfterItsReplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newFake(&fakeKernel{checks: map[string]error{"a": ErrChanged}})
		k.NameTimeout(Name{1, "a"}, 100, Request{Thread: 2}, good)
		k.recall(dirOne, false)
		time.AfterFunc(30*time.Millisecond, func() { k.Asked(2) })
		if waited := k.search(1); waited < 29*time.Millisecond || waited > 30*time.Millisecond+replyRetry {
			t.Errorf("waited %v, want until the thread has gone on", waited)
		}
	})
}

// The kernel moves a name's timeout into the new directory, in which no name had one.
func TestARenamedNameIsVerifiedWhereItIs(t *testing.T) {
	for _, exchange := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := &fakeKernel{checks: map[string]error{"a": ErrChanged, "b": ErrChanged}}
			k := newFake(f)
			k.name(1, "a", k.Generation(), good)
			if exchange {
				k.Rename(Name{2, "b"}, Name{1, "a"}, true, 1)(true)
			} else {
				k.Rename(Name{1, "a"}, Name{2, "b"}, false, 1)(true)
			}
			for i, want := range []int{0, 1} {
				dir := honeyant.Ino(1 + i)
				k.recall([]honeyant.Ino{dir}, false)
				k.search(dir)
				if expired, _ := f.told(); expired != want {
					t.Errorf("exchange %v: %d names expired after a search in %d", exchange, expired, dir)
				}
			}
		})
	}
}

func TestADoubtMovesWithItsName(t *testing.T) {
	k := newFake(&fakeKernel{})
	k.name(1, "a", k.Generation(), good)
	k.recall(dirOne, false)
	done := k.Rename(Name{1, "a"}, Name{2, "b"}, false, 1)
	if k.BeforeSearch(2) == nil {
		t.Error("the new directory needs no verification")
	}
	done(true)

	k.name(3, "a", k.Generation(), good)
	done = k.Rename(Name{3, "a"}, Name{4, "b"}, false, 1)
	k.recall([]honeyant.Ino{3}, false)
	done(true)
	if k.BeforeSearch(4) == nil {
		t.Error("the new directory needs no verification after a recall during the rename")
	}
}

// A lookup that began before a rename would give the old name a timeout, which the kernel moves.
func TestNoTimeoutAcrossAnOwnChange(t *testing.T) {
	k := newFake(&fakeKernel{})
	since := k.Generation()
	done := k.Rename(Name{1, "a"}, Name{2, "b"}, false, 1)
	during := k.name(1, "a", k.Generation(), good)
	done(true)
	if after := k.name(1, "a", since, good); during != 0 || after != 0 {
		t.Errorf("timeouts of %v during the rename, and %v after it", during, after)
	}
}

func TestNamesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newFake(&fakeKernel{})
		if d := k.NameTimeout(Name{1, "a"}, 100, Request{}, good); d != 0 {
			t.Errorf("an unknown thread gets a timeout of %v", d)
		}
		for i := range maxCached + 1 {
			if given := k.name(1, fmt.Sprint(i), 0, good) > 0; given != (i < maxCached) {
				t.Fatalf("name %d has a timeout: %v", i, given)
			}
		}
		time.Sleep(nameTimeout + replyDelay)
		k.Tick()
		if k.name(1, "a", 0, good) == 0 {
			t.Error("no timeout after all others have run out")
		}
	})
}

func TestTheNextDaemonInheritsNoName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, began := newFake(&fakeKernel{}), time.Now()
		k.name(1, "a", 0, good)
		k.carry(k.EndNames())
		if took := time.Since(began); took != nameTimeout+replyDelay || k.name(1, "b", 0, good) != 0 {
			t.Errorf("it ends after %v, or still gives timeouts", took)
		}
	})
}

func TestNoNamesWhileOthersKeepChangingThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newFake(&fakeKernel{checks: map[string]error{"a": ErrChanged}})
		k.name(1, "a", 0, good)
		k.recall(dirOne, true)
		k.search(1)
		for range 3 {
			time.Sleep(quietCalms*calmFor - time.Second)
			if k.name(1, "a", k.Generation(), good) != 0 {
				t.Fatal("a timeout before the directory is quiet")
			}
			k.recall(dirOne, true)
		}
		time.Sleep(quietCalms * calmFor)
		if k.name(1, "a", k.Generation(), good) == 0 {
			t.Error("no timeout in a quiet directory")
		}
	})
}
