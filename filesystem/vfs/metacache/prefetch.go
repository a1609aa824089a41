package metacache

import (
	"context"
	"math"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
)

// A program that walks a directory would pay a round trip for each name. So after a few misses, a
// page of the listing is fetched with attributes. It enters the cache through learn, like any
// reply, so a wrong guess costs only time and memory.

// prefetcher fills the cache with pages of a directory in which calls miss (see dirPrefetch).
type prefetcher struct {
	mu         *syncx.SpinMutex // the State's lock
	held       *heldInodes
	cache      *cache
	tree       *treePrefetcher
	pageCached func(*meta.ReadDirReply) // Files.PageCached
}

const (
	minMisses          = 2  // misses before a page is fetched
	unusedNamesPerMiss = 32 // unused entries that require one more miss
	unusedFilesPerMiss = 4  // the same, for entries with contents
	// Limit for a fully listed directory that fits the cache, and so has few pages.
	maxMisses   = 32
	smallDir    = 128         // a directory this small is fetched at its first miss
	firstPage   = 256         // entries of the first page
	maxPage     = 1024        // entries of later pages
	minPage     = 8           // smaller pages are not worth fetching
	pageTimeout = time.Second // limit for fetching or awaiting a page
)

// maxTold is the size of the largest file whose extents a page may have.
const maxTold = 16 * honeyant.ChunkSize

// entryCost is the approximate memory use of a name with attributes, in bytes.
const entryCost = inodeCost + nameCost + 20

// prefetch handles a cache miss. It may fetch a page, or wait for one that another call is
// fetching. It reports whether the cache is worth trying again.
func (pf *prefetcher) prefetch(ctx context.Context, s *session.Session, op meta.Op) bool {
	p, mine := pf.page(s, op)
	if p == nil {
		return false
	}
	if mine {
		if p.names {
			pf.tree.noteNamePage(s, p.op.Dir)
		}
		pf.fetchPage(ctx, s, p)
		return true
	}
	select {
	case <-p.done:
	case <-time.After(pageTimeout):
	case <-ctx.Done():
	}
	return true
}

// fetchPage fetches a page and caches it. It ignores errors: each waiting call then sends its own
// request.
func (pf *prefetcher) fetchPage(ctx context.Context, s *session.Session, p *dirPage) {
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	since := pf.cache.Generation()
	r, held, err := s.Leases.DoLeased(ctx, p.op, meta.Want{})
	pf.cache.learn(s, p.op, r, err, held, since)
	pf.mu.Lock()
	defer pf.mu.Unlock()
	if w := pf.cache.prefetches.byKey[prefetchKey{p.op.Dir, !p.names}]; w != nil && w.page == p {
		w.page = nil
		if list, ok := r.(*meta.ReadDirReply); ok && err == nil {
			pf.notePage(p.op, list, !p.op.Data || p.names)
			defer pf.pageCached(list)
		} else {
			w.unusedEntries += maxPage
		}
	}
	close(p.done)
}

// notePage updates the statistics after a page. names means that the page is judged by whether its
// names are used.
func (pf *prefetcher) notePage(op *meta.ReadDir, r *meta.ReadDirReply, names bool) {
	w := pf.cache.prefetches.of(prefetchKey{op.Dir, false})
	data := pf.cache.prefetches.of(prefetchKey{op.Dir, true})
	for i := range r.Entries {
		e := &r.Entries[i]
		k := pf.cache.inodes[e.Ino]
		// Held inodes need no page, so they do not count.
		if names && (k != nil || !pf.held.has(e.Ino)) {
			w.noteEntry(k, func(k *cachedInode) **dirPrefetch { return &k.namePrefetch })
		}
		if e.Told {
			data.noteEntry(k, func(k *cachedInode) **dirPrefetch { return &k.dataPrefetch })
		}
		if op.Data && k != nil {
			k.extentsAsked = true
		}
	}
	if count := len(r.Entries); op.Cookie == w.upTo && op.After == w.lastName {
		w.upTo = math.MaxUint64
		w.lastName = ""
		if !r.EOF && count > 0 {
			w.upTo = r.Entries[count-1].Cookie
			w.lastName = r.Entries[count-1].Name
		}
	}
	if count := len(r.Entries); op.Cookie == 0 && op.After == "" && !r.EOF && count > 0 {
		// Cookies are spread evenly over 63 bits.
		all := float64(count) * math.Exp2(63) / float64(r.Entries[count-1].Cookie)
		w.large = all*entryCost > float64(pf.cache.max)/2
	}
}

// withAttributes extends a Lookup to include the inode's details. It extends a plain listing to
// include attributes, and the contents of files, if prefetching those has been useful recently.
func (pf *prefetcher) withAttributes(op meta.Op) meta.Op {
	if o, ok := op.(*meta.Lookup); ok {
		with := *o
		with.Details = true
		return &with
	}
	o, ok := op.(*meta.ReadDir)
	if !ok || o.Plus {
		return op
	}
	pf.mu.Lock()
	defer pf.mu.Unlock()
	if !pf.cache.prefetches.nameHits.good() || o.Limit > pagesFit(pf.cache.max) {
		return op
	}
	with := *o
	with.Plus = true
	with.Data = pf.cache.prefetches.dataHits.good() && o.Limit <= pf.cache.dataLimit()
	return &with
}

// noteAttributes updates the statistics after the reply to a listing that withAttributes extended.
func (pf *prefetcher) noteAttributes(asked, op meta.Op, r meta.Reply, err error) {
	list, ok := r.(*meta.ReadDirReply)
	if asked == op || !ok || err != nil {
		return
	}
	pf.mu.Lock()
	defer pf.mu.Unlock()
	if o, ok := op.(*meta.ReadDir); ok {
		pf.notePage(o, list, true)
		pf.pageCached(list)
	}
}

// dataLimit returns the maximum number of entries in a page with contents.
func (n *cache) dataLimit() uint32 {
	return uint32(min(n.contentsMost()/(2*honeyant.InlineLimit), firstPage))
}

// pageFor returns the directory and the position of a page that could answer a read.
func (pf *prefetcher) pageFor(op meta.Op) (key prefetchKey, cookie uint64, ok bool) {
	switch op := op.(type) {
	case *meta.Lookup:
		if op.Name != "." && op.Name != ".." && op.Name != "" && len(op.Name) <= honeyant.MaxName {
			return prefetchKey{op.Parent, false}, meta.NameCookie(op.Name), true
		}
	case *meta.Extents:
		k := pf.cache.usable(op.Ino)
		if k == nil || k.dir == 0 || !k.known || !k.attr.IsFile() {
			break
		}
		ok = k.attr.Size <= meta.SmallFile || k.attr.Size <= maxTold && !k.extentsAsked
		k.extentsAsked = true
		return prefetchKey{k.dir, true}, k.cookieIn, ok
	}
	return key, 0, false
}

// page returns the page to wait for or, if mine is set, to fetch. It returns nil if the read should
// be sent on its own.
func (pf *prefetcher) page(s *session.Session, op meta.Op) (p *dirPage, mine bool) {
	pf.mu.Lock()
	defer pf.mu.Unlock()
	if !pf.cache.inForce(s) {
		return nil, false
	}
	key, cookie, ok := pf.pageFor(op)
	if !ok || pf.cache.busy[key.dir] > 0 {
		return nil, false
	}
	w := pf.cache.prefetches.of(key)
	if w.page != nil {
		if w.page.op.Cookie >= cookie {
			return nil, false
		}
		return w.page, false
	}
	w.noteMiss()
	ask := &meta.ReadDir{Volume: volumeAsked(op), Dir: key.dir, Plus: true, Data: key.data, Xattrs: true}
	if key.data {
		ok = pf.dataPage(w, ask, cookie, pf.cache.inodes[InodeOf(op)].attr.Size > meta.SmallFile)
	} else {
		ok = pf.namePage(w, ask, cookie)
	}
	if !ok || ask.Limit < minPage {
		return nil, false
	}
	w.misses = 0
	w.page = &dirPage{op: ask, names: !key.data, done: make(chan struct{})}
	return w.page, true
}

// namePage sets the range of names to fetch in ask. It returns false if no page is due yet.
func (pf *prefetcher) namePage(w *dirPrefetch, ask *meta.ReadDir, cookie uint64) bool {
	dir := pf.cache.inodes[w.key.dir]
	whole := dir != nil && dir.complete && len(dir.entries) <= maxPage
	fits := dir != nil && dir.complete && int64(len(dir.entries))*entryCost <= pf.cache.max*7/8
	needed := minMisses + w.unusedEntries/unusedNamesPerMiss
	if fits {
		needed = min(needed, maxMisses)
	}
	if w.misses < needed && !(whole && w.unusedEntries == 0 && len(dir.entries) <= smallDir) {
		return false
	}
	ask.Limit = w.nextLimit(pf.cache.max)
	if whole || fits {
		ask.Limit = min(maxPage, pagesFit(pf.cache.max))
	}
	data := pf.cache.prefetches.byKey[prefetchKey{w.key.dir, true}]
	reading := data != nil && time.Since(data.last) <= prefetchPause && data.misses+1 >= dataMisses(data)
	if most := pf.cache.dataLimit(); (reading || pf.cache.prefetches.dataHits.good()) && most >= minPage {
		ask.Data = true
		ask.Limit = min(ask.Limit, most)
	}
	switch {
	case whole && len(dir.entries) <= int(ask.Limit):
	case (fits || !w.large && pf.held.has(w.key.dir)) && cookie > w.upTo:
		// The journal knows the names of a held directory.
		ask.Cookie = w.upTo
		ask.After = w.lastName
	case w.large || dir != nil && dir.complete || pf.held.has(w.key.dir):
		ask.Cookie = cookie - 1
	case dir != nil && dir.listed:
		ask.Cookie = dir.cookie
		ask.After = dir.lastName
	}
	return true
}

// dataPage sets the range of files to fetch in ask. It returns false if no page is due yet. Its
// limits are stricter, since contents can be many times larger than names. The extents of large
// files are not.
func (pf *prefetcher) dataPage(w *dirPrefetch, ask *meta.ReadDir, cookie uint64, large bool) bool {
	dir := pf.cache.inodes[w.key.dir]
	small := dir != nil && dir.complete && len(dir.entries) <= smallDir
	if w.misses < dataMisses(w) && !(large && small && w.unusedEntries == 0) {
		return false
	}
	ask.Limit = pf.cache.dataLimit()
	if dir == nil || !dir.complete || len(dir.entries) > int(ask.Limit) {
		ask.Cookie = cookie - 1
	}
	return true
}

// dataMisses returns after how many misses a page with contents is due.
func dataMisses(w *dirPrefetch) int { return minMisses + w.unusedEntries/unusedFilesPerMiss }

func volumeAsked(op meta.Op) honeyant.VolumeID {
	switch op := op.(type) {
	case *meta.Lookup:
		return op.Volume
	case *meta.Extents:
		return op.Volume
	}
	return 0
}

// nextLimit returns the number of entries for the next page. It grows if the last pages were used.
func (w *dirPrefetch) nextLimit(memory int64) uint32 {
	switch {
	case w.limit == 0:
		w.limit = firstPage
	case w.unusedEntries*4 <= int(w.limit):
		w.limit = maxPage
	}
	return min(w.limit, pagesFit(memory))
}

// pagesFit returns how many entries a page may have, so that it takes at most a quarter of memory.
func pagesFit(memory int64) uint32 { return uint32(min(memory/(4*entryCost), maxPage)) }
