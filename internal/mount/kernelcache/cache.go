// Package kernelcache owns what the kernel caches of one mount: names, attributes, listings, and
// the pages and size of files. doc/internals/fuse.md describes the kernel's side.
//
// A method of Cache is an event, such as an open, a write or a recall. It updates the inode's
// record, and returns the actions to take before the reply (Plan). The package itself never
// sleeps, starts a goroutine or makes a system call. So its tests can run it in any order against a
// model of the kernel, and leave out each safeguard in turn.
package kernelcache

import (
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/util/instant"
	"github.com/honeyant/honeyant/internal/util/spin"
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

	// files guards all pages and what follows. It is taken before the volume's locks, and mu after.
	files  sync.Mutex
	closed [len(mostClosed)]map[honeyant.Ino]*pages
	warned instant.Time // of a failed nudge
}

// catalog is the part of a Cache that needs no open file: the records, timeouts, listings, recalls
// and pushes. It never takes Cache.files, so the volume may recall while it has its own locks.
type catalog struct {
	Config
	without safeguard // for tests

	connected, namesOn, attrsOn atomic.Bool
	threads                     threadProgress

	expiries, invalidations, given atomic.Uint64

	mu          spin.Mutex // guards the records, and what follows
	of          map[honeyant.Ino]*inode
	count       [kinds]int
	gen         uint64 // rises with each invalidation
	invalidated [ofAttrs + 1]invalidated
	names       int                 // in all directories
	quietFrom   [Slots]instant.Time // see quietCalms
	notifying   chan struct{}       // closed when the latest recall has notified the kernel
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

// kind is a kind of metadata. The kernel caches the last two without a timeout.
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

// safeguard is a step that keeps a byte or a name right. The tests demand that the model fails
// without it.
type safeguard uint8

const (
	_ safeguard = iota
	refuseLateTimeouts
	verifyNames
	verifyNamesAgain
	refuseTimeoutsInDoubt
	spareUnchangedNames
	keepUnleasedRecalled
	keepLaterRecalls
	awaitNameReplies
	awaitOwnNames
	outwaitAbsence
	expireAttrs
	trackACLs
	queueRecalls
	awaitNewInodes
	expireOwnChanges
	outwaitTimeouts
	expireListings
	expireListingsAgain
	expireUnleasedListings
	dropInheritedListings
	countChanges
	compareVersions
	sealOnlyUnchanged
	doubtTentative
	doubtOwnChanges
	doubtFailedChanges
	spoilChanged
	spoilByWrites
	spoilUnfinished
	awaitFirstDrop
	forgetInheritedPages
	dropFenced
	refreshForAttrs
	refreshForLocks
	refreshForOpens
	raiseAtFirstOpen
	raiseAfterDrop
	awaitEarlierRefresh
	repeatFailedRefresh
	dropAfterFailure
	awaitReaders
	awaitSiblings
	awaitReadersOfRefresh
	askWhileRefreshing
	askWhileBehind
	noteShortReads
	holdForForcedAttrs
	refuseOldForcedAttrs
	lowerByNudge
	discardForNudge
	discardAtFirstOpen
	askWhileOversized
	leaveShrunkToReply
	rememberSizes
	noteWrittenSizes
	forgetInheritedSize
	noteFailedWrites
	dropBeforeDirect
	dropAfterDirect
	dropOvertaken
	awaitOvertakenPage
	awaitOvertakenDrops
	filterWriteback
	awaitWritebacks
	refuseLatePushes
	refusePushesToWriters
	blockPushesToRefresh
	blockPushesToResize
	awaitPushes
	dropLatePushes
	showNewAccess
	askAgainForMtime
	refuseMtimeNudges
	holdForMtimeNudge
	forcePermissions
	refreshDuringWrites
	followFiles
	noteTailLoaders
	doubtLateNudges
	safeguards
)

func (c *catalog) does(s safeguard) bool { return c.without != s }

// New returns the cache of a mount that cannot notify its kernel yet.
func New(config Config) *Cache {
	c := &Cache{protectFrom: 1 << 20}
	c.Config, c.of = config, map[honeyant.Ino]*inode{}
	c.follower = follower{c: c, files: map[honeyant.Ino]struct{}{}}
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
	now := instant.Now()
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
