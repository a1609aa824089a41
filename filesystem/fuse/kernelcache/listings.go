package kernelcache

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
)

// The kernel can cache a directory's listing. Each time it lists from the start, it checks that the
// mtime is unchanged. That misses a change after which the mtime was set back, as cp -a and tar do.
// So a listing is cached only under the directory's lease, and is invalidated with it.

// listing is the state of a directory whose listing the kernel may cache.
type listing struct {
	opened   bool          // until then the kernel may have a listing from an earlier daemon
	searched bool          // names were looked up in it since
	names    syncx.Instant // when the names that came with the listing expire
}

// OpenDir reports whether the kernel may cache a directory's listing, and keep the one that it has.
// It fetches the listing again if that renews names which it would otherwise look up one by one.
func (c *catalog) OpenDir(dir honeyant.Ino, lease Lease) (cache, keep bool) {
	cache = c.mayList(dir, lease)
	if cache {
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

// ListedNames reports that a READDIRPLUS reply has given names in dir this timeout.
func (c *catalog) ListedNames(dir honeyant.Ino, left time.Duration) {
	c.withListing(dir, func(l *listing) { l.names = syncx.NowInstant().Add(left) })
}
