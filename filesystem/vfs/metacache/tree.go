package metacache

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
)

// treeWalk detects a program that walks a tree over a slow link. Fetching one directory after
// another would cost several round trips each, so the tree is prefetched with many directories in
// parallel. It is guarded by State.mu.
type treeWalk struct {
	slow            int          // replies in a row that took longer than slowReply
	last            time.Time    // time of the last reply
	top             honeyant.Ino // the first directory listed in this walk; 0: none
	names, contents bool         // whether their prefetch has started
	running         int
}

// treePrefetcher fills the cache with the tree that a program walks.
type treePrefetcher struct {
	o         *Options
	cache     *cache
	treePages syncx.Turn // limits the requests in flight

	mu   *syncx.SpinMutex // the State's lock; guards walk
	walk treeWalk
}

const (
	// slowReply is longer than a round trip within a rack. On such fast links prefetching gains
	// little, and would recall other machines' leases needlessly.
	slowReply       = 1500 * time.Microsecond
	slowReplies     = 3
	treePagesAtOnce = 16  // of up to 512 KiB each
	maxTreePages    = 256 // requests of one prefetch
)

// noteMiss is called when the leader has answered a read. It starts a prefetch of names at the
// second listing of a walk, and one of contents at the first file.
func (tp *treePrefetcher) noteMiss(s *session.Session, op meta.Op, began time.Time) {
	tp.mu.Lock()
	defer tp.mu.Unlock()
	w := &tp.walk
	w.slow++
	if time.Since(began) < slowReply {
		w.slow = 0
	}
	list, listing := op.(*meta.ReadDir)
	exhausted := listing && w.names && w.running == 0
	if w.slow == 0 || exhausted || began.Sub(w.last) > prefetchPause {
		w.top = 0
		w.names = false
		w.contents = false
	}
	w.last = time.Now()
	reading := op.Code() == meta.CodeOpen || op.Code() == meta.CodeExtents
	switch {
	case listing && w.top == 0:
		w.top = list.Dir
	case w.top == 0 || w.slow < slowReplies || w.running > 1:
	case reading && !w.contents, listing && list.Dir != w.top && !w.names:
		w.names = true
		w.contents = reading
		tp.start(s, w.top, reading)
	}
}

// noteNamePage is called when lookups have missed so often in dir that its names are fetched. A
// program that knows its paths, such as git, walks a tree without a listing. So the second such
// directory starts a prefetch of the names below their parent, if recent pages were mostly used.
func (tp *treePrefetcher) noteNamePage(s *session.Session, dir honeyant.Ino) {
	tp.mu.Lock()
	defer tp.mu.Unlock()
	k := tp.cache.inodes[dir]
	if k == nil || k.dir == 0 {
		return
	}
	below := &tp.cache.prefetches.of(prefetchKey{k.dir, false}).below
	if time.Since(below.last) > prefetchPause {
		*below = pagesBelow{first: dir}
	}
	below.last = time.Now()
	if dir == below.first || below.fetched || !tp.cache.prefetches.nameHits.good() || tp.walk.slow < slowReplies || tp.walk.running > 1 {
		return
	}
	below.fetched = true
	tp.start(s, k.dir, false)
}

// start runs prefetchTree in the background. mu is held.
func (tp *treePrefetcher) start(s *session.Session, top honeyant.Ino, contents bool) {
	started := tp.o.Start(func() { tp.prefetchTree(s, top, contents) })
	if started {
		tp.walk.running++
	}
}

// prefetchTree fetches as much of a tree as fits into half of the cache.
func (tp *treePrefetcher) prefetchTree(s *session.Session, top honeyant.Ino, contents bool) {
	var group sync.WaitGroup
	var budget treeBudget
	budget.pages.Store(maxTreePages)
	budget.bytes.Store(tp.cache.max / 2)
	var fetch func(op meta.ReadDir)
	fetch = func(op meta.ReadDir) {
		page := tp.fetchTreePage(s, &op, &budget)
		if page == nil {
			return
		}
		for n, e := range page.Entries {
			if e.Type == honeyant.ModeDir && e.Ino.InSnapshot() == top.InSnapshot() {
				below := op
				below.Dir = e.Ino
				below.Cookie = 0
				below.After = ""
				group.Go(func() { fetch(below) })
			}
			if n == len(page.Entries)-1 && !page.EOF {
				rest := op
				rest.Cookie = e.Cookie
				rest.After = e.Name
				group.Go(func() { fetch(rest) })
			}
		}
	}
	fetch(meta.ReadDir{Volume: tp.o.Volume, Dir: top, Plus: true, Data: contents, Xattrs: true, Limit: max(tp.cache.dataLimit(), minPage)})
	group.Wait()
	tp.mu.Lock()
	defer tp.mu.Unlock()
	tp.walk.running--
}

// treeBudget is what a prefetch may still fetch.
type treeBudget struct{ pages, bytes atomic.Int64 }

func (b *treeBudget) spend(page *meta.ReadDirReply) {
	cost := len(page.Entries) * entryCost
	for i := range page.Entries {
		for _, x := range page.Entries[i].Extents {
			cost += extentCost + len(x.Inline)
		}
		for _, x := range page.Entries[i].Xattrs {
			cost += xattrCost + len(x.Name) + len(x.Value)
		}
	}
	b.bytes.Add(-int64(cost))
}

// fetchTreePage fetches and caches one page, unless the cache has it. After an error or beyond the
// budget it returns nil, and the program's own calls fetch what they need.
func (tp *treePrefetcher) fetchTreePage(s *session.Session, op *meta.ReadDir, budget *treeBudget) *meta.ReadDirReply {
	ctx, cancel := context.WithTimeout(tp.o.Context, pageTimeout)
	defer cancel()
	if tp.treePages.Take(ctx) != nil {
		return nil
	}
	defer tp.treePages.Give()
	if budget.bytes.Load() <= 0 {
		return nil
	}
	if !op.Data {
		if r, _, ok := tp.cache.answer(s, op); ok {
			budget.spend(r.(*meta.ReadDirReply))
			return r.(*meta.ReadDirReply)
		}
	}
	if budget.pages.Add(-1) < 0 {
		return nil
	}
	since := tp.cache.Generation()
	r, held, err := s.Leases.DoLeased(ctx, op, meta.Want{})
	page, ok := r.(*meta.ReadDirReply)
	if err != nil || !ok {
		return nil
	}
	budget.spend(page)
	tp.cache.learn(s, op, page, nil, held, since)
	tp.o.Files.PageCached(page)
	return page
}
