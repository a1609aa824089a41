package kernelcache

import (
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
)

// A reply gets a timeout only if nothing in it was invalidated since its request began. That check
// and the entry into the record are one atomic step. An invalidation first marks the inodes, then
// reads their records, then notifies the kernel. So each reply that the kernel gets afterwards is
// safe, for one of three reasons:
//
//   - It was in the record when the invalidation read it, and the kernel discards it.
//   - It has no timeout.
//   - Its request began after the invalidation.

const (
	// minTimeout is the shortest timeout that is worth giving.
	minTimeout = 20 * time.Millisecond
	// timeoutSlack is how long a timeout stays in the record after its end. The kernel starts
	// counting only when the calling program has processed the reply.
	timeoutSlack = 5 * time.Second
	// replyDelay is how long the kernel may take to process a reply.
	replyDelay = 500 * time.Millisecond
	replyRetry = 5 * time.Millisecond
	// A single change pauses caching for Config.Calm divided by firstBackoff. Attributes never
	// pause for longer: they are invalidated at once, while a program may have to wait for a name.
	firstBackoff = 32
)

// Lease returns how long no other machine can change something without a recall.
type Lease func() time.Duration

// Request identifies the request that a reply is for.
type Request struct {
	Since  uint64 // Cache.Generation when it began
	Thread uint32 // 0 if unknown
	Finds  bool   // the reply is for a name, so the kernel may create an inode from it
}

// timeout records when the kernel was last allowed to cache attributes, and until when.
type timeout struct {
	made, ends syncx.Instant
	by         uint32 // the thread that got all replies within replyDelay; 0 if several or unknown
	found      entryReplies
}

// invalidated has the recent invalidations of names, or of attributes, by Slot.
type invalidated struct {
	gen     [Slots]uint64        // of the last one
	backoff [Slots]syncx.Instant // no timeouts until then, because the inode keeps changing
	pause   [Slots]time.Duration // the length of that back-off
	last    syncx.Instant        // the latest end of all timeouts
}

// backOff stops timeouts for an inode that changed elsewhere. The pause doubles while it keeps
// changing.
func (p *invalidated) backOff(slot uint64, now syncx.Instant, least, most time.Duration) {
	pause := least
	if now < p.backoff[slot].Add(most) {
		pause = wait.Next(p.pause[slot], 0, most)
	}
	p.pause[slot] = pause
	p.backoff[slot] = now.Add(pause)
}

// Generation returns Request.Since for a request that begins.
func (c *catalog) Generation() uint64 {
	if !c.attrsOn.Load() {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.gen
}

// AttrTimeout returns the timeout for a reply with the attributes of an inode, or 0 for none.
func (c *Cache) AttrTimeout(ino honeyant.Ino, from Request, lease Lease) time.Duration {
	if !c.mayCache(ino) || !c.attrsOn.Load() {
		return 0
	}
	now := syncx.NowInstant()
	left := min(lease(), MaxTimeout)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.mayGrant(ofAttrs, ino, from.Since, now, left) {
		return 0
	}
	in := c.add(ino, ofAttrs)
	if in == nil {
		return 0
	}
	had := in.attrs
	ends := now.Add(left)
	in.attrs = timeout{made: max(now, had.made), ends: max(ends, had.ends), by: from.Thread, found: had.found}
	if from.Finds {
		in.attrs.found = c.threads.add(had.found, entryReply{now, from.Thread})
	}
	if had.by != from.Thread && now < had.made.Add(replyDelay) {
		in.attrs.by = 0
	}
	c.granted(ofAttrs, ends)
	return left
}

// mayGrant reports whether an inode's attributes, or a name in it, may get the timeout left. c.mu
// is held until granted is called.
func (c *catalog) mayGrant(k kind, ino honeyant.Ino, since uint64, now syncx.Instant, left time.Duration) bool {
	p := &c.invalidated[k]
	slot := Slot(ino)
	switch {
	case left < minTimeout, !c.attrsOn.Load(), now < p.backoff[slot],
		p.gen[slot] > since && c.does(refuseLateTimeouts),
		c.unverified(ino) != nil && c.does(refuseTimeoutsInDoubt):
		return false
	}
	return true
}

func (c *catalog) granted(k kind, ends syncx.Instant) {
	c.invalidated[k].last = max(c.invalidated[k].last, ends)
	c.given.Add(1)
}

// ACL is due before an ACL is read for the kernel. The kernel caches it until the next lookup of
// the name or an invalidation.
func (c *catalog) ACL(ino honeyant.Ino) {
	if c.attrsOn.Load() && c.does(trackACLs) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.add(ino, ofACL)
	}
}

// threadProgress records when each thread of a program last began a request that it waits for.
type threadProgress [256]struct {
	mu     sync.Mutex
	thread uint32
	began  syncx.Instant
}

// Asked is due when a request begins that its thread waits for. A thread makes one such request at
// a time, so the kernel has processed all earlier replies to it.
func (c *catalog) Asked(thread uint32) {
	slot := &c.threads[thread%uint32(len(c.threads))]
	slot.mu.Lock()
	defer slot.mu.Unlock()
	slot.thread = thread
	slot.began = syncx.NowInstant()
}

// askedSince reports whether a thread is known to have begun a request after a moment.
func (p *threadProgress) askedSince(thread uint32, moment syncx.Instant) bool {
	slot := &p[thread%uint32(len(p))]
	slot.mu.Lock()
	defer slot.mu.Unlock()
	return thread != 0 && slot.thread == thread && slot.began > moment
}

// entryReply is a reply from which the kernel may create an inode.
type entryReply struct {
	sent   syncx.Instant
	thread uint32 // 0: unknown, or several
}

// entryReplies are the replies about one inode that may be unprocessed, the newest first.
type entryReplies [2]entryReply

// processed reports whether the kernel has processed a reply.
func (p *threadProgress) processed(r entryReply) bool {
	return p.askedSince(r.thread, r.sent) || r.sent.Age() >= replyDelay
}

// add returns the replies that may still be unprocessed, given the earlier ones and next.
func (p *threadProgress) add(earlier entryReplies, next entryReply) entryReplies {
	all := entryReplies{next}
	for _, r := range earlier {
		switch {
		case r.sent == 0 || r.thread == next.thread || p.processed(r):
		case all[1].sent == 0:
			all[1] = r
		default:
			all[1].thread = 0
		}
	}
	return all
}

// inFlight reports whether any of the replies may be unprocessed. With look, it asks the machine
// about their threads.
func (c *catalog) inFlight(found entryReplies, look bool) bool {
	return slices.ContainsFunc(found[:], func(r entryReply) bool {
		return !c.threads.processed(r) && !(look && c.Idle(r.thread))
	})
}
