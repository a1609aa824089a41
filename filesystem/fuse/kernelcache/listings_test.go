package kernelcache

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
)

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
		k.ListedNames(1, time.Second)
		time.Sleep(2 * time.Second)
		if stale() {
			t.Error("stale though nobody looks names up")
		}
		k.Searched(1)
		if !stale() {
			t.Error("not stale though names are looked up")
		}
		k.ListedNames(1, time.Second)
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
