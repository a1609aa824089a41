package fuse

import (
	"os"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/volume"
)

// For ftruncate the kernel first finishes writing mapped pages back. For open(O_TRUNC) it does not
// (fuse_open), so their WRITEs can arrive afterwards and restore what was cut off. The daemon drops
// them. It knows them because the open empties the page cache: a page that is changed later has
// been read or written since, and the kernel does that only after the page's old WRITE has ended.

// truncation filters the writeback of an inode that was opened with O_TRUNC.
type truncation struct {
	order sync.RWMutex // held by the open, and shared by writeback

	// Guarded by openInodes.mu.
	by     *volume.File      // its FLUSH follows the last old WRITE; nil: no filter
	loaded map[uint64]uint64 // a bit for each page that was read or written since
}

var pageSize = uint64(os.Getpagesize())

// truncating brackets an open with O_TRUNC. done gets the open file, or nil after an error.
func (o *openInodes) truncating(ino honeyant.Ino) (done func(*volume.File)) {
	var t *truncation
	o.with(ino, func(in *openInode) {
		if in.paged > 0 {
			t = &in.truncation
		}
	})
	if t == nil {
		return func(*volume.File) {}
	}
	t.order.Lock()
	return func(f *volume.File) {
		defer t.order.Unlock()
		o.mu.Lock()
		defer o.mu.Unlock()
		if f != nil {
			t.by, t.loaded = f, map[uint64]uint64{}
		}
	}
}

// loaded notes that the kernel has read or written n bytes at off.
func (o *openInodes) loaded(ino honeyant.Ino, off uint64, n int) {
	o.with(ino, func(in *openInode) {
		for p := off / pageSize; in.truncation.by != nil && n > 0 && p*pageSize < off+uint64(n); p++ {
			in.truncation.loaded[p/64] |= 1 << (p % 64)
		}
	})
}

// writingBack brackets the WRITE of mapped pages at off, and reports whether they predate a
// truncation.
func (o *openInodes) writingBack(ino honeyant.Ino, off uint64) (old bool, done func()) {
	var t *truncation
	if o.with(ino, func(in *openInode) { t = &in.truncation }); t == nil {
		return false, func() {}
	}
	t.order.RLock()
	o.mu.Lock()
	defer o.mu.Unlock()
	p := off / pageSize
	return t.by != nil && t.loaded[p/64]&(1<<(p%64)) == 0, t.order.RUnlock
}

// flushed ends the filter that the open of f began.
func (o *openInodes) flushed(f *volume.File) {
	if !f.Flags().Truncate {
		return
	}
	o.with(f.Ino(), func(in *openInode) {
		if in.truncation.by == f {
			in.truncation.by, in.truncation.loaded = nil, nil
		}
	})
}
