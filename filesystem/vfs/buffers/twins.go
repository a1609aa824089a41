// This file finds the bytes that programs have changed in a mapped page.
//
// Linux writes a mapped page back whole. Programs on two machines may lock different records of one
// page, as TDB does, and each writeback would then undo the other machine's records. So while such
// a lock is held, the mount keeps a twin of each page that it gives the kernel, and stores only the
// bytes that differ from it.
//
// A twin equals the kernel's page, apart from what was changed through a mapping. A page without a
// twin is stored whole.

package buffers

import (
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
)

// Bounds of the memory for twins, in bytes. A file that has more than plenty loses its pages, and
// with them its twins. most is for the reads that come meanwhile, and for all files together.
const (
	plenty = 4 << 20
	most   = 24 << 20
)

// FitTwins reports whether a file of this size can keep all its pages beside their twins.
func FitTwins(size int64) bool { return size <= plenty }

var pageSize = int64(os.Getpagesize())

// Twins has the twins of one mount. Its zero value is ready, and safe for concurrent use.
type Twins struct {
	count atomic.Int32 // of files; most mounts have none

	mu    sync.Mutex
	files map[honeyant.Ino]*file
}

// file has twins by the offset of their page. older are those of pages that are being dropped.
type file struct {
	pages, older  map[int64][]byte
	end, olderEnd int64 // of those pages, and of any that got no twin
	retired       time.Time
	freed         chan struct{} // closed when older goes
}

func (f *file) twin(at int64) []byte {
	if page := f.pages[at]; page != nil {
		return page
	}
	return f.older[at]
}

// Begin keeps twins of a file from now on. The caller must then drop the file's pages.
func (t *Twins) Begin(ino honeyant.Ino) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.files[ino] != nil {
		return
	}
	if t.files == nil {
		t.files = map[honeyant.Ino]*file{}
	}
	t.files[ino] = &file{pages: map[int64][]byte{}}
	t.count.Add(1)
}

// End frees the twins of a file, and keeps no more.
func (t *Twins) End(ino honeyant.Ino) {
	t.with(ino, func(*file) {
		delete(t.files, ino)
		t.count.Add(-1)
	})
}

// with calls do under the lock if twins of the file are kept.
func (t *Twins) with(ino honeyant.Ino, do func(*file)) {
	if t.count.Load() == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if f := t.files[ino]; f != nil {
		do(f)
	}
}

// Load notes that the kernel has read size bytes of pages at off, and got data. Zeros follow that.
// complete is false if a page has got no twin. If dropped is not nil, the caller must have the
// kernel write back and drop the file's pages up to Retired, and then call it.
func (t *Twins) Load(ino honeyant.Ino, off, size int64, data []byte) (complete bool, dropped func()) {
	complete = true
	t.with(ino, func(f *file) {
		room := t.room()
		f.end = max(f.end, off+size)
		for n := int64(0); n < size; n += pageSize {
			page := f.twin(off + n)
			if page == nil && room <= 0 {
				complete = false
				continue
			}
			if page == nil {
				page = make([]byte, pageSize)
				room--
			}
			delete(f.older, off+n)
			f.pages[off+n] = page
			got := copy(page, data[min(n, int64(len(data))):])
			clear(page[got:])
		}
		if f.older == nil && (int64(len(f.pages))*pageSize > plenty || room*pageSize < most/4) {
			dropped = t.retire(f)
		}
	})
	return complete, dropped
}

// retire sets a file's twins apart, and returns the function that frees them. t.mu is held.
func (t *Twins) retire(f *file) (free func()) {
	f.olderEnd, f.end = f.end, 0
	f.retired = time.Now()
	f.freed = make(chan struct{})
	f.older = f.pages
	f.pages = map[int64][]byte{}
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		f.older = nil
		close(f.freed)
	}
}

// Retired returns the offset up to which Load has asked for a drop. A drop to the end of the file
// would follow a reader from one locked page to the next, and end only after it.
func (t *Twins) Retired(ino honeyant.Ino) (end int64) {
	t.with(ino, func(f *file) { end = f.olderEnd })
	return end
}

// dropDeadline is how long a drop holds reads up.
const dropDeadline = time.Second

// AwaitRoom keeps a read at off from outrunning a drop, unless that may be waiting for its pages.
func (t *Twins) AwaitRoom(ino honeyant.Ino, off int64) {
	var freed chan struct{}
	var left time.Duration
	t.with(ino, func(f *file) {
		if f.older != nil && off >= f.olderEnd && int64(len(f.pages))*pageSize > plenty {
			freed, left = f.freed, dropDeadline-time.Since(f.retired)
		}
	})
	if left <= 0 {
		return
	}
	select {
	case <-freed:
	case <-time.After(left):
	}
}

// room returns how many more twins may be made. t.mu is held.
func (t *Twins) room() int64 {
	room := most / pageSize
	for _, f := range t.files {
		room -= int64(len(f.pages) + len(f.older))
	}
	return room
}

// Store notes that the file has taken bytes which the kernel has in its pages too.
func (t *Twins) Store(ino honeyant.Ino, off int64, data []byte) {
	t.with(ino, func(f *file) {
		f.end = max(f.end, off+int64(len(data)))
		for len(data) > 0 {
			skip := off % pageSize
			n := min(pageSize-skip, int64(len(data)))
			if f.pages[off] == nil && n == pageSize && t.room() > 0 { // the kernel reads no such page
				f.pages[off] = make([]byte, pageSize)
				delete(f.older, off)
			}
			if page := f.twin(off - skip); page != nil {
				copy(page[skip:], data[:n])
			}
			off += n
			data = data[n:]
		}
	})
}

// Zero notes that the kernel has zeroed the bytes from off to end, or dropped their pages.
func (t *Twins) Zero(ino honeyant.Ino, off, end int64) {
	t.with(ino, func(f *file) {
		for _, pages := range []map[int64][]byte{f.pages, f.older} {
			for at, page := range pages {
				if at < end && off < at+pageSize {
					clear(page[max(off-at, 0):min(end-at, pageSize)])
				}
			}
		}
	})
}

// ChangedRange is the bytes of a writeback from the index From to before To.
type ChangedRange struct{ From, To int }

// Changed returns the ranges of a writeback at off that must be stored, in ascending order. owned
// reports whether a lock keeps other machines from the bytes between two offsets, both included.
// Such bytes join the changes around them, since each range costs an extent.
func (t *Twins) Changed(ino honeyant.Ino, off int64, data []byte, owned func(first, last int64) bool) (changed []ChangedRange) {
	for _, r := range t.differences(ino, off, data) {
		if n := len(changed) - 1; n >= 0 && owned(off+int64(changed[n].To)-1, off+int64(r.From)) {
			changed[n].To = r.To
		} else {
			changed = append(changed, r)
		}
	}
	return changed
}

func (t *Twins) differences(ino honeyant.Ino, off int64, data []byte) []ChangedRange {
	changed := []ChangedRange{{0, len(data)}}
	t.with(ino, func(f *file) {
		changed = nil
		var page []byte
		for n, b := range data {
			skip := (off + int64(n)) % pageSize
			if n == 0 || skip == 0 {
				page = f.twin(off + int64(n) - skip)
			}
			switch last := len(changed) - 1; {
			case page != nil && page[skip] == b:
			case last >= 0 && changed[last].To == n:
				changed[last].To++
			default:
				changed = append(changed, ChangedRange{n, n + 1})
			}
		}
	})
	return changed
}
