package kernelcache

import (
	"maps"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/instant"
)

// The kernel can cache a directory's listing. Each time it lists from the start, it checks that the
// mtime is unchanged. That misses a change after which the mtime was set back, as cp -a and tar do.
// So a listing is cached only under the directory's lease, and is invalidated with it.

// listing is the state of a directory whose listing the kernel may cache.
type listing struct {
	opened   bool         // until then the kernel may have a listing from an earlier daemon
	searched bool         // names were looked up in it since
	names    instant.Time // when the names that came with the listing expire
}

// OpenDir reports whether the kernel may cache a directory's listing, and keep the one that it has.
// It fetches the listing again if that renews names which it would otherwise look up one by one.
func (c *catalog) OpenDir(dir honeyant.Ino, lease Lease) (cache, keep bool) {
	if cache = c.mayList(dir, lease); cache {
		c.withListing(dir, func(l *listing) {
			keep = (l.opened || !c.does(dropInheritedListings)) && !(c.namesOn.Load() && l.searched && l.names.Age() > 0)
			l.opened = true
		})
	}
	return cache, keep
}

func (c *catalog) mayList(dir honeyant.Ino, lease Lease) bool {
	if !c.attrsOn.Load() || lease() < minTimeout {
		return false
	}
	c.mu.Lock()
	in := c.add(dir, ofListing)
	if in != nil && in.listing == nil {
		in.listing = new(listing)
	}
	c.mu.Unlock()
	return in != nil && lease() >= minTimeout // again: a recall may have preceded the entry
}

func (c *catalog) withListing(dir honeyant.Ino, fn func(*listing)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if in := c.of[dir]; in != nil && in.listing != nil {
		fn(in.listing)
	}
}

// Searched reports a successful lookup in dir.
func (c *catalog) Searched(dir honeyant.Ino) {
	if c.namesOn.Load() {
		c.withListing(dir, func(l *listing) { l.searched = true })
	}
}

// Listed is due before and after the entries are read for a listing that the kernel caches. A lease
// that is found only afterwards may be a newer one.
func (c *catalog) Listed(dir honeyant.Ino, lease Lease) Plan {
	if c.mayList(dir, lease) || !c.does(expireUnleasedListings) {
		return nil
	}
	return c.expireListing(dir, replyDelay)
}

// expireListing invalidates a listing now, or in the background when the replies in flight have
// been processed.
func (c *catalog) expireListing(dir honeyant.Ino, after time.Duration) Plan {
	if after > 0 {
		return one(Action{Op: Start, Time: after, Plan: c.expireListing(dir, 0)})
	}
	return func(do Do) error {
		if do(Action{Op: ExpireListing, Ino: dir}) != nil {
			c.Disable()
		}
		return nil
	}
}

// A READDIRPLUS reply can carry names with timeouts. The kernel counts them as new when it
// processes the reply, not when it sends the request, so a reply in flight survives ExpireNames. A
// recall therefore expires the names again once the reply has been processed. That is certain when
// the same open directory gets its next request, since those are serialized, or is released.

// Listing is an open directory.
type Listing struct {
	Dir    honeyant.Ino
	Handle uint64
}

// mostArriving limits the tracked replies in flight.
const mostArriving = 1024

// ListedNames is NameTimeout for all names in a READDIRPLUS reply. The caller must then send the
// reply without blocking.
func (c *catalog) ListedNames(l Listing, since uint64, lease Lease) time.Duration {
	c.mu.Lock()
	if len(c.arriving) >= mostArriving {
		c.underway() // removes old entries
	}
	if len(c.arriving) >= mostArriving {
		c.mu.Unlock()
		return 0
	}
	c.arriving[l] = instant.Now()
	c.mu.Unlock()
	left := c.NameTimeout(l.Dir, since, lease)
	if left == 0 {
		c.Arrived(l)
		return 0
	}
	c.withListing(l.Dir, func(l *listing) { l.names = instant.Now().Add(left) })
	return left
}

// Arrived reports that the kernel has processed all replies for an open directory.
func (c *catalog) Arrived(l Listing) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.arriving, l)
}

// underway lists the directories that may have replies in flight. It removes the entries older than
// replyDelay. c.mu is held.
func (c *catalog) underway() (dirs map[honeyant.Ino]bool) {
	maps.DeleteFunc(c.arriving, func(_ Listing, sent instant.Time) bool { return sent.Age() > replyDelay })
	dirs = make(map[honeyant.Ino]bool, len(c.arriving))
	for l := range c.arriving {
		dirs[l.Dir] = true
	}
	return dirs
}

// awaitListings waits until the kernel has processed the replies for dirs that are in flight now,
// but at most replyDelay.
func (c *catalog) awaitListings(do Do, dirs map[honeyant.Ino]bool) {
	for start := instant.Now(); start.Age() < replyDelay; do.pause(replyRetry) {
		c.mu.Lock()
		waiting := false
		for l, sent := range c.arriving {
			waiting = waiting || dirs[l.Dir] && sent <= start
		}
		c.mu.Unlock()
		if !waiting {
			return
		}
	}
}
