package metacache

import (
	"cmp"
	"container/list"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// cachedInode is the cached state of one inode.
type cachedInode struct {
	ino   honeyant.Ino
	at    *list.Element // in cache.lru
	bytes int64

	known  bool // attr is valid
	attr   honeyant.Attr
	target string // of a symlink; empty if unknown

	xattrs   map[string][]byte // a nil value means that the attribute does not exist
	noXattrs bool              // the inode has no extended attributes
	names    []string          // of all xattrs
	allNames bool

	// Of a directory.
	entries  map[string]cachedEntry
	order    []listedName // entries in listing order; nil until computed
	complete bool         // entries has all names of the directory
	listed   bool         // entries has all names up to cookie and lastName
	cookie   uint64
	lastName string
	shrunk   int // how often entries was dropped for lack of memory
	dirUse

	// Of a file with few extents.
	contents   *contents
	contentsAt *list.Element // in cache.contentsLRU
	// A page was considered for its extents; a large file gets no second one.
	extentsAsked bool
	// Its extents came with a Lookup, so their first use counts as a prefetch miss.
	readsAlone bool

	// Where it was found, and which prefetches loaded it, until its first use.
	dir          honeyant.Ino // 0 if unknown
	cookieIn     uint64       // its cookie in dir
	namePrefetch *dirPrefetch
	dataPrefetch *dirPrefetch // of contents
}

// dirUse is how a cached directory follows other machines' changes; see lease.Patch.
type dirUse struct {
	used   time.Time // last use by a program here; zero: none since it was held
	unused uint8     // notices since then
	// first and last bound the versions whose notices have come, but not their patches. While last
	// is not 0, the directory is neither served nor filled by replies.
	first, last uint64
	patched     uint64 // the version of the latest patch
}

func (u *dirUse) inUse() bool { return time.Since(u.used) < lease.IdleAfter }

func (k *cachedInode) isDir() bool { return k.attr.IsDir() || k.entries != nil }

// noteUse records that a program has used the inode, if it is a directory.
func (k *cachedInode) noteUse() {
	if k.isDir() {
		k.used = time.Now()
		k.unused = 0
	}
}

// cachedEntry is a name in a directory.
type cachedEntry struct {
	ino  honeyant.Ino // 0: there is no such name
	kind uint32
	at   uint64 // the directory's Version after the name's change; 0 if it came from a read
}

// contents is a file's data at one Version: all its extents, including inline bytes. Like
// attributes it is cached under the inode's lease, but it has its own memory budget.
type contents struct {
	version uint64
	extents []honeyant.Extent // ascending; shared with callers, so never modified
	chunks  []honeyant.ChunkRef
	bytes   int64
}

func (c *contents) reply(a *honeyant.Attr) *meta.ExtentsReply {
	return &meta.ExtentsReply{Attr: *a, Extents: c.extents, Chunks: c.chunks, Until: uint64(honeyant.MaxFileSize)}
}

// listedName is a name and its position in the listing. The name may have been removed.
type listedName struct {
	cookie uint64
	name   string
}

// inOrder returns all names in listing order. State.mu is held.
func (k *cachedInode) inOrder() []listedName {
	if k.order == nil {
		k.order = make([]listedName, 0, len(k.entries))
		for name := range k.entries {
			k.order = append(k.order, listedName{meta.NameCookie(name), name})
		}
		slices.SortFunc(k.order, func(a, b listedName) int {
			return cmp.Or(cmp.Compare(a.cookie, b.cookie), cmp.Compare(a.name, b.name))
		})
	}
	return k.order
}

// noteEntry counts a prefetched entry.
func (w *dirPrefetch) noteEntry(k *cachedInode, by func(*cachedInode) **dirPrefetch) {
	w.unusedEntries++
	w.hits.noteFetched()
	if k != nil && *by(k) == nil {
		*by(k) = w
	}
}

// noteNameHit counts the first use of a prefetched entry. State.mu is held.
func (k *cachedInode) noteNameHit() {
	if k.namePrefetch != nil {
		k.namePrefetch.unusedEntries--
		k.namePrefetch.hits.used++
		k.namePrefetch = nil
	}
}

// noteDataHit counts the first use of prefetched contents. State.mu is held.
func (k *cachedInode) noteDataHit() {
	if k.dataPrefetch != nil {
		k.dataPrefetch.unusedEntries--
		k.dataPrefetch.hits.used++
		k.dataPrefetch = nil
	}
}

// One in sampleEvery prefetched entries is withheld from the kernel's cache, to measure the hit
// rate. The kernel does not say whether it uses an entry.
const sampleEvery = 16

// leaveSample reports whether a prefetched entry may be cached by a front end that does not report
// its use. If so, the entry is removed from the statistics. If not, it is one of the samples (see
// sampleEvery). State.mu is held.
func (k *cachedInode) leaveSample() bool {
	switch {
	case k == nil || k.namePrefetch == nil:
		return true
	case k.ino%sampleEvery == 0:
		return false
	}
	k.namePrefetch.unusedEntries--
	// The count may have been halved since.
	k.namePrefetch.hits.fetched = max(0, k.namePrefetch.hits.fetched-1)
	k.namePrefetch = nil
	return true
}
