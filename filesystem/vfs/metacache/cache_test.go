package metacache

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// sharedLeases grants a shared lease with each reply of do.
type sharedLeases struct {
	session.Leased
	era uint64
	do  func(meta.Op) meta.Reply
}

func (l *sharedLeases) Era() (uint64, bool)                { return l.era, true }
func (l *sharedLeases) LeaseLeft() (uint64, time.Duration) { return l.era, time.Minute }

func (l *sharedLeases) DoLeased(_ context.Context, op meta.Op, _ meta.Want) (meta.Reply, meta.Held, error) {
	return l.do(op), meta.Held{Era: l.era}, nil
}

// testCache is a cache with nothing above it.
type testCache struct {
	*cache
	leases *sharedLeases
}

func newTestCache(t *testing.T) testCache {
	o := testOptions(t)
	c := testCache{newCache(o, newHoldings(o, testJournal(t)), new(watchers), new(requests), new(usage)), &sharedLeases{era: 1}}
	c.adopt(&session.Session{Leases: c.leases})
	return c
}

func fileAttr(ino honeyant.Ino, version uint64) honeyant.Attr {
	return honeyant.Attr{Ino: ino, Version: version, Mode: honeyant.ModeFile, Nlink: 1}
}

// found caches that name in the root is ino, from a request sent at generation since.
func (c testCache) found(name string, ino honeyant.Ino, since uint64) {
	c.learn(c.owner, lookup(root, name), &meta.EntryReply{Attr: fileAttr(ino, 1)}, nil, meta.Held{Era: c.leases.era}, since)
}

// version returns the Version that the cache serves, or 0.
func (c testCache) version(ino honeyant.Ino) uint64 {
	if r, _, ok := c.answer(c.owner, &meta.GetAttr{Ino: ino}); ok {
		return r.(*meta.AttrReply).Attr.Version
	}
	return 0
}

func TestCacheServesOnlyUnderALease(t *testing.T) {
	for name, end := range map[string]func(testCache){
		"recall":          func(c testCache) { c.forget([]lease.OpenFile{{Ino: 7}}) },
		"new era":         func(c testCache) { c.leases.era++ },
		"returned leases": func(c testCache) { c.leasesReturned([]honeyant.Ino{7}) },
		"handover":        func(c testCache) { c.handOver(func() []honeyant.Ino { return []honeyant.Ino{7} }) },
	} {
		c := newTestCache(t)
		since := c.Generation()
		c.found("a", 7, since)
		if c.version(7) != 1 {
			t.Fatal("the reply was not cached")
		}
		end(c)
		// A reply that was in flight meanwhile.
		c.learn(c.owner, &meta.GetAttr{Ino: 7}, &meta.AttrReply{Attr: fileAttr(7, 1)}, nil, meta.Held{Era: 1}, since)
		if c.version(7) != 0 {
			t.Errorf("%s: the inode is still served", name)
		}
	}
}

func TestCacheLeavesChangedInodesToTheJournal(t *testing.T) {
	c := newTestCache(t)
	c.held.journal.chmod(7)
	c.found("a", 7, c.Generation())
	if c.version(7) != 0 {
		t.Error("the leader's older attributes are served")
	}
}

func TestCacheIsSilentDuringAChange(t *testing.T) {
	c := newTestCache(t)
	since := c.Generation()
	c.found("a", 7, since)
	c.leases.do = func(meta.Op) meta.Reply {
		if c.version(7) != 0 {
			t.Error("served while others may already see the change")
		}
		return &meta.AttrReply{Attr: fileAttr(7, 2)}
	}
	if _, err := c.change(t.Context(), c.owner, &meta.SetAttr{Ino: 7}, nil); err != nil || c.version(7) != 2 || !c.ChangedSince(7, since) {
		t.Errorf("afterwards: version %d, error %v", c.version(7), err)
	}
}

func TestCacheEvictsTheLeastRecentlyUsed(t *testing.T) {
	c := newTestCache(t)
	c.max = 10 * inodeCost
	for ino := honeyant.Ino(7); ino < 100; ino++ {
		c.found("a", ino, c.Generation())
		c.version(7)
	}
	if bytes := c.NameStats().Bytes; bytes > c.max || c.version(7) == 0 || c.version(8) != 0 || c.version(99) == 0 {
		t.Errorf("%d of %d bytes; cached %v", bytes, c.max, c.inodes)
	}
}

func TestLeaseViewPromisesWhatIsCached(t *testing.T) {
	c := newTestCache(t)
	lv := &leaseView{mu: c.mu, held: c.held, cache: c.cache}
	c.found("a", 7, c.Generation())
	if lv.NameLease(root, "a", 7) != time.Minute || lv.InodeLease(7) != time.Minute || !lv.SharedAt(7, 1) {
		t.Error("no lease on what is cached")
	}
	if lv.NameLease(root, "a", 8) != 0 || lv.NameLease(root, "b", 0) != 0 || lv.SharedAt(7, 2) {
		t.Error("a lease on what is not cached")
	}
	c.leases.era++
	if lv.InodeLease(7) != 0 {
		t.Error("the time of a new era covers the old one's state")
	}
}

func TestPrefetcherListsAfterRepeatedMisses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, pages := newTestCache(t), 0
		pf := &prefetcher{mu: c.mu, held: c.held, cache: c.cache, tree: &treePrefetcher{mu: c.mu, cache: c.cache}, pageCached: func(*meta.ReadDirReply) { pages++ }}
		c.leases.do = func(meta.Op) meta.Reply {
			return &meta.ReadDirReply{EOF: true, Plus: true, Entries: []meta.DirEntry{{Name: "a", Ino: 7, Attr: fileAttr(7, 1)}}}
		}
		miss := func() bool { return pf.prefetch(t.Context(), c.owner, lookup(root, "a")) }
		miss()
		time.Sleep(2 * prefetchPause)
		if miss() || pages != 0 {
			t.Fatal("rare misses fetched a page")
		}
		if !miss() || pages != 1 || c.version(7) != 1 {
			t.Fatalf("%d pages after two misses in a row", pages)
		}
		if _, err, ok := c.answer(c.owner, lookup(root, "b")); !ok || honeyant.KindOf(err) != honeyant.NotExist {
			t.Errorf("a name that the whole listing lacks: known %v, error %v", ok, err)
		}
	})
}

func TestTreePrefetcherNeedsASlowLink(t *testing.T) {
	for roundTrip, want := range map[time.Duration]int64{slowReply / 2: 0, slowReply: 2} {
		inFakeTime(t, fmt.Sprint(roundTrip), func(t *testing.T) {
			c := newTestCache(t)
			tp := &treePrefetcher{o: testOptions(t), mu: c.mu, cache: c.cache, treePages: syncx.New(1)}
			var pages atomic.Int64
			c.leases.do = func(op meta.Op) meta.Reply {
				pages.Add(1)
				if op.(*meta.ReadDir).Dir != root {
					return &meta.ReadDirReply{EOF: true}
				}
				return &meta.ReadDirReply{EOF: true, Entries: []meta.DirEntry{{Name: "d", Ino: 7, Type: honeyant.ModeDir, Attr: honeyant.Attr{Ino: 7}}}}
			}
			for n := range honeyant.Ino(slowReplies) {
				began := time.Now()
				time.Sleep(roundTrip)
				tp.noteMiss(c.owner, &meta.ReadDir{Dir: root + n}, began)
			}
			synctest.Wait()
			if pages.Load() != want {
				t.Errorf("%d pages were fetched, want %d", pages.Load(), want)
			}
		})
	}
}

func TestDetailsOfAnOlderVersionAreNotCached(t *testing.T) {
	c := newTestCache(t)
	found := func(version uint64, value string) {
		details := &meta.Details{Xattrs: []meta.Xattr{{Name: "user.a", Value: []byte(value)}}}
		r := &meta.EntryReply{Attr: fileAttr(7, version), Details: details}
		c.learn(c.owner, lookup(root, "a"), r, nil, meta.Held{Era: 1}, c.Generation())
	}
	cached := func() string {
		if r, _, ok := c.answer(c.owner, &meta.GetXattr{Ino: 7, Name: "user.a"}); ok {
			return string(r.(*meta.XattrReply).Value)
		}
		return ""
	}
	c.learn(c.owner, &meta.GetAttr{Ino: 7}, &meta.AttrReply{Attr: fileAttr(7, 2)}, nil, meta.Held{Era: 1}, c.Generation())
	found(1, "old")
	if cached() != "" {
		t.Errorf("version 2 has the value %q of version 1", cached())
	}
	found(2, "new")
	if cached() != "new" {
		t.Errorf("version 2 has the value %q", cached())
	}
}
