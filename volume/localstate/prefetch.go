package localstate

import (
	"context"
	"math"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume/session"
)

// dirPrefetch is a directory in which names are looked up, or files read, that are not remembered.
// After a few such misses a page of the directory is asked for, names and attributes, with what
// small files hold if files are read, so that the next ones are answered from memory. Pages have to
// earn their keep: the next one waits for more misses the more entries were brought in vain
// (unusedEntries), so that names asked for at random in a huge directory cost hardly more than
// without. Guarded by metadataCache.mu.
type dirPrefetch struct {
	key           prefetchKey
	last          time.Time // of the last miss
	misses        int       // since the last page, in a row
	unusedEntries int       // entries that pages brought and nobody used
	limit         uint32    // entries of the next page
	large         bool      // it does not fit into memory
	hits          *hitRate
	page          *dirPage // in progress

	upTo     uint64 // pages that followed each other brought what is there up to this cookie and name
	lastName string // "
}

type prefetchKey struct {
	dir  honeyant.Ino
	data bool // files are read
}

// hitRate reports whether pages have been of use recently, in whatever directory: then what others
// would bring is asked for before anything is missed. Guarded by metadataCache.mu.
type hitRate struct{ fetched, used int }

const (
	hitRateFrom   = 64   // entries that say nothing yet
	hitRateWindow = 4096 // after which what was before counts half
)

func (h *hitRate) noteFetched() {
	if h.fetched++; h.fetched > hitRateWindow {
		h.fetched, h.used = h.fetched/2, h.used/2
	}
}

func (h *hitRate) good() bool { return h.fetched >= hitRateFrom && 2*h.used >= h.fetched }

// dirPage is a page that somebody is asking for.
type dirPage struct {
	op    *meta.ReadDir
	names bool          // it was asked for because of names
	done  chan struct{} // closed when it is in memory, or cannot be had
}

const (
	maxPrefetches      = 512         // directories watched
	prefetchPause      = time.Second // after such a pause between misses, counting begins anew
	minMisses          = 2           // misses before a page is asked for
	unusedNamesPerMiss = 32          // entries in vain that are worth one miss more
	unusedFilesPerMiss = 4           // the same of entries with what files hold
	maxMisses          = 32          // the most before a page, if all of the directory is listed and fits into memory: there are not many pages then
	smallDir           = 128         // so many names are worth a page for the first attributes that are wanted
	firstPage          = 256         // entries of the first page
	maxPage            = 1024        // and of later ones
	minPage            = 8           // less is not worth while
	pageTimeout        = time.Second // for which others wait for a page
)

// entryCost is about what a name with attributes takes.
const entryCost = inodeCost + nameCost + 20

// prefetch is called for a read that memory could not answer. It reports whether it is worth asking
// memory again: somebody, perhaps the caller, has asked for a page that tells more meanwhile.
func (n *cache) prefetch(ctx context.Context, s *session.Session, op meta.Op) bool {
	p, mine := n.page(s, op)
	if p == nil {
		return false
	}
	if mine {
		n.fetchPage(ctx, s, p)
		return true
	}
	patience := time.NewTimer(pageTimeout)
	defer patience.Stop()
	select {
	case <-p.done:
	case <-patience.C:
	case <-ctx.Done():
	}
	return true
}

// fetchPage asks for a page and takes it in. An error is nobody's: who wanted a name asks for it
// alone.
func (n *cache) fetchPage(ctx context.Context, s *session.Session, p *dirPage) {
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	since := n.generation()
	r, held, err := s.Leases.DoLeased(ctx, p.op, meta.Want{})
	n.learn(s, p.op, r, err, held, since)
	n.mu.Lock()
	defer n.mu.Unlock()
	if w := n.prefetches[prefetchKey{p.op.Dir, !p.names}]; w != nil && w.page == p {
		w.page = nil
		if list, ok := r.(*meta.ReadDirReply); ok && err == nil {
			n.notePage(p.op, list, !p.op.Data || p.names)
			defer n.state.files.PageCached(list)
		} else {
			w.unusedEntries += maxPage
		}
	}
	close(p.done)
}

// notePage takes stock after a page; names says that it is to be judged by whether names in it are
// used.
func (n *cache) notePage(op *meta.ReadDir, r *meta.ReadDirReply, names bool) {
	w, data := n.dirPrefetchOf(prefetchKey{op.Dir, false}), n.dirPrefetchOf(prefetchKey{op.Dir, true})
	for i := range r.Entries {
		e := &r.Entries[i]
		k := n.inodes[e.Ino]
		if names && (k != nil || !n.state.has(e.Ino)) { // what is held needs no page, and says nothing of them
			w.noteEntry(k, func(k *cachedInode) **dirPrefetch { return &k.namePrefetch })
		}
		if e.Told {
			data.noteEntry(k, func(k *cachedInode) **dirPrefetch { return &k.dataPrefetch })
		}
	}
	if count := len(r.Entries); op.Cookie == w.upTo && op.After == w.lastName {
		w.upTo, w.lastName = math.MaxUint64, ""
		if !r.EOF && count > 0 {
			w.upTo, w.lastName = r.Entries[count-1].Cookie, r.Entries[count-1].Name
		}
	}
	if count := len(r.Entries); op.Cookie == 0 && op.After == "" && !r.EOF && count > 0 {
		// Cookies are spread evenly over 63 bits.
		all := float64(count) * math.Exp2(63) / float64(r.Entries[count-1].Cookie)
		w.large = all*entryCost > float64(n.max)/2
	}
}

// noteEntry notes an entry that a page brought.
func (w *dirPrefetch) noteEntry(k *cachedInode, by func(*cachedInode) **dirPrefetch) {
	w.unusedEntries++
	w.hits.noteFetched()
	if k != nil && *by(k) == nil {
		*by(k) = w
	}
}

// withAttributes makes a listing of names one with attributes, and with what small files hold, if
// these have been of use recently.
func (n *cache) withAttributes(op meta.Op) meta.Op {
	o, ok := op.(*meta.ReadDir)
	if !ok || o.Plus {
		return op
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.nameHits.good() || o.Limit > pagesFit(n.max) {
		return op
	}
	with := *o
	with.Plus, with.Data = true, n.dataHits.good() && o.Limit <= n.dataLimit()
	return &with
}

// noteAttributes is called with the answer to what withAttributes made.
func (n *cache) noteAttributes(asked, op meta.Op, r meta.Reply, err error) {
	list, ok := r.(*meta.ReadDirReply)
	if asked == op || !ok || err != nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if o, ok := op.(*meta.ReadDir); ok {
		n.notePage(o, list, true)
		n.state.files.PageCached(list)
	}
}

// dataLimit returns how many entries with what files hold there may be in a page.
func (n *cache) dataLimit() uint32 {
	return uint32(min(n.contentsMost()/(2*honeyant.InlineLimit), firstPage))
}

// pageFor tells of which directory a page could answer a read, and where in it.
func (n *cache) pageFor(op meta.Op) (key prefetchKey, cookie uint64, ok bool) {
	switch op := op.(type) {
	case *meta.Lookup:
		if op.Name != "." && op.Name != ".." && op.Name != "" && len(op.Name) <= honeyant.MaxName {
			return prefetchKey{op.Parent, false}, meta.NameCookie(op.Name), true
		}
	case *meta.Extents:
		k := n.usable(op.Ino)
		if k != nil && k.dir != 0 && k.known && k.attr.IsFile() && k.attr.Size <= meta.SmallFile {
			return prefetchKey{k.dir, true}, k.cookieIn, true
		}
	}
	return key, 0, false
}

// page finds the page to wait for, or, if mine, to ask for; nil if the read is better asked alone.
func (n *cache) page(s *session.Session, op meta.Op) (p *dirPage, mine bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.inForce(s) {
		return nil, false
	}
	key, cookie, ok := n.pageFor(op)
	if !ok || n.busy[key.dir] > 0 {
		return nil, false
	}
	w := n.dirPrefetchOf(key)
	if w.page != nil {
		if w.page.op.Cookie >= cookie {
			return nil, false
		}
		return w.page, false
	}
	now := time.Now()
	if now.Sub(w.last) > prefetchPause {
		w.misses, w.upTo, w.lastName = 0, 0, ""
	}
	w.last = now
	w.misses++
	ask := &meta.ReadDir{Volume: volumeAsked(op), Dir: key.dir, Plus: true, Data: key.data}
	if key.data {
		ok = n.dataPage(w, ask, cookie)
	} else {
		ok = n.namePage(w, ask, cookie)
	}
	if !ok || ask.Limit < minPage {
		return nil, false
	}
	w.misses = 0
	w.page = &dirPage{op: ask, names: !key.data, done: make(chan struct{})}
	return w.page, true
}

// namePage fills in which names to ask for; false: none yet.
func (n *cache) namePage(w *dirPrefetch, ask *meta.ReadDir, cookie uint64) bool {
	dir := n.inodes[w.key.dir]
	whole := dir != nil && dir.complete && len(dir.entries) <= maxPage
	fits := dir != nil && dir.complete && int64(len(dir.entries))*entryCost <= n.max*7/8
	needed := minMisses + w.unusedEntries/unusedNamesPerMiss
	if fits {
		needed = min(needed, maxMisses)
	}
	if w.misses < needed && !(whole && w.unusedEntries == 0 && len(dir.entries) <= smallDir) {
		return false
	}
	ask.Limit = w.nextLimit(n.max)
	if whole || fits {
		ask.Limit = min(maxPage, pagesFit(n.max))
	}
	if most := n.dataLimit(); n.dataHits.good() && most >= minPage {
		ask.Data, ask.Limit = true, min(ask.Limit, most)
	}
	switch {
	case whole && len(dir.entries) <= int(ask.Limit):
	case (fits || !w.large && n.state.has(w.key.dir)) && cookie > w.upTo: // the journal knows the names of what it holds
		ask.Cookie, ask.After = w.upTo, w.lastName
	case w.large || dir != nil && dir.complete || n.state.has(w.key.dir):
		ask.Cookie = cookie - 1
	case dir != nil && dir.listed:
		ask.Cookie, ask.After = dir.cookie, dir.lastName
	}
	return true
}

// dataPage fills in which files to ask for; false: none yet. They may be many times larger than
// their names.
func (n *cache) dataPage(w *dirPrefetch, ask *meta.ReadDir, cookie uint64) bool {
	if w.misses < minMisses+w.unusedEntries/unusedFilesPerMiss {
		return false
	}
	dir := n.inodes[w.key.dir]
	ask.Limit = n.dataLimit()
	if dir == nil || !dir.complete || len(dir.entries) > int(ask.Limit) {
		ask.Cookie = cookie - 1
	}
	return true
}

func volumeAsked(op meta.Op) honeyant.VolumeID {
	switch op := op.(type) {
	case *meta.Lookup:
		return op.Volume
	case *meta.Extents:
		return op.Volume
	}
	return 0
}

// nextLimit returns how many entries the next page is to have: more if the last ones were used.
func (w *dirPrefetch) nextLimit(memory int64) uint32 {
	switch {
	case w.limit == 0:
		w.limit = firstPage
	case w.unusedEntries*4 <= int(w.limit):
		w.limit = maxPage
	}
	return min(w.limit, pagesFit(memory))
}

// pagesFit returns how many entries memory has room for, others being there as well.
func pagesFit(memory int64) uint32 { return uint32(min(memory/(4*entryCost), maxPage)) }

// dirPrefetchOf finds or makes what is known of the lookups in a directory, or of the reading of
// its files. n.mu is held.
func (n *cache) dirPrefetchOf(key prefetchKey) *dirPrefetch {
	w := n.prefetches[key]
	if w != nil {
		return w
	}
	if len(n.prefetches) >= maxPrefetches {
		for key, old := range n.prefetches { // any that is not in progress
			if old.page == nil {
				delete(n.prefetches, key)
				break
			}
		}
	}
	w = &dirPrefetch{key: key, hits: &n.nameHits}
	if key.data {
		w.hits = &n.dataHits
	}
	n.prefetches[key] = w
	return w
}

// setPlace notes where an inode was found. n.mu is held.
func (n *cache) setPlace(ino, dir honeyant.Ino, cookie uint64) {
	if k := n.inodes[ino]; k != nil {
		k.dir, k.cookieIn = dir, cookie
	}
}

// noteNameHit notes that what a page brought was of use. n.mu is held.
func (k *cachedInode) noteNameHit() {
	if k.namePrefetch != nil {
		k.namePrefetch.unusedEntries--
		k.namePrefetch.hits.used++
		k.namePrefetch = nil
	}
}

// noteDataHit notes that contents that a page brought were of use. n.mu is held.
func (k *cachedInode) noteDataHit() {
	if k.dataPrefetch != nil {
		k.dataPrefetch.unusedEntries--
		k.dataPrefetch.hits.used++
		k.dataPrefetch = nil
	}
}

// sampleEvery: one in so many prefetched entries measures the hit rate, even if it is given to a
// kernel, which does not say whether it uses it.
const sampleEvery = 16

// leaveSample is asked before an entry is given to who does not say whether it was of use; it then
// counts neither way. False: it is needed to judge by. n.mu is held.
func (k *cachedInode) leaveSample() bool {
	switch {
	case k == nil || k.namePrefetch == nil:
		return true
	case k.ino%sampleEvery == 0:
		return false
	}
	k.namePrefetch.unusedEntries--
	k.namePrefetch.hits.fetched = max(0, k.namePrefetch.hits.fetched-1) // of many that came before, only half is counted
	k.namePrefetch = nil
	return true
}
