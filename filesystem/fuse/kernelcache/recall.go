package kernelcache

import (
	"maps"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
)

// Another machine may change an inode as soon as this one gives up its lease. So a recall ends only
// when the kernel can no longer use the inode's attributes, ACLs or listing. It marks the inodes,
// so that replies in flight get no timeout, and then notifies the kernel. If that fails, caching is
// turned off and the recall waits for the timeouts. names.go handles cached names, and follow.go
// open files.

// Recalled is due before the volume gives up the leases of inos. nil means all inodes. The plan
// ends when the kernel has stopped using what it cached of them. If the kernel fails or hangs, it
// turns caching off and waits for all timeouts. wanted means that another machine will change them.
func (c *catalog) Recalled(inos []honeyant.Ino, wanted bool) Plan {
	return func(do Do) error {
		any := c.mark(inos, wanted)
		if c.attrsOn.Load() {
			c.awaitPushes(do, inos)
			if do.wait(c.notify(do, inos, any), NotifyDeadline) != nil {
				c.Disable()
			}
		}
		if !c.attrsOn.Load() && c.does(outwaitTimeouts) { // another recall may have taken the entries and failed
			c.awaitTimeouts(do, ofAttrs)
		}
		return nil
	}
}

// mark denies timeouts to the requests in progress for inos. With calm, it also denies them to new
// requests for a short time. It reports whether the kernel needs a notification for any of inos.
func (c *catalog) mark(inos []honeyant.Ino, calm bool) (any bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gen++
	if inos == nil {
		for i := range Slots {
			c.invalidated[ofNames].gen[i] = c.gen
			c.invalidated[ofAttrs].gen[i] = c.gen
		}
		for _, in := range c.of {
			any = in.recall() || any
		}
		return any
	}
	now := syncx.NowInstant()
	for _, ino := range inos {
		slot := Slot(ino)
		c.invalidated[ofNames].gen[slot] = c.gen
		c.invalidated[ofAttrs].gen[slot] = c.gen
		if calm {
			c.invalidated[ofNames].backOff(slot, now, c.Calm/firstBackoff, c.Calm)
			c.invalidated[ofAttrs].backOff(slot, now, c.Calm/firstBackoff, c.Calm/firstBackoff)
		}
		if calm && now < c.quietFrom[slot] {
			c.pauseNames(slot, now)
		}
		if in := c.of[ino]; in != nil {
			any = in.recall() || any
		}
	}
	return any
}

// recall marks the inode's names, and reports whether the kernel may have anything else of it.
func (in *inode) recall() bool {
	if in.dir != nil {
		in.dir.recall()
	}
	return slices.Contains(in.has[ofAttrs:], true)
}

// notify expires inos, in the background because the kernel may hang. It first waits for earlier
// recalls, which may have taken the same entries. It returns a channel that is closed at the end,
// or nil if there is nothing to wait for.
func (c *catalog) notify(do Do, inos []honeyant.Ino, any bool) <-chan struct{} {
	c.mu.Lock()
	before := c.notifying
	if !c.does(queueRecalls) {
		before = nil
	}
	if !any {
		c.mu.Unlock()
		return before
	}
	done := make(chan struct{})
	c.notifying = done
	c.mu.Unlock()
	do.start(func(do Do) {
		if do.wait(before, NotifyDeadline) != nil || !c.expire(do, inos) {
			c.Disable()
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		close(done)
		if c.notifying == done {
			c.notifying = nil
		}
	})
	return done
}

// taken is what a recall must expire.
type taken struct {
	attrs    []givenAttr
	listings []honeyant.Ino
}

type givenAttr struct {
	ino   honeyant.Ino
	found entryReplies
}

// take removes the metadata of inos from the records. Timeouts given from now on stay there.
func (c *catalog) take(inos []honeyant.Ino) (t taken) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if inos == nil {
		inos = slices.Sorted(maps.Keys(c.of))
	}
	for _, ino := range inos {
		in := c.of[ino]
		if in == nil {
			continue
		}
		if in.has[ofAttrs] || in.has[ofACL] {
			t.attrs = append(t.attrs, givenAttr{ino, in.attrs.found})
		}
		if in.has[ofListing] {
			t.listings = append(t.listings, ino)
		}
		c.remove(ino, in, ofAttrs, ofACL, ofListing)
	}
	return t
}

// expire notifies the kernel, and reports whether that succeeded.
func (c *catalog) expire(do Do, inos []honeyant.Ino) bool {
	t := c.take(inos)
	ok := true
	for _, dir := range t.listings {
		c.invalidations.Add(1)
		if c.does(expireListings) {
			_ = c.expireListing(dir, 0)(do)
		}
		if c.does(expireListingsAgain) {
			_ = c.expireListing(dir, replyDelay)(do)
		}
	}
	// The kernel may yet create an inode that it does not know from a reply in flight.
	for look := false; len(t.attrs) > 0 && c.does(expireAttrs); look = true {
		t.attrs = slices.DeleteFunc(t.attrs, func(a givenAttr) bool {
			if !look {
				c.invalidations.Add(1)
			}
			coming := c.inFlight(a.found, look) && c.does(awaitNewInodes)
			err := do(Action{Op: ExpireAttrs, Ino: a.ino})
			ok = ok && (err == nil || err == ErrUnknown)
			return err != ErrUnknown || !coming
		})
		if look && len(t.attrs) > 0 {
			do.pause(replyRetry)
		}
	}
	return ok
}

// awaitTimeouts waits for at most MaxTimeout. No new ones may be given meanwhile.
func (c *catalog) awaitTimeouts(do Do, k kind) {
	c.mu.Lock()
	left := -c.invalidated[k].last.Age()
	c.mu.Unlock()
	do.pause(left)
}

// ChangedHere is Recalled for a change that a thread of this kernel requested under an exclusive
// lease. The kernel updates its names, ACLs and attributes itself. But it would take a reply in
// flight to another thread as newer than a change to a directory, because fuse_dir_changed does not
// raise attr_version.
func (c *catalog) ChangedHere(inos []honeyant.Ino, thread uint32) (plan Plan) {
	if !c.attrsOn.Load() {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gen++
	for _, ino := range inos {
		c.invalidated[ofAttrs].gen[Slot(ino)] = c.gen
		in := c.of[ino]
		if in != nil && (thread == 0 || in.attrs.by != thread) && in.attrs.made.Age() < replyDelay && c.does(expireOwnChanges) {
			plan = plan.then(c.outdate(ino, in))
		}
	}
	return plan
}

// outdate makes the kernel ignore the replies in flight about an inode, and records that it does.
// Otherwise each invalidation would cause a GETATTR, and that another invalidation.
func (c *catalog) outdate(ino honeyant.Ino, in *inode) Plan {
	return func(do Do) error {
		c.invalidations.Add(1)
		before := syncx.NowInstant()
		switch do(Action{Op: ExpireAttrs, Ino: ino}) { // takes no lock that the request holds
		case ErrUnknown:
		case nil:
			c.mu.Lock()
			defer c.mu.Unlock()
			if in.attrs.made < before {
				in.attrs.made = in.attrs.made.Add(-replyDelay)
			}
		default:
			c.Disable()
			return c.Recalled(nil, false)(do)
		}
		return nil
	}
}

// Outdated reports that the kernel may have attributes of an inode that are wrong.
func (c *catalog) Outdated(ino honeyant.Ino) Plan {
	if !c.connected.Load() {
		return nil
	}
	return one(Action{Op: ExpireAttrs, Ino: ino})
}
