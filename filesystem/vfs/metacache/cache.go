package metacache

import (
	"container/list"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta/lease"
)

// cache holds names and attributes under shared leases. The leader's reply about an inode stays
// valid until the inode is recalled, this volume changes it, or the era of the leases ends.
//
// A reply that is in flight during such an event must not be cached. To detect that, gen counts the
// events, and recalled and changed store the gen of each inode's last one, by a hash of its number.
//
// Before this volume sends a change, it marks the affected inodes busy until the outcome is known.
// Busy inodes are neither served nor cached, since other machines may see the change first. The
// change's effects are then applied to the cache, in Version order. It is safe for concurrent use.
type cache struct {
	max      int64 // approximate limit in bytes
	volume   honeyant.VolumeID
	held     *heldInodes // answers for the inodes that are held exclusively
	watchers *watchers
	requests *requests
	usage    *usage

	mu         *syncx.SpinMutex // the State's lock; guards the fields below
	owner      *session.Session // the session that holds the leases
	era        uint64
	inodes     map[honeyant.Ino]*cachedInode
	lru        list.List // of *cachedInode, most recently used first
	bytes      int64
	gen        uint64
	recalled   [genSlots]uint64
	changed    [genSlots]uint64
	noticed    [genSlots]uint64 // gen of the last notice of another machine's change
	released   [genSlots]uint64 // gen at which the inode's exclusive lease was last given up
	recent     recentChanges
	busy       map[honeyant.Ino]int
	prefetches prefetchTable
	nextPatch  chan struct{} // see awaitPatch; nil if nobody waits

	contentsLRU   list.List // of *cachedInode with contents, most recently used first
	contentsBytes int64

	hits, misses, recalls atomic.Uint64
}

const genSlots = 4096

// Rough costs in bytes.
const (
	inodeCost = 400
	nameCost  = 100
	xattrCost = 64
)

func newCache(o *Options, held *heldInodes, ws *watchers, q *requests, us *usage) *cache {
	return &cache{
		max: o.CacheMemory, volume: o.Volume, held: held, watchers: ws, requests: q, usage: us, mu: held.mu,
		inodes: map[honeyant.Ino]*cachedInode{}, busy: map[honeyant.Ino]int{},
		prefetches: prefetchTable{byKey: map[prefetchKey]*dirPrefetch{}},
	}
}

func genSlot(ino honeyant.Ino) uint64 { return uint64(ino) * 0x9e3779b97f4a7c15 >> 52 }

// forget drops inodes that were recalled.
func (n *cache) forget(files []lease.OpenFile) {
	n.mu.Lock()
	n.recalls.Add(uint64(len(files)))
	n.gen++
	cached := 0
	for _, f := range files {
		if n.inodes[f.Ino] != nil {
			cached++
		}
		n.recalled[genSlot(f.Ino)] = n.gen
		n.drop(f.Ino)
	}
	n.mu.Unlock()
	why := ChangedRemotely
	if cached < len(files)/2 { // mostly uncached inodes: the leader is freeing room in its table
		why = Evicted
	}
	if n.watchers.all.Load() != nil {
		n.watchers.Invalidate(inodesOfRecall(files), why)
	}
}

// leasesReturned is called once exclusive leases have been returned. Replies obtained under them
// are no longer covered by any lease.
func (n *cache) leasesReturned(inos []honeyant.Ino) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.noteReturned(inos)
	n.dropAll(inos)
}

func (n *cache) noteReturned(inos []honeyant.Ino) {
	n.held.clearUnreturned(inos)
	n.gen++
	for _, ino := range inos {
		n.recalled[genSlot(ino)] = n.gen
	}
}

// adopt empties the cache and makes s its owner.
func (n *cache) adopt(s *session.Session) {
	n.mu.Lock()
	n.owner = s
	n.era = 0
	clear(n.busy)
	n.clear()
	n.mu.Unlock()
	n.watchers.Invalidate(nil, ChangedRemotely)
}

// inForce reports whether s is the owner and its leases are valid. It empties the cache if their
// era has changed. n.mu is held.
func (n *cache) inForce(s *session.Session) bool {
	if n.owner != s {
		return false
	}
	era, ok := s.Leases.Era()
	if n.era != era {
		n.clear()
		n.era = era
	}
	return ok
}

func (n *cache) clear() {
	n.wakeReaders()
	clear(n.inodes)
	n.lru.Init()
	n.contentsLRU.Init()
	n.bytes = 0
	n.contentsBytes = 0
}

func (n *cache) drop(ino honeyant.Ino) {
	if k := n.inodes[ino]; k != nil {
		n.lru.Remove(k.at)
		n.bytes -= k.bytes
		n.dropContents(k)
		delete(n.inodes, ino)
		if k.last != 0 {
			n.wakeReaders()
		}
	}
}

// wakeReaders lets all in awaitPatch look again. mu is held.
func (n *cache) wakeReaders() {
	if n.nextPatch != nil {
		close(n.nextPatch)
		n.nextPatch = nil
	}
}

// usable returns the cached entry for an inode, nil if it must not be served.
func (n *cache) usable(ino honeyant.Ino) *cachedInode {
	k := n.inodes[ino]
	if k == nil || n.busy[ino] > 0 {
		return nil
	}
	k.noteUse()
	if k.last != 0 {
		return nil
	}
	n.lru.MoveToFront(k.at)
	return k
}

// entry finds or creates the cached state of an inode.
func (n *cache) entry(ino honeyant.Ino) *cachedInode {
	k := n.inodes[ino]
	if k == nil {
		k = &cachedInode{ino: ino, dirUse: dirUse{used: time.Now()}}
		k.at = n.lru.PushFront(k)
		n.inodes[ino] = k
		n.charge(k, inodeCost)
	}
	return k
}

// charge adds cost bytes to k, and evicts the least recently used inodes to make room.
func (n *cache) charge(k *cachedInode, cost int64) {
	k.bytes += cost
	n.bytes += cost
	if k.bytes > n.max/2 { // a directory that is too large
		n.shrink(k)
	}
	for n.bytes > n.max && n.lru.Len() > 1 {
		last, ok := n.lru.Back().Value.(*cachedInode)
		if !ok || last == k {
			return
		}
		n.drop(last.ino)
	}
}

// shrink drops k's entries, extended attributes and symlink target.
func (n *cache) shrink(k *cachedInode) {
	n.bytes -= k.bytes - inodeCost
	k.bytes = inodeCost
	k.shrunk++
	k.entries = nil
	k.order = nil
	k.complete = false
	k.listed = false
	k.xattrs = nil
	k.names = nil
	k.allNames = false
	k.noXattrs = false
	k.target = ""
}

func (n *cache) setAttr(a honeyant.Attr) *cachedInode {
	k := n.entry(a.Ino)
	if !k.known || a.Version >= k.attr.Version {
		k.attr = a
		k.known = true
		if k.contents != nil && k.contents.version != a.Version {
			n.dropContents(k)
		}
	}
	return k
}

func (n *cache) setName(dir honeyant.Ino, name string, e cachedEntry) {
	k := n.entry(dir)
	if k.entries == nil {
		k.entries = map[string]cachedEntry{}
	}
	if _, had := k.entries[name]; !had {
		n.charge(k, nameCost+int64(len(name)))
		if k.entries == nil {
			return // it has become too large
		}
		k.order = nil
	}
	k.entries[name] = e
}

// Generation returns the value to pass to ChangedSince. Call it before sending the request.
func (n *cache) Generation() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.gen
}

// ChangedSince reports whether, after generation since, this volume changed an inode at the leader
// or gave up its exclusive lease. It is also true for an inode that was deleted locally.
func (n *cache) ChangedSince(ino honeyant.Ino, since uint64) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.changed[genSlot(ino)] > since || n.held.deleted(ino)
}

// NameStats are statistics of the cache of names and attributes.
type NameStats struct {
	Inodes  int    // inodes in the cache
	Bytes   int64  // approximate memory use
	Hits    uint64 // reads answered from memory
	Misses  uint64 // reads that went to the leader
	Recalls uint64 // inodes recalled
}

// NameStats returns the statistics of the cache.
func (n *cache) NameStats() NameStats {
	n.mu.Lock()
	defer n.mu.Unlock()
	return NameStats{Inodes: len(n.inodes), Bytes: n.bytes, Hits: n.hits.Load(), Misses: n.misses.Load(), Recalls: n.recalls.Load()}
}

// CachedChild returns the inode that a name refers to. It returns 0 if the name does not exist or
// is not cached.
func (n *cache) CachedChild(dir honeyant.Ino, name string) honeyant.Ino {
	n.mu.Lock()
	s := n.owner
	n.mu.Unlock()
	if s == nil {
		return 0
	}
	ino, _ := n.child(s, dir, name)
	return ino
}

// setPlace notes where an inode was found. n.mu is held.
func (n *cache) setPlace(ino, dir honeyant.Ino, cookie uint64) {
	if k := n.inodes[ino]; k != nil {
		k.dir = dir
		k.cookieIn = cookie
	}
}

func (n *cache) dropAll(inos []honeyant.Ino) {
	for _, ino := range inos {
		n.drop(ino)
	}
}

func (n *cache) dropContents(k *cachedInode) {
	if k.contents != nil {
		n.contentsLRU.Remove(k.contentsAt)
		n.contentsBytes -= k.contents.bytes
		k.contents = nil
		k.contentsAt = nil
	}
}

// child returns the cached inode of a name, or 0 if the name does not exist.
func (n *cache) child(s *session.Session, dir honeyant.Ino, name string) (ino honeyant.Ino, known bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.inForce(s) {
		return 0, false
	}
	k := n.usable(dir)
	if k == nil {
		return 0, false
	}
	e, ok := k.entries[name]
	return e.ino, ok || k.complete
}
