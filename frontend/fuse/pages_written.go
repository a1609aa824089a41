package fuse

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/volume"
)

// The kernel drops all pages of a file when a reply shows a new mtime, even that of its own write.
// A database would lose its cache at each write. So while the pages are good, the kernel does not
// learn the mtime that way:
//
//   - The GETATTR before read(2) names an open file, which one for stat(2) never does
//     (fuse_update_attributes and fuse_getattr in fs/fuse/dir.c). It gets the previous mtime
//     without a timeout, so stat asks again. With Options.LazyMtime it gets a timeout.
//   - Other replies have the true mtime, but the kernel is made to discard them. stat shows their
//     values all the same.
//
// Each read and stat then costs a request, until a probe brings the mtime (pages_mtime.go).

// writtenPages is the state of a file that is written through the page cache.
type writtenPages struct {
	wrote  instant       // the last such write; 0 if none counts
	mtime  honeyant.Time // that the kernel has
	cached uint64        // bytes read and written since the kernel dropped the pages
	checks uint64        // requests for attributes since the last write or probe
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
	// leastGuarded is how many cached bytes are worth keeping through stat and open.
	leastGuarded = 1 << 20
	// lazyFor is how long after the last write an earlier mtime may get a timeout.
	lazyFor = 10 * time.Second
)

// guarded reports whether the pages are to be kept through stat and open.
func (w *writtenPages) guarded() bool {
	return w.wrote != 0 && w.access != access{} && w.cached >= leastGuarded
}

// hides notes a reply with attributes, and reports whether the kernel must discard it. good tells
// whether the pages are.
func (w *writtenPages) hides(a *honeyant.Attr, good func() bool) bool {
	if w.access != accessOf(a) {
		w.access = access{}
	}
	if a.Mtime == w.mtime {
		return false
	}
	if w.guarded() && good() {
		// A stat costs this request whether or not anyone reads the pages again.
		w.cached, w.checks, w.seen = w.cached-checkCost, w.checks+1, true
		return true
	}
	if w.cached = 0; w.mtime.Before(a.Mtime) { // else the reply may be late
		w.mtime, w.seen = a.Mtime, false
	}
	return false
}

// keep puts the previous mtime into a, and reports whether it did.
func (w *writtenPages) keep(a *honeyant.Attr, good bool) bool {
	if a.Mtime == w.mtime {
		return false
	}
	if w.checks++; !good || w.checks > min(w.cached, a.Size)/checkCost {
		w.mtime, w.cached, w.seen = a.Mtime, 0, false
		return false
	}
	a.Mtime = w.mtime
	return true
}

// set notes the reply to a SETATTR. The kernel always takes it, and drops no page for its mtime.
func (w *writtenPages) set(a *honeyant.Attr) {
	w.mtime, w.access, w.checks, w.seen = a.Mtime, accessOf(a), 0, false
}

// pagesGood reports whether the file was written through its pages, and changed in no other way.
func (in *openInode) pagesGood(fs *FS) bool {
	if in.written.wrote == 0 {
		return false
	}
	now := in.file.Content(fs)
	return !in.behind(now) && !in.oversized(now.Size)
}

// guardedPages returns the state of an open file if its pages are guarded and good.
func (o *openInodes) guardedPages(fs *FS, ino honeyant.Ino) (w writtenPages, ok bool) {
	o.with(ino, func(in *openInode) {
		if w = in.written; w.guarded() && in.reads.dropping == nil && (in.running == nil || in.running.keeps) {
			ok = in.pagesGood(fs)
		}
	})
	return w, ok
}

// reopened reports whether an open finds guarded pages that are good. Those of the last close are
// guarded again.
func (o *openInodes) reopened(fs *FS, f *volume.File) bool {
	if f.Content(fs).Tentative { // an open must see all that other machines have closed
		return false
	}
	if _, ok := o.guardedPages(fs, f.Ino()); ok {
		return true
	}
	w, ok := fs.closed.reopened(fs, f)
	if ok {
		o.with(f.Ino(), func(in *openInode) {
			if in.written.wrote == 0 {
				in.written = w
			}
		})
	}
	return ok
}

// wrote notes a write of n bytes through the pages.
func (o *openInodes) wrote(fs *FS, ino honeyant.Ino, n int) {
	o.with(ino, func(in *openInode) {
		in.written.wrote, in.written.checks = currentInstant(), 0
		in.written.cached += uint64(n)
		in.considerProbe(fs)
	})
}

// read notes a READ of n bytes into the pages.
func (o *openInodes) read(fs *FS, ino honeyant.Ino, n int) {
	o.with(ino, func(in *openInode) {
		in.written.cached += uint64(n)
		in.considerProbe(fs)
	})
}

// unguard lets the next reply show the true mtime.
func (o *openInodes) unguard(ino honeyant.Ino) {
	o.with(ino, func(in *openInode) { in.written.wrote = 0 })
}

// keepMtime puts the previous mtime into the reply to the GETATTR before a read, if the pages are
// good. It reports whether the reply may have a timeout.
func (o *openInodes) keepMtime(fs *FS, a *honeyant.Attr) (timeout bool) {
	timeout = true
	o.with(a.Ino, func(in *openInode) {
		w, lazy := &in.written, fs.options.LazyMtime
		stuck := lazy && w.seen && in.probe.paused() // only the true mtime brings timeouts back
		if w.keep(a, !stuck && in.pagesGood(fs)) {
			timeout = lazy && !w.seen && w.wrote.age() < lazyFor
			in.considerProbe(fs)
		}
	})
	return timeout
}

// hideMtime makes the kernel discard a reply with attributes that would cost it good pages.
func (o *openInodes) hideMtime(fs *FS, a *honeyant.Attr) {
	hide, written := false, false
	o.with(a.Ino, func(in *openInode) {
		written = in.written.wrote != 0
		if hide = in.written.hides(a, func() bool { return in.pagesGood(fs) }); hide {
			in.considerProbe(fs)
		}
	})
	if !written && a.Size >= leastGuarded {
		hide = fs.closed.hides(fs, a)
	}
	if !hide {
		return
	}
	if known, _ := fs.cache.expireAttrs(uint64(a.Ino)); !known { // the kernel has evicted the file
		fs.closed.forget(a.Ino)
	}
}

// showMtime makes the true mtime visible under Options.LazyMtime, before a writer's close returns.
func (fs *FS) showMtime(h *handle) {
	if fs.options.LazyMtime && h.Flags().Write && !h.direct && fs.cache.canNotify.Load() {
		fs.inodes.with(h.Ino(), func(in *openInode) { in.written.seen = true })
		_, _ = fs.cache.expireAttrs(uint64(h.Ino())) // fails only if the connection has ended
	}
}
