package kernelcache

import (
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
)

// Config is what a Cache knows of its mount and its machine.
type Config struct {
	Calm      time.Duration // the longest pause in caching after a change elsewhere
	LazyMtime bool          // an earlier mtime may get a timeout
	Log       *slog.Logger

	// Nudges reports whether a thread may be carrying out a nudge.
	Nudges func(thread uint32) bool
	// Idle reports whether a thread has ended, or sleeps in a call that looks up no path.
	Idle func(thread uint32) bool
	// Runtime returns the processor time of a thread that is runnable.
	Runtime func(thread uint32) (runtime string, runnable bool)
	// Siblings returns all threads of a thread's process.
	Siblings func(thread uint32) []int
}

// Cache is safe for concurrent use. Set its fields before the first request.
type Cache struct {
	catalog
	follower follower
	// DropsPages means that the kernel writes back and drops pages before a direct write.
	DropsPages  bool
	protectFrom uint64 // how many cached bytes are worth keeping through stat and open

	// files guards all pages records and the fields below. The order of the locks is files, those
	// of the volume, mu.
	files  sync.Mutex
	closed [len(mostClosed)]map[honeyant.Ino]*pages
	warned syncx.Instant // when a failed nudge was last logged as a warning
}

// catalog is the part of a Cache that needs no open file: the records, timeouts, listings, recalls
// and pushes. It never takes Cache.files, so the volume may recall while it has its own locks.
type catalog struct {
	Config
	without  safeguard // for tests
	listFrom int       // leastListed, except in tests

	connected, namesOn, attrsOn atomic.Bool
	threads                     threadProgress

	expiries, invalidations, given atomic.Uint64

	mu          syncx.SpinMutex // guards the records, and what follows
	of          map[honeyant.Ino]*inode
	count       [kinds]int
	gen         uint64 // rises with each invalidation
	invalidated [ofAttrs + 1]invalidated
	names       int                  // in all directories
	quietFrom   [Slots]syncx.Instant // see quietCalms
	notifying   chan struct{}        // closed when the latest recall has notified the kernel
	pushes      pushes
}

// inode is the record of all that the kernel may have of an inode.
type inode struct {
	has     [kinds]bool
	dir     *directory
	attrs   timeout
	listing *listing

	pushing busy
	writers int    // opens for writing and truncations, which forbid pushes
	pages   *pages // written under both locks
}

// kind is a kind of metadata. The kernel caches ACLs and listings without a timeout.
type kind uint8

const (
	ofNames kind = iota
	ofAttrs
	ofACL
	ofListing
	kinds
)

const (
	// Slots is the size of the tables that Slot indexes.
	Slots = 4096
	// maxCached bounds the names, and the inodes with each other kind of metadata.
	maxCached = 32 << 10
	// MaxTimeout is the longest timeout.
	MaxTimeout = 2 * time.Second
	// NotifyDeadline is how long a notification may take.
	NotifyDeadline = MaxTimeout + time.Second
)

// Slot spreads inodes over a table of Slots entries.
func Slot(ino honeyant.Ino) uint64 { return uint64(ino) * 0x9e3779b97f4a7c15 >> 52 }

var pageSize = uint64(os.Getpagesize())

// safeguard names a step that keeps a byte or a name right. c.does(s) is always true in the
// product. The tests turn each step off in turn, and demand that the model then fails.
type safeguard uint8

const (
	_                      safeguard = iota
	refuseLateTimeouts               // no timeout if an invalidation came after the request began
	verifyNames                      // check a recalled directory's names before its GETATTR reply
	verifyNamesAgain                 // a verification that was already running does not count
	refuseTimeoutsInDoubt            // no timeout while a directory's names are unverified
	spareUnchangedNames              // expire only the names that have changed
	keepUnleasedRecalled             // a name without a lease leaves its directory unverified
	keepLaterRecalls                 // so does a recall during the verification
	doubtUnleasedListings            // so does a name that is only in a listing without a lease
	doubtPartialListings             // a listing that ends early shows no name to be missing
	awaitNameReplies                 // expire a name only after the kernel has processed its replies
	awaitOwnNames                    // verify only after the kernel has applied its own change
	outwaitAbsence                   // wait for the timeout of a missing name that was not expired
	expireAttrs                      // a recall expires the attributes
	trackACLs                        // and the ACLs
	queueRecalls                     // a recall waits for the notifications of earlier ones
	awaitNewInodes                   // expire again while a reply in flight may create the inode
	expireOwnChanges                 // a local change expires the replies in flight to other threads
	outwaitTimeouts                  // if notifications fail, a recall waits for all timeouts
	expireListings                   // a recall expires the listing
	expireListingsAgain              // and again after the replies in flight
	expireUnleasedListings           // expire a listing that was read without a lease
	dropInheritedListings            // the first open drops what an earlier daemon may have listed
	countChanges                     // detect a change by the volume's count, not by the mtime
	compareVersions                  // and that of a closed file by its version
	sealOnlyUnchanged                // a closed file that has changed gets no version
	doubtTentative                   // an open drops the pages if a change may be uncounted
	doubtOwnChanges                  // a local change keeps the pages valid only if it was alone
	doubtFailedChanges               // and only if it succeeded
	spoilChanged                     // a first open drops the pages of a changed file
	spoilByWrites                    // an open after a write drops the pages, unless protected
	spoilUnfinished                  // so does one after a close during a refresh or a drop
	awaitFirstDrop                   // an open's drop counts only after a request on that handle
	forgetInheritedPages             // pages from an earlier daemon count as stale
	dropFenced                       // drop the pages when a program loses its lock
	refreshForAttrs                  // refresh before a reply with attributes
	refreshForLocks                  // refresh before a lock is granted
	refreshForOpens                  // refresh before another open of an open file
	raiseAtFirstOpen                 // a first open raises the kernel's size
	raiseAfterDrop                   // a refresh raises the size after it has dropped the pages
	awaitEarlierRefresh              // a refresh that was already running does not count
	repeatFailedRefresh              // a failed refresh leaves the pages marked as stale
	dropAfterFailure                 // an open whose refresh failed drops the pages
	awaitReaders                     // raise the size only when no thread holds the last page
	awaitSiblings                    // after a timeout, wait for all threads of those processes
	awaitReadersOfRefresh            // a direct write during a refresh waits for the readers too
	askWhileRefreshing               // no timeout during a refresh or a drop
	askWhileBehind                   // no timeout while the pages are stale
	noteShortReads                   // a short READ leaves zeros in the last page
	holdForForcedAttrs               // other replies wait until the kernel has taken a forced size
	refuseOldForcedAttrs             // never force a size that is out of date
	lowerByNudge                     // lower the size by a short READ, not by a reply
	discardForNudge                  // the kernel discards a reply whose refresh has not succeeded
	discardAtFirstOpen               // a first open ends earlier replies that would lower the size
	askWhileOversized                // no timeout while the kernel's size may be too large
	leaveShrunkToReply               // without a nudge, let the reply lower the size
	rememberSizes                    // remember the sizes shown of closed files
	noteWrittenSizes                 // a write raises the size that the kernel may have
	forgetInheritedSize              // the size from an earlier daemon is unknown
	noteFailedWrites                 // a short write leaves the pages stale
	dropBeforeDirect                 // drop the range before a direct write, if the kernel does not
	dropAfterDirect                  // drop it afterwards, since a reader may have loaded it
	dropOvertaken                    // drop a written range if a READ may have overtaken the WRITE
	awaitOvertakenPage               // a write that ends with a whole page waits for that drop
	awaitOvertakenDrops              // a refresh waits for it too
	filterWriteback                  // ignore the writeback of pages from before an O_TRUNC
	awaitWritebacks                  // an open with O_TRUNC waits for the writebacks in progress
	refuseLatePushes                 // no push of bytes that were read before an invalidation
	refusePushesToWriters            // no push to a file that is open for writing
	blockPushesToRefresh             // a refresh stops the pushes first
	blockPushesToResize              // so does a truncation
	awaitPushes                      // wait for the pushes in progress
	dropLatePushes                   // a push that outlasts that wait drops its own pages
	showNewAccess                    // a new mode, owner or link count ends the pages' protection
	askAgainForMtime                 // a reply with the previous mtime gets no timeout
	refuseMtimeNudges                // refuse a nudge's SETATTR if the file has changed otherwise
	holdForMtimeNudge                // other replies wait until the kernel has taken its reply
	forcePermissions                 // a nudge brings new permissions before the kernel checks them
	refreshDuringWrites              // refresh a shrunk file while a write extends it
	followFiles                      // keep checking open files whose pages no lease covers
	noteTailLoaders                  // a thread that got a short READ counts as a reader
	doubtLateNudges                  // a nudge that outlasts the last close leaves the size unknown
	safeguards
)

func (c *catalog) does(s safeguard) bool { return c.without != s }

// New returns the cache of a mount that cannot notify its kernel yet.
func New(config Config) *Cache {
	c := &Cache{protectFrom: 1 << 20}
	c.Config = config
	c.listFrom = leastListed
	c.of = map[honeyant.Ino]*inode{}
	c.follower = follower{c: c, files: map[honeyant.Ino]struct{}{}, unsure: map[honeyant.Ino]uint64{}}
	for i := range c.closed {
		c.closed[i] = map[honeyant.Ino]*pages{}
	}
	return c
}

// Connect reports that the kernel can be notified from now on.
func (c *catalog) Connect() { c.connected.Store(true) }

// Enable lets the kernel cache names, attributes and listings.
func (c *catalog) Enable() {
	c.attrsOn.Store(true)
	c.namesOn.Store(true)
}

// Disable stops giving timeouts.
func (c *catalog) Disable() {
	c.namesOn.Store(false)
	c.attrsOn.Store(false)
}

// Stats are statistics of the kernel's caching.
type Stats struct {
	Names, Attrs                   bool
	Given, Expiries, Invalidations uint64
}

// Stats returns the present statistics.
func (c *catalog) Stats() Stats {
	return Stats{c.namesOn.Load(), c.attrsOn.Load(), c.given.Load(), c.expiries.Load(), c.invalidations.Load()}
}

// record returns an inode's record, which it makes if need be. c.mu is held.
func (c *catalog) record(ino honeyant.Ino) *inode {
	in := c.of[ino]
	if in == nil {
		in = new(inode)
		c.of[ino] = in
	}
	return in
}

// add notes that the kernel has a kind of metadata. It returns nil if too many inodes have that.
// c.mu is held.
func (c *catalog) add(ino honeyant.Ino, k kind) *inode {
	if in := c.of[ino]; in != nil && in.has[k] {
		return in
	}
	if c.count[k] >= maxCached && k != ofACL && k != ofNames { // Tick and NameTimeout bound those
		return nil
	}
	in := c.record(ino)
	in.has[k] = true
	c.count[k]++
	return in
}

// remove undoes add, and deletes a record that is then empty. c.mu is held.
func (c *catalog) remove(ino honeyant.Ino, in *inode, ks ...kind) {
	for _, k := range ks {
		if in.has[k] {
			in.has[k] = false
			c.count[k]--
		}
	}
	if !in.has[ofNames] {
		in.dir = nil
	}
	if !in.has[ofAttrs] {
		in.attrs = timeout{}
	}
	if !in.has[ofListing] {
		in.listing = nil
	}
	if in.has == [kinds]bool{} && in.pushing.n == 0 && in.writers == 0 && in.pages == nil {
		delete(c.of, ino)
	}
}

// Tick is due about once a second. It forgets what has run out, and makes room.
func (c *Cache) Tick() Plan {
	c.files.Lock()
	for _, p := range c.closed[closedProtected] {
		c.seal(p)
	}
	c.files.Unlock()
	inherited := Plan(c.follower.schedule)
	c.mu.Lock()
	defer c.mu.Unlock()
	now := syncx.NowInstant()
	past := now.Add(-timeoutSlack)
	for ino, in := range c.of {
		if c.count[ofNames]+c.count[ofAttrs] == 0 {
			break
		}
		if in.dir != nil && c.sweepNames(in.dir, now) {
			c.remove(ino, in, ofNames)
		}
		if in.attrs.ends < past {
			c.remove(ino, in, ofAttrs)
		}
	}
	if max(c.count[ofACL], c.count[ofListing]) < maxCached {
		return inherited
	}
	return inherited.then(one(Action{Op: Start, Plan: c.Recalled(nil, false)}))
}
