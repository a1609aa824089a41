package kernelcache

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
)

// The kernel drops all pages of a file when a reply shows a new mtime, even that of its own write.
// A database would lose its cache at each write. So while the pages are good, the kernel does not
// learn the mtime that way:
//
//   - The GETATTR before read(2) names an open file, which one for stat(2) never does
//     (fuse_update_attributes and fuse_getattr in fs/fuse/dir.c). It gets the previous mtime
//     without a timeout, so stat asks again. With Config.LazyMtime it gets a timeout.
//   - Other replies have the true mtime, but the kernel is made to discard them. stat shows their
//     values all the same.
//
// Each read and stat then costs a request, until a nudge brings the mtime. A nudge is a system call
// that the daemon makes on its own mount. The previous mtime is shown only while the file has
// changed in no other way than through these pages.

// written is the state of a file that is written through its pages.
type written struct {
	wrote  syncx.Instant // the last such write; 0 if none counts
	mtime  honeyant.Time // that the kernel has
	cached uint64        // bytes read and written since the kernel dropped the pages
	checks uint64        // requests for attributes since the last write or nudge
	seen   bool          // stat must show a later mtime than the kernel has

	// access is what the kernel is known to allow or refuse calls by, or zero. Only the reply to a
	// SETATTR sets it, because the kernel may discard any other.
	access access
}

type access struct{ mode, uid, gid, links uint32 }

func accessOf(a *honeyant.Attr) access { return access{a.Mode, a.UID, a.GID, a.Nlink} }

const (
	// checkCost is roughly how many bytes can be fetched in the time of one GETATTR. When the
	// checks have cost as much as fetching the pages again, the kernel gets the true mtime.
	checkCost = 4 << 10
	// lazyFor is how long after the last write an earlier mtime may get a timeout.
	lazyFor = 10 * time.Second
	// nudgeAfter is how many checks cost about as much as a nudge.
	nudgeAfter = 32
	// nudgePause follows a nudge that failed.
	nudgePause = time.Second
)

func (w *written) set(a *honeyant.Attr) {
	w.mtime = a.Mtime
	w.access = accessOf(a)
	w.checks = 0
	w.seen = false
}

// protected reports whether the pages are to be kept through stat and open, if they are good.
func (c *Cache) protected(p *pages) bool {
	return p.written.wrote != 0 && p.written.access != access{} && p.written.cached >= c.protectFrom
}

// good reports whether the file was written through its pages, and changed in no other way.
func (c *Cache) good(f *openFile) bool {
	return f.written.wrote != 0 && !c.behind(f) && !f.oversized(f.file.State().Size)
}

func (c *Cache) protectedAndGood(f *openFile) bool {
	return c.protected(f.pages) && f.reads.drops.n == 0 && (f.running == nil || f.running.keeps) && c.good(f)
}

// Revalidated is due after BeforeAttrs, for the GETATTR that precedes a read. It may put the
// previous mtime into a, and reports whether the reply may have a timeout.
func (c *Cache) Revalidated(h *Handle, thread uint32, a *honeyant.Attr) (timeout bool, plan Plan) {
	c.files.Lock()
	defer c.files.Unlock()
	f := h.used()
	w := &f.written
	if !h.Direct {
		f.noteReader(thread)
	}
	if a.Mtime == w.mtime {
		return true, nil
	}
	stuck := c.LazyMtime && w.seen && f.nudge.paused() // only the true mtime brings timeouts back
	w.checks++
	if stuck || !c.good(f) || w.checks > min(w.cached, a.Size)/checkCost {
		w.mtime = a.Mtime
		w.cached = 0
		w.seen = false
		return true, nil
	}
	a.Mtime = w.mtime
	return c.LazyMtime && !w.seen && w.wrote.Age() < lazyFor || !c.does(askAgainForMtime), c.considerNudge(f)
}

// Shown is the last event before any reply with attributes. It notes the size, and makes the kernel
// discard a reply that would cost it protected pages.
func (c *Cache) Shown(a *honeyant.Attr) (plan Plan) {
	if a.Mode&honeyant.ModeType != honeyant.ModeFile {
		return nil
	}
	c.files.Lock()
	defer c.files.Unlock()
	ino := a.Ino
	p := c.pagesOf(a.Ino)
	if p == nil && a.Size > 0 {
		p = new(pages)
		c.setPages(ino, p)
		c.remember(ino, p, closedSize)
	}
	if p != nil {
		p.showPermissions(a)
	}
	if a.Size == 0 {
		return nil
	}
	if p.open != nil || c.does(rememberSizes) {
		p.largest = max(p.largest, a.Size)
	}
	w := &p.written
	if w.access != accessOf(a) && c.does(showNewAccess) {
		w.access = access{}
	}
	if a.Mtime == w.mtime {
		return nil
	}
	if !c.protected(p) || p.open != nil && !c.good(p.open) || !c.unchanged(p, a) {
		w.cached = 0
		if w.mtime.Before(a.Mtime) { // else the reply may be late
			w.mtime = a.Mtime
			w.seen = false
		}
		return nil
	}
	// A stat costs this request whether or not anyone reads the pages again.
	w.cached -= checkCost
	w.checks++
	w.seen = true
	if p.open != nil {
		plan = c.considerNudge(p.open)
	}
	return plan.then(func(do Do) error {
		if do(Action{Op: ExpireAttrs, Ino: ino}) == ErrUnknown { // the kernel has evicted the file
			c.locked(p.spoil)
		}
		return nil
	})
}

// Only the reply to a SETATTR gives the kernel a new mtime without costing it the file's pages
// (fuse_do_setattr in fs/fuse/dir.c). So a nudge makes the kernel send one, which changes nothing.
// It needs the inode's lock, which a program may hold while it waits for a GETATTR. So no GETATTR
// waits for the nudge until its SETATTR shows that it has the lock.

// mtimeNudge is the state of a file's nudges by SETATTR. One runs at a time.
type mtimeNudge struct {
	running busy
	failed  syncx.Instant

	answer *refresh // from the SETATTR until the kernel has taken its reply
	attr   honeyant.Attr

	forced      chan struct{} // closed at its end; nil unless it is for the permissions
	refused     bool          // that one must be tried again
	forceFailed syncx.Instant
}

func (n *mtimeNudge) paused() bool { return n.failed.Age() < nudgePause }

// considerNudge starts a nudge if the writes have paused, if the pages need one to be protected, or
// if a lazy mtime needs one to get timeouts. c.files is held.
func (c *Cache) considerNudge(f *openFile) Plan {
	w, n := &f.written, &f.nudge
	due := w.checks >= nudgeAfter || w.cached >= c.protectFrom && w.access == access{} || w.seen && c.LazyMtime
	if !due || n.running.n > 0 || n.paused() || !c.connected.Load() || !c.good(f) {
		return nil
	}
	n.running.begin()
	return one(Action{Op: Start, Plan: func(do Do) error {
		// It names no threads: searching their descriptors may cost more than the checks.
		err := do(Action{Op: NudgeMtime, Ino: f.ino})
		if err != nil {
			c.Log.Debug("fuse: a nudge has not brought the mtime", "inode", uint64(f.ino), "error", err)
		}
		c.files.Lock()
		defer c.files.Unlock()
		if err != nil || n.answer == nil {
			n.failed = syncx.NowInstant()
		} else {
			w.mtime = n.attr.Mtime
			w.access = accessOf(&n.attr)
			w.checks = 0
		}
		if n.answer != nil {
			f.end(n.answer)
			n.answer = nil
		}
		n.running.end()
		return nil
	}})
}

// MtimeNudged reports whether the SETATTR of a nudge may be answered with a. The kernel takes the
// size too, so other replies and refreshes wait until it has done so.
func (c *Cache) MtimeNudged(a *honeyant.Attr) (ok bool) {
	c.with(a.Ino, func(f *openFile) {
		n := &f.nudge
		current := c.good(f) && a.Size == f.cached.Size || !c.does(refuseMtimeNudges)
		ok = n.running.n > 0 && f.running == nil && current
		if ok && c.does(holdForMtimeNudge) {
			n.answer = f.begin(refresh{partial: true, keeps: true})
			n.attr = *a
			f.written.seen = false
		}
	})
	return ok
}
