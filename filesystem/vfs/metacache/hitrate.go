package metacache

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// dirPrefetch tracks cache misses in one directory, either for lookups or for file reads. After a
// few misses it fetches a page of the listing with attributes, so that the next calls hit the
// cache. For file reads, the page includes their extents, and so the bytes of the smallest.
//
// The more prefetched entries stay unused, the more misses the next page needs. So random lookups
// in a huge directory cost little more than without prefetching. It is guarded by State.mu.
type dirPrefetch struct {
	key           prefetchKey
	last          time.Time // of the last miss
	misses        int       // consecutive misses since the last page
	unusedEntries int       // prefetched entries that nobody has used
	limit         uint32    // entries of the next page
	large         bool      // the directory does not fit into the cache
	hits          *hitRate
	page          *dirPage // the page being fetched, or nil

	upTo     uint64 // with lastName: where the consecutive pages so far ended
	lastName string

	below pagesBelow
}

// pagesBelow is a run of pages of names in a directory's subdirectories.
type pagesBelow struct {
	first   honeyant.Ino
	last    time.Time
	fetched bool // the run has started a prefetch of the whole tree
}

// noteMiss counts a call that no page has answered.
func (w *dirPrefetch) noteMiss() {
	if time.Since(w.last) > prefetchPause {
		w.misses = 0
		w.upTo = 0
		w.lastName = ""
	}
	w.last = time.Now()
	w.misses++
}

const prefetchPause = time.Second // a longer pause between misses restarts the count

type prefetchKey struct {
	dir  honeyant.Ino
	data bool // for file reads, not lookups
}

// hitRate measures how useful recent pages were, over all directories. While it is good, listings
// prefetch without waiting for a miss. It is guarded by State.mu.
type hitRate struct{ fetched, used int }

const (
	hitRateFrom   = 64   // fewer entries than this are not significant
	hitRateWindow = 4096 // above this many entries, both counts are halved
)

func (h *hitRate) noteFetched() {
	h.fetched++
	if h.fetched > hitRateWindow {
		h.fetched /= 2
		h.used /= 2
	}
}

func (h *hitRate) good() bool { return h.fetched >= hitRateFrom && 2*h.used >= h.fetched }

// dirPage is a page that is being fetched.
type dirPage struct {
	op    *meta.ReadDir
	names bool          // lookups triggered it, not file reads
	done  chan struct{} // closed when it is cached or has failed
}

// prefetchTable has the directories that are watched for misses, and the hit rates over all of
// them. It is guarded by State.mu.
type prefetchTable struct {
	byKey              map[prefetchKey]*dirPrefetch
	nameHits, dataHits hitRate
}

// maxPrefetches bounds the directories watched.
const maxPrefetches = 512

// of finds or creates the prefetch state for key.
func (t *prefetchTable) of(key prefetchKey) *dirPrefetch {
	w := t.byKey[key]
	if w != nil {
		return w
	}
	if len(t.byKey) >= maxPrefetches {
		for key, old := range t.byKey { // evict any that has no page in flight
			if old.page == nil {
				delete(t.byKey, key)
				break
			}
		}
	}
	w = &dirPrefetch{key: key, hits: &t.nameHits}
	if key.data {
		w.hits = &t.dataHits
	}
	t.byKey[key] = w
	return w
}

// noteAbsent counts as a hit that a prefetched page proved that a name does not exist.
func (t *prefetchTable) noteAbsent(dir honeyant.Ino) {
	if w := t.byKey[prefetchKey{dir, false}]; w != nil && w.unusedEntries > 0 {
		w.unusedEntries--
	}
}
