package fuse

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/fileprobe"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/util/spin"
	"github.com/honeyant/honeyant/internal/util/wait"
	"github.com/honeyant/honeyant/volume"
)

// kernelCache tracks the names and attributes that the kernel may use without asking, and
// invalidates them when the volume's leases no longer cover them.
//
// A reply gets a timeout only if nothing in it was invalidated since its request began (see begin).
// That check and the entry into the table are one atomic step. An invalidation first marks the
// inodes, then reads the table, then notifies the kernel. So each reply that the kernel gets
// afterwards is safe, for one of three reasons:
//
//   - It was in the table when the invalidation read it, and the kernel discards it (F8).
//   - It has no timeout.
//   - Its request began after the invalidation.
type kernelCache struct {
	quiet     time.Duration
	notifying chan struct{} // a semaphore: one invalidation notifies the kernel at a time
	kernel
	epochs bool        // the kernel can expire names
	below  func() bool // reports whether anything is mounted below; expiring names would detach it

	threads threadProgress

	namesOn, attrsOn atomic.Bool
	canNotify        atomic.Bool // kernel is set; stays true when caching is turned off

	mu    spin.Mutex // guards what follows
	gen   uint64
	names timeouts                  // by directory
	attrs timeouts                  // by inode
	acls  map[honeyant.Ino]struct{} // inodes whose ACLs the kernel may cache, without a timeout
	// Directories whose listings the kernel may cache, without a timeout.
	lists map[honeyant.Ino]*cachedListing
	pageStores

	// Send times of READDIRPLUS replies that the kernel may not have processed.
	arriving map[listing]time.Time

	expiries, invalidations, given atomic.Uint64
}

// timeouts is the table for one kind of reply: names or attributes.
type timeouts struct {
	of      map[honeyant.Ino]timeout
	dropped [cacheSlots]uint64        // gen of the last invalidation
	backoff [cacheSlots]instant       // no timeouts until then, because the inode keeps changing
	pause   [cacheSlots]time.Duration // the length of that back-off
	last    instant                   // the latest end of all
}

// backOff stops timeouts for an inode that changed elsewhere. The pause doubles while it keeps
// changing.
func (p *timeouts) backOff(slot uint64, now instant, least, most time.Duration) {
	pause := least
	if now < p.backoff[slot].add(most) {
		pause = wait.Next(p.pause[slot], 0, most)
	}
	p.pause[slot], p.backoff[slot] = pause, now.add(pause)
}

// timeout records when the kernel was last allowed to cache something, and until when.
type timeout struct {
	made, ends instant
	by         uint32 // the thread that got all replies within replyDelay; 0 if several or unknown
	found      entryReplies
}

// kernel is the notifications that a transport can send. Each call returns when the kernel has
// processed it, and may hang if the kernel does.
type kernel interface {
	// expireNames makes the kernel look up every name again, including those with a reply in
	// flight.
	expireNames() error
	// expireAttrs does the same for an inode's attributes. known is false if the kernel has no such
	// inode, though it may still create one from a reply in flight.
	expireAttrs(ino uint64) (known bool, err error)
	// expireListing drops a directory's cached listing and attributes. An unknown inode is not an
	// error.
	expireListing(ino uint64) error
	// storePages gives the kernel whole pages of a file, and expirePages drops pages from off on.
	// The kernel need not know the inode. Both wait for pending reads of those pages.
	storePages(ino uint64, off int64, data []byte) error
	expirePages(ino uint64, off, length int64) error
	// raiseSize makes a file's size at least size. It waits for requests on the last page, which
	// can exist only if busy is set.
	raiseSize(ino, size uint64, busy bool) error
	// runProbe runs a probe, and probes reports whether a thread may be running one.
	runProbe(p fileprobe.Probe) error
	probes(thread uint32) bool
}

const (
	cacheSlots = 4096
	maxCached  = 32 << 10 // entries per table
	// maxTimeout is the longest timeout, and minTimeout the shortest that is worth giving.
	maxTimeout = 2 * time.Second
	minTimeout = 20 * time.Millisecond
	// timeoutSlack is how long an entry stays in the table after its timeout. The kernel starts
	// counting only when the calling program has processed the reply.
	timeoutSlack = 5 * time.Second
	// replyDelay is how long the kernel may take to create an inode from a reply. Until then, the
	// invalidation of an inode that it does not know is repeated.
	replyDelay = 500 * time.Millisecond
	replyRetry = 5 * time.Millisecond
	// calmFor is the default of Options.Calm.
	calmFor = 500 * time.Millisecond
	// A single change pauses caching for Options.Calm divided by firstBackoff. Attributes never
	// pause for longer: they are invalidated one by one, but names for the whole mount.
	firstBackoff = 32
	// notifyDeadline is how long a notification may take. After that, caching is turned off.
	notifyDeadline = maxTimeout + time.Second
)

func newKernelCache(calm time.Duration) *kernelCache {
	return &kernelCache{
		quiet: calm, notifying: make(chan struct{}, 1), below: func() bool { return false },
		names: timeouts{of: map[honeyant.Ino]timeout{}}, attrs: timeouts{of: map[honeyant.Ino]timeout{}},
		acls: map[honeyant.Ino]struct{}{}, lists: map[honeyant.Ino]*cachedListing{}, arriving: map[listing]time.Time{},
		pageStores: pageStores{inFlight: map[honeyant.Ino]int{}, writers: map[honeyant.Ino]int{}, free: make(chan []byte, maxPageStores)},
	}
}

func cacheSlot(ino honeyant.Ino) uint64 { return uint64(ino) * 0x9e3779b97f4a7c15 >> 52 }

func (k *kernelCache) on() bool { return k.namesOn.Load() || k.attrsOn.Load() }

func (k *kernelCache) off() {
	k.namesOn.Store(false)
	k.attrsOn.Store(false)
}

// begin returns the current generation. Call it when a request begins.
func (k *kernelCache) begin() uint64 {
	if !k.on() {
		return 0
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.gen
}

// name returns the timeout for a reply about a name in dir, or 0 for none. since is the request's
// result of begin, and lease returns how long the reply stays valid.
func (k *kernelCache) name(dir honeyant.Ino, since uint64, lease func() time.Duration) time.Duration {
	return k.grant(&k.namesOn, &k.names, dir, requester{since: since}, lease)
}

// attr is name for the attributes of an inode.
func (k *kernelCache) attr(ino honeyant.Ino, from requester, lease func() time.Duration) time.Duration {
	return k.grant(&k.attrsOn, &k.attrs, ino, from, lease)
}

// requester identifies the request that a reply is for.
type requester struct {
	since  uint64
	thread uint32 // 0 if unknown
	finds  bool   // the reply is for a name, so the kernel may create an inode from it
}

func (k *kernelCache) grant(on *atomic.Bool, p *timeouts, ino honeyant.Ino, from requester, lease func() time.Duration) time.Duration {
	if !on.Load() {
		return 0
	}
	now := currentInstant()
	left := min(lease(), maxTimeout)
	if left < minTimeout {
		return 0
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	slot := cacheSlot(ino)
	if !on.Load() || p.dropped[slot] > from.since || now < p.backoff[slot] {
		return 0
	}
	had, ok := p.of[ino]
	if !ok && len(p.of) >= maxCached {
		return 0
	}
	next := timeout{made: max(now, had.made), ends: now.add(left), by: from.thread, found: had.found}
	if from.finds {
		next.found = k.threads.add(had.found, entryReply{now, from.thread})
	}
	if ok && had.by != next.by && now < had.made.add(replyDelay) {
		next.by = 0
	}
	next.ends = max(next.ends, had.ends)
	p.of[ino] = next
	p.last = max(p.last, next.ends)
	k.given.Add(1)
	return left
}

// noteACL records that the kernel is about to get an ACL. Call it before reading the ACL: the
// kernel caches it until the next lookup of the name or an invalidation.
func (k *kernelCache) noteACL(ino honeyant.Ino) {
	if !k.on() {
		return
	}
	k.mu.Lock()
	if len(k.acls) >= maxCached {
		k.mu.Unlock()
		k.invalidate(context.Background(), nil, volume.ChangedRemotely)
		k.mu.Lock()
	}
	k.acls[ino] = struct{}{}
	k.mu.Unlock()
}

// invalidate is the mount's volume.InvalidateFunc. It returns when the kernel has stopped using
// what it cached of inos. nil means all inodes.
//
// For ChangedLocally, this kernel requested the change and updates its names, ACLs and attributes
// itself. Attributes are still invalidated if a reply to another thread may be in flight. The
// kernel would take that reply as newer than a change to a directory, because fuse_dir_changed does
// not raise attr_version.
func (k *kernelCache) invalidate(ctx context.Context, inos []honeyant.Ino, why volume.Cause) {
	if why == volume.ChangedLocally {
		k.changedLocally(inos, threadOf(ctx))
		return
	}
	if !k.on() {
		k.awaitExpiry(&k.names, &k.attrs)
		return
	}
	any := k.mark(inos, why == volume.ChangedRemotely)
	k.awaitStores(inos)
	if !any {
		k.awaitNotifications() // another invalidation may be notifying the kernel right now
		return
	}
	deadline := time.NewTimer(notifyDeadline)
	defer deadline.Stop()
	select {
	case k.notifying <- struct{}{}:
	case <-deadline.C:
		k.disable()
		return
	}
	done := make(chan bool, 1) // buffered: the goroutine may outlive the wait
	go func() {                // a hung kernel must not block the caller; see notifyDeadline
		ok := k.expire(inos)
		if !ok {
			k.off() // before other invalidations find the tables empty and return
		}
		<-k.notifying
		done <- ok
	}()
	select {
	case ok := <-done:
		if !ok || !k.on() { // another invalidation may have taken the entries and failed
			k.disable()
		}
	case <-deadline.C:
		k.disable()
	}
}

// changedLocally is invalidate for a change that a thread of this kernel requested.
func (k *kernelCache) changedLocally(inos []honeyant.Ino, thread uint32) {
	if !k.attrsOn.Load() {
		return
	}
	var doubtful []honeyant.Ino
	k.mu.Lock()
	k.gen++
	for _, ino := range inos {
		k.attrs.dropped[cacheSlot(ino)] = k.gen
		p, ok := k.attrs.of[ino]
		if ok && (thread == 0 || p.by != thread) && p.made.age() < replyDelay {
			doubtful = append(doubtful, ino)
		}
	}
	k.mu.Unlock()
	// Safe inside a request: expiring attributes takes no lock that it holds.
	for _, ino := range doubtful {
		k.invalidations.Add(1)
		before := currentInstant()
		known, err := k.expireAttrs(uint64(ino))
		if err != nil {
			k.disable()
			return
		}
		if known {
			k.outdate(ino, before)
		}
	}
}

// outdate records that the kernel ignores the replies about an inode that were sent before a given
// time. Otherwise each invalidation would cause a GETATTR, and that another invalidation.
func (k *kernelCache) outdate(ino honeyant.Ino, before instant) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if p, ok := k.attrs.of[ino]; ok && p.made < before {
		p.made = p.made.add(-replyDelay)
		k.attrs.of[ino] = p
	}
}

// mark denies timeouts to the requests in progress for inos. With calm, it also denies them to new
// requests for a short time. It reports whether the kernel may have any of inos cached.
func (k *kernelCache) mark(inos []honeyant.Ino, calm bool) (any bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.gen++
	if inos == nil {
		for i := range cacheSlots {
			k.names.dropped[i], k.attrs.dropped[i] = k.gen, k.gen
		}
		return len(k.names.of)+len(k.attrs.of)+len(k.acls)+len(k.lists) > 0
	}
	now := currentInstant()
	for _, ino := range inos {
		slot := cacheSlot(ino)
		k.names.dropped[slot], k.attrs.dropped[slot] = k.gen, k.gen
		if calm {
			k.names.backOff(slot, now, k.quiet/firstBackoff, k.quiet)
			k.attrs.backOff(slot, now, k.quiet/firstBackoff, k.quiet/firstBackoff)
		}
		_, name := k.names.of[ino]
		_, attr := k.attrs.of[ino]
		_, acl := k.acls[ino]
		_, list := k.lists[ino]
		any = any || name || attr || acl || list
	}
	return any
}

// awaitNotifications waits until no other invalidation is notifying the kernel.
func (k *kernelCache) awaitNotifications() {
	if !k.turn() {
		k.disable()
		return
	}
	<-k.notifying
	if !k.on() {
		k.awaitExpiry(&k.names, &k.attrs)
	}
}

// turn acquires k.notifying. It returns false after notifyDeadline.
func (k *kernelCache) turn() bool {
	select {
	case k.notifying <- struct{}{}: // usually free, so avoid starting a timer
		return true
	default:
	}
	deadline := time.NewTimer(notifyDeadline)
	defer deadline.Stop()
	select {
	case k.notifying <- struct{}{}:
		return true
	case <-deadline.C:
		return false
	}
}

// expire notifies the kernel, and reports whether that succeeded. Timeouts given from now on stay
// in the tables.
func (k *kernelCache) expire(inos []honeyant.Ino) bool {
	names, attrs, lists, late := k.take(inos)
	ok := k.forgetListings(lists)
	if names {
		ok = k.forgetNames() && ok
	}
	if len(late) > 0 {
		k.awaitListings(late)
		ok = k.forgetNames() && ok
	}
	unknown := attrs[:0]
	for _, a := range attrs {
		k.invalidations.Add(1)
		processed := k.threads.processed(a.found[0]) && k.threads.processed(a.found[1])
		known, err := k.expireAttrs(uint64(a.ino))
		ok = ok && err == nil
		if !known && !processed && err == nil {
			unknown = append(unknown, a)
		}
	}
	for _, a := range unknown {
		ok = k.awaitInode(a.ino, a.found) && ok
	}
	return ok
}

// forgetNames makes the kernel look up all names again. If something is mounted below, expiring the
// names would detach it. So it then waits for their timeouts instead, and gives no new ones until
// that mount is gone.
func (k *kernelCache) forgetNames() bool {
	if k.below() {
		k.namesOn.Store(false)
		k.awaitExpiry(&k.names)
		return true
	}
	k.expiries.Add(1)
	return k.expireNames() == nil
}

// givenAttr is an inode whose attributes the kernel was allowed to cache.
type givenAttr struct {
	ino   honeyant.Ino
	found entryReplies
}

// take removes the entries for inos from the tables, and returns what must be invalidated. late has
// the directories with READDIRPLUS replies in flight.
func (k *kernelCache) take(inos []honeyant.Ino) (names bool, attrs []givenAttr, lists []honeyant.Ino, late map[honeyant.Ino]bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	arriving := k.underway()
	one := func(ino honeyant.Ino) {
		p, attr := k.attrs.of[ino]
		_, acl := k.acls[ino]
		if attr || acl {
			attrs = append(attrs, givenAttr{ino, p.found})
		}
		if _, list := k.lists[ino]; list {
			lists = append(lists, ino)
		}
		delete(k.attrs.of, ino)
		delete(k.acls, ino)
		delete(k.lists, ino)
	}
	if inos == nil {
		for ino := range k.lists {
			one(ino)
		}
		for ino := range k.acls {
			one(ino)
		}
		for ino := range k.attrs.of {
			one(ino)
		}
		names = len(k.names.of) > 0
	}
	for _, ino := range inos {
		one(ino)
		if _, ok := k.names.of[ino]; ok {
			names = true
		}
	}
	if names { // keep those with replies in flight: they survive the new epoch
		maps.DeleteFunc(k.names.of, func(dir honeyant.Ino, _ timeout) bool { return !arriving[dir] })
	}
	if inos != nil {
		maps.DeleteFunc(arriving, func(dir honeyant.Ino, _ bool) bool { return !slices.Contains(inos, dir) })
	}
	return names, attrs, lists, arriving
}

// awaitInode repeats the invalidation of an inode that the kernel did not know, while a reply about
// it may still be in flight.
func (k *kernelCache) awaitInode(ino honeyant.Ino, found entryReplies) bool {
	for {
		processed := !slices.ContainsFunc(found[:], func(r entryReply) bool {
			return !k.threads.processed(r) && !proc.Idle(r.thread)
		})
		if known, err := k.expireAttrs(uint64(ino)); known || processed || err != nil {
			return err == nil
		}
		time.Sleep(replyRetry)
	}
}

// checkSubmounts lets the kernel cache names unless something is mounted below.
func (k *kernelCache) checkSubmounts() {
	if k.attrsOn.Load() && k.epochs {
		k.namesOn.Store(!k.below())
	}
}

// disable stops giving timeouts, and waits until those already given have expired.
func (k *kernelCache) disable() {
	k.off()
	k.awaitExpiry(&k.names, &k.attrs)
}

// awaitExpiry waits until the given timeouts have expired. No new ones may be given meanwhile.
func (k *kernelCache) awaitExpiry(all ...*timeouts) {
	for _, p := range all {
		k.mu.Lock()
		left := -p.last.age()
		k.mu.Unlock()
		if left > 0 {
			time.Sleep(left) // at most maxTimeout
		}
	}
}

// prune removes the entries that expired more than timeoutSlack ago.
func (k *kernelCache) prune() {
	k.mu.Lock()
	defer k.mu.Unlock()
	past := currentInstant().add(-timeoutSlack)
	for _, p := range []*timeouts{&k.names, &k.attrs} {
		for ino, made := range p.of {
			if made.ends < past {
				delete(p.of, ino)
			}
		}
	}
}

// KeptStats are statistics of the kernel's caching.
type KeptStats struct {
	Names, Attrs  bool   // whether it may cache them
	Given         uint64 // replies with a timeout
	Expiries      uint64 // times that all names were expired
	Invalidations uint64 // invalidations of an inode's attributes or listing
}

// Kept returns the statistics of the kernel's caching.
func (fs *FS) Kept() KeptStats {
	k := fs.cache
	return KeptStats{
		Names: k.namesOn.Load(), Attrs: k.attrsOn.Load(),
		Given: k.given.Load(), Expiries: k.expiries.Load(), Invalidations: k.invalidations.Load(),
	}
}
