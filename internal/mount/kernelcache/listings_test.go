package kernelcache

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
)

// TestListingsOnTheirWay checks that a drop of a directory expires names once more when answers to
// listings of it, which the kernel takes for new whenever they arrive, have been taken in, or that
// can be counted on.
func TestListingsOnTheirWay(t *testing.T) {
	const dir, other = 1, 2
	for name, test := range map[string]struct {
		drop    []honeyant.Ino
		arrives time.Duration // after the drop; 0: it is not known when
		takes   time.Duration
		expires int
	}{
		"arrives":   {drop: []honeyant.Ino{dir}, arrives: 30 * time.Millisecond, takes: 30 * time.Millisecond, expires: 2},
		"of all":    {drop: nil, arrives: 30 * time.Millisecond, takes: 30 * time.Millisecond, expires: 2},
		"never":     {drop: []honeyant.Ino{dir}, takes: replyDelay, expires: 2},
		"elsewhere": {drop: []honeyant.Ino{other}, expires: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fakeKernel{}
				k := newFake(f)
				k.NameTimeout(other, k.Generation(), good)
				l := Listing{dir, 7}
				if d := k.ListedNames(l, k.Generation(), good); d != MaxTimeout {
					t.Errorf("timeout %v, want %v", d, MaxTimeout)
				}
				if test.arrives > 0 {
					time.AfterFunc(test.arrives, func() { k.Arrived(l) })
				}
				start := time.Now()
				k.recall(test.drop, true)
				if took := time.Since(start); took < test.takes || took > test.takes+2*replyRetry {
					t.Errorf("dropped after %v, want %v", took, test.takes)
				}
				if names, _ := f.told(); names != test.expires {
					t.Errorf("names expired %d times, want %d", names, test.expires)
				}
				if test.drop == nil || test.drop[0] == dir {
					return
				}
				k.Arrived(l)
				k.recall([]honeyant.Ino{dir}, true)
				if names, _ := f.told(); names != test.expires+1 {
					t.Error("what was on its way when others were expired is not expired")
				}
			})
		})
	}
}

// TestListingsAfterADrop checks that an answer that is made of what was known before a drop brings
// nothing, and that no more are given than can be kept in mind.
func TestListingsAfterADrop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeKernel{}
		k := newFake(f)
		since := k.Generation()
		k.recall([]honeyant.Ino{1}, true)
		if d := k.ListedNames(Listing{1, 7}, since, good); d != 0 || len(k.arriving) != 0 {
			t.Errorf("timeout %v, %d on their way, want none", d, len(k.arriving))
		}
		for fh := range uint64(mostArriving) {
			if d := k.ListedNames(Listing{2, fh}, k.Generation(), good); d == 0 {
				t.Fatal("not given")
			}
		}
		if d := k.ListedNames(Listing{3, 0}, k.Generation(), good); d != 0 {
			t.Error("given beyond what is kept in mind")
		}
		time.Sleep(replyDelay + time.Millisecond)
		if d := k.ListedNames(Listing{3, 0}, k.Generation(), good); d == 0 {
			t.Error("not given though all of them have been taken in")
		}
		start := time.Now()
		k.recall([]honeyant.Ino{2}, true)
		if took := time.Since(start); took != 0 {
			t.Errorf("dropping what was answered long ago took %v", took)
		}
	})
}

// TestListingsAskedAgain checks when the kernel is made to ask for a listing that it keeps: when
// its names have run out, where names are looked up.
func TestListingsAskedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newFake(&fakeKernel{})
		stale := func() bool { _, keep := k.OpenDir(1, good); return !keep }
		k.Searched(1)
		if cache, _ := k.OpenDir(1, good); !cache || stale() {
			t.Error("a listing that is not kept yet is not stale")
		}
		k.ListedNames(Listing{1, 7}, k.Generation(), func() time.Duration { return time.Second })
		time.Sleep(2 * time.Second)
		if stale() {
			t.Error("stale though nobody looks names up")
		}
		k.Searched(1)
		if !stale() {
			t.Error("not stale though names are looked up")
		}
		k.ListedNames(Listing{1, 7}, k.Generation(), func() time.Duration { return time.Second })
		if stale() {
			t.Error("stale though its names are kept")
		}
		time.Sleep(2 * time.Second)
		if !stale() {
			t.Error("not stale though its names have run out")
		}
		k.recall([]honeyant.Ino{1}, true)
		if !stale() || stale() {
			t.Error("a dropped listing is not fetched exactly once")
		}
	})
}

// A recall that comes between the look at the lease and the entry finds nothing to expire.
func TestListingIsNotCachedAcrossARecall(t *testing.T) {
	k, left := newFake(&fakeKernel{}), time.Minute
	cache, _ := k.OpenDir(1, func() time.Duration {
		defer func() { left = 0 }()
		return left
	})
	if cache {
		t.Error("the kernel may cache a listing without a lease")
	}
}
