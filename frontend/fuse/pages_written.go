package fuse

import (
	"sync"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
)

// Before read(2) the kernel revalidates attributes, and drops all pages of the file if the mtime
// has changed, even by its own write. A database would lose its cache at each write.
//
// That GETATTR names an open file, which one for stat(2) never does (fuse_update_attributes and
// fuse_getattr in fs/fuse/dir.c). So while all changes went through the kernel's pages, it gets the
// previous mtime. Such a reply has no timeout, so stat asks again and gets the true mtime. With
// Options.LazyMtime the reply has a timeout, and stat gets the earlier mtime too.

// writtenPages tracks the open files that are written through the page cache.
type writtenPages struct {
	mu    sync.Mutex // guards files
	files map[honeyant.Ino]*writtenFile
}

type writtenFile struct {
	epoch  uint64 // volume.File.Epoch when mtime was current, or 0
	mtime  honeyant.Time
	cached uint64 // bytes read and written since the kernel dropped the pages
	reads  uint64 // revalidations since the last write
	wrote  instant
}

// restTime is how long after the last write the true mtime is shown.
const restTime = 10 * time.Second

// revalidationCost is roughly how many bytes can be fetched in the time of one GETATTR. Once a file
// is no longer written, fetching its cached pages again eventually costs less than more GETATTRs.
const revalidationCost = 4 << 10

// wrote notes a write of n bytes through the pages.
func (w *writtenPages) wrote(ino honeyant.Ino, n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f := w.files[ino]
	if f == nil {
		if w.files == nil {
			w.files = map[honeyant.Ino]*writtenFile{}
		}
		f = new(writtenFile)
		w.files[ino] = f
	}
	f.cached, f.reads, f.wrote = f.cached+uint64(n), 0, currentInstant()
}

// loaded notes a READ of n bytes into the pages.
func (w *writtenPages) loaded(ino honeyant.Ino, n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if f := w.files[ino]; f != nil {
		f.cached += uint64(n)
	}
}

// shown notes any reply with attributes. Another mtime makes the kernel drop the pages. It is not
// kept: the reply may be older than the file's epoch.
func (w *writtenPages) shown(a *honeyant.Attr) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if f := w.files[a.Ino]; f != nil && f.mtime != a.Mtime {
		f.cached = 0
	}
}

// forget lets the next revalidation see the true mtime.
func (w *writtenPages) forget(ino honeyant.Ino) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.files, ino)
}

// keep puts an earlier mtime into a if the pages are still good, and reports whether it did. before
// and after are the file's epochs around the fetch of a.
func (w *writtenPages) keep(a *honeyant.Attr, before, after uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	f := w.files[a.Ino]
	if f == nil {
		return false
	}
	f.reads++
	rests := f.reads > min(f.cached, a.Size)/revalidationCost || f.wrote.age() > restTime
	if after == 0 || after != f.epoch || rests || a.Mtime == f.mtime {
		if f.epoch = before; f.mtime != a.Mtime {
			f.mtime, f.cached = a.Mtime, 0
		}
		return false
	}
	a.Mtime = f.mtime
	return true
}

// epoch returns the epoch of the open file that a GETATTR names, or 0 if it names none.
func (fs *FS) epoch(in *gofuse.GetAttrIn) uint64 {
	if in.Flags()&gofuse.FUSE_GETATTR_FH == 0 {
		return 0
	}
	h, ok := fs.files.get(in.Fh())
	if !ok {
		return 0
	}
	return h.Epoch(fs)
}

// showMtime makes the true mtime visible under Options.LazyMtime, before a writer's close returns.
func (fs *FS) showMtime(h *handle) {
	if fs.options.LazyMtime && h.Flags().Write && !h.direct && fs.cache.canNotify.Load() {
		fs.written.forget(h.Ino())
		_, _ = fs.cache.expireAttrs(uint64(h.Ino())) // fails only if the connection has ended
	}
}
