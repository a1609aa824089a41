package kernelcache

import (
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/instant"
	"github.com/honeyant/honeyant/internal/util/wait"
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
	// pause for longer: they are invalidated one by one, but names for the whole mount.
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
	made, ends instant.Time
	by         uint32 // the thread that got all replies within replyDelay; 0 if several or unknown
	found      entryReplies
}

// invalidated has the recent invalidations of names, or of attributes, by Slot.
type invalidated struct {
	gen     [Slots]uint64        // of the last one
	backoff [Slots]instant.Time  // no timeouts until then, because the inode keeps changing
	pause   [Slots]time.Duration // the length of that back-off
	last    instant.Time         // the latest end of all timeouts
}

// backOff stops timeouts for an inode that changed elsewhere. The pause doubles while it keeps
// changing.
func (p *invalidated) backOff(slot uint64, now instant.Time, least, most time.Duration) {
	pause := least
	if now < p.backoff[slot].Add(most) {
		pause = wait.Next(p.pause[slot], 0, most)
	}
	p.pause[slot], p.backoff[slot] = pause, now.Add(pause)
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

// CachesNames reports whether names can get timeouts.
func (c *catalog) CachesNames() bool { return c.namesOn.Load() }

// NameTimeout returns the timeout for a reply about a name in dir, or 0 for none.
func (c *catalog) NameTimeout(dir honeyant.Ino, since uint64, lease Lease) time.Duration {
	return c.grant(ofNames, dir, since, lease, func(in *inode, _, ends instant.Time) {
		in.namesGen, in.namesEnd, c.namesGiven = c.gen, max(in.namesEnd, ends), true
	})
}

// AttrTimeout is NameTimeout for the attributes of an inode.
func (c *Cache) AttrTimeout(ino honeyant.Ino, from Request, lease Lease) time.Duration {
	if !c.mayCache(ino) {
		return 0
	}
	return c.grant(ofAttrs, ino, from.Since, lease, func(in *inode, now, ends instant.Time) {
		had := in.attrs
		in.attrs = timeout{made: max(now, had.made), ends: max(ends, had.ends), by: from.Thread, found: had.found}
		if from.Finds {
			in.attrs.found = c.threads.add(had.found, entryReply{now, from.Thread})
		}
		if had.by != from.Thread && now < had.made.Add(replyDelay) {
			in.attrs.by = 0
		}
	})
}

// grant decides a timeout, and calls note under the lock if it gives one.
func (c *catalog) grant(k kind, ino honeyant.Ino, since uint64, lease Lease, note func(in *inode, now, ends instant.Time)) time.Duration {
	on := func() bool { return c.attrsOn.Load() && (k != ofNames || c.namesOn.Load()) }
	if !on() {
		return 0
	}
	now, left := instant.Now(), min(lease(), MaxTimeout)
	c.mu.Lock()
	defer c.mu.Unlock()
	p, slot := &c.invalidated[k], Slot(ino)
	if left < minTimeout || !on() || p.gen[slot] > since && c.does(refuseLateTimeouts) || now < p.backoff[slot] {
		return 0
	}
	in := c.add(ino, k)
	if in == nil {
		return 0
	}
	note(in, now, now.Add(left))
	p.last = max(p.last, now.Add(left))
	c.given.Add(1)
	return left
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
	began  instant.Time
}

// Asked is due when a request begins that its thread waits for. A thread makes one such request at
// a time, so the kernel has processed all earlier replies to it.
func (c *catalog) Asked(thread uint32) {
	slot := &c.threads[thread%uint32(len(c.threads))]
	slot.mu.Lock()
	defer slot.mu.Unlock()
	slot.thread, slot.began = thread, instant.Now()
}

// askedSince reports whether a thread is known to have begun a request after a moment.
func (p *threadProgress) askedSince(thread uint32, moment instant.Time) bool {
	slot := &p[thread%uint32(len(p))]
	slot.mu.Lock()
	defer slot.mu.Unlock()
	return thread != 0 && slot.thread == thread && slot.began > moment
}

// entryReply is a reply from which the kernel may create an inode.
type entryReply struct {
	sent   instant.Time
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
