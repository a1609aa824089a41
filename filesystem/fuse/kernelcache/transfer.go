package kernelcache

import (
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
)

// Reads, writes and truncations on this machine change the kernel's pages and size too, and they
// race with each other. This file keeps the record of the pages true through them. Where the kernel
// could keep old bytes after a write, the written range is dropped.

// Transfer is a READ or a WRITE.
type Transfer struct {
	Off, Size uint64
	Thread    uint32
	Uncached  bool // it goes past the pages, by the handle's Direct or by O_DIRECT
	Append    bool // the bytes go to the end of the file, whatever Off says
	Mapped    bool // the kernel writes back pages that were changed through a mapping
}

// write(2) copies into a page, unlocks it, and then sends the WRITE (fuse_fill_write_pages). If the
// page is dropped in between, another thread's READ can overtake that WRITE, and its old bytes stay
// in the cache. The daemon cannot see all drops. So it drops the written range after any READ that
// may have come after the copy. The kernel makes one such write at a time, so earlier READs than
// the previous WRITE do not matter.

// pageReads are the READs into the page cache since the last WRITE from it.
type pageReads struct {
	recent []pageRead
	drops  busy
}

type pageRead struct {
	from, to uint64
	thread   uint32 // 0 if several or unknown
	began    syncx.Instant
}

// mostPageReads bounds pageReads.recent. Further READs widen its last entry.
const mostPageReads = 16

// BeforeRead is due before a READ gets its bytes.
func (c *Cache) BeforeRead(h *Handle, t Transfer) {
	if t.Uncached {
		return
	}
	r := pageRead{t.Off, t.Off + t.Size, t.Thread, syncx.NowInstant()}
	c.files.Lock()
	defer c.files.Unlock()
	all := h.of.reads.recent
	if n := len(all) - 1; len(all) == mostPageReads {
		r.from = min(r.from, all[n].from)
		r.to = max(r.to, all[n].to)
		r.began = max(r.began, all[n].began)
		if r.thread != all[n].thread {
			r.thread = 0
		}
		all = all[:n]
	}
	h.of.reads.recent = append(all, r)
}

// AfterRead is due when a READ has got n bytes.
func (c *Cache) AfterRead(h *Handle, t Transfer, n uint64) Plan {
	c.files.Lock()
	defer c.files.Unlock()
	f := h.used()
	f.truncation.load(t.Off, n)
	if t.Uncached {
		return nil
	}
	f.written.cached += n
	if n < t.Size && c.does(noteShortReads) {
		f.ended(t.Off + n)
	}
	if n < t.Size && c.does(noteTailLoaders) { // it may have passed its check under an old timeout
		f.noteReader(t.Thread)
	}
	return c.considerNudge(f).then(c.follower.noteLoaded(f))
}

// ended notes that the kernel's pages have zeros from size on.
func (f *openFile) ended(size uint64) {
	f.cached.Size = min(f.cached.Size, size)
	f.readers.tails++
}

// ErrTruncated means that a WRITE carries pages from before a truncation. It must succeed without
// an effect, and needs no AfterWrite.
var ErrTruncated = errors.New("the file was truncated")

// BeforeWrite is due before a WRITE goes to the volume. Its plan has no other error than
// ErrTruncated.
func (c *Cache) BeforeWrite(h *Handle, t Transfer) (plan Plan) {
	c.files.Lock()
	defer c.files.Unlock()
	f := h.used()
	switch {
	case t.Mapped:
		plan = c.writeBack(f, t.Off)
	case !h.Direct: // the kernel raises the size itself
		f.extending = t.Off+t.Size > f.cached.Size
		f.cached.Size = max(f.cached.Size, t.Off+t.Size)
		f.truncation.load(t.Off, t.Size)
	case !c.DropsPages && c.does(dropBeforeDirect):
		plan = c.dropWritten(f, t, false, 0)
	}
	if h.Direct || t.Uncached || t.Append || !h.Read {
		f.written.wrote = 0
		return plan
	}
	f.written.wrote = syncx.NowInstant()
	f.written.checks = 0
	f.written.cached += t.Size
	return c.considerNudge(f).then(c.follower.noteLoaded(f)).then(plan)
}

// AfterWrite is due when the volume has taken n bytes of a WRITE.
func (c *Cache) AfterWrite(h *Handle, t Transfer, n uint64) Plan {
	c.files.Lock()
	defer c.files.Unlock()
	f := h.of
	if c.does(spoilByWrites) {
		f.spoiled++
	}
	if n < t.Size && c.does(noteFailedWrites) { // the pages have bytes that the file lacks
		f.cached.Changes--
		f.ended(f.file.State().Size)
	}
	if t.Mapped {
		f.truncation.writebacks.end()
		return nil
	}
	f.extending = false
	if n > 0 && c.does(noteWrittenSizes) {
		f.largest = max(f.largest, t.Off+n)
	}
	if h.Direct { // a reader may have brought the old pages back meanwhile
		// A running refresh may have recorded the new size already, but still be waiting for
		// readers. So this write waits for them too.
		return c.dropWritten(f, t, t.Off+n > f.cached.Size || f.running != nil && c.does(awaitReadersOfRefresh), t.Off+n)
	}
	return c.dropOvertaken(f, t)
}

// dropWritten drops the pages in the range of a direct write. The kernel then raises its size to
// end. c.files is held.
func (c *Cache) dropWritten(f *openFile, t Transfer, rise bool, end uint64) Plan {
	grown := func() { f.cached.Size = max(f.cached.Size, end) }
	if f.paged == 0 || !c.connected.Load() || end > 0 && !c.does(dropAfterDirect) {
		grown()
		return nil
	}
	if t.Append {
		t.Size = 0 // everything from the kernel's end of the file, which may be out of date
	}
	return func(do Do) error {
		done := make(chan struct{})
		do.start(func(do Do) {
			_ = c.drop(do, f, t.Off, t.Size, rise, t.Thread)
			close(done)
		})
		_ = do.wait(done, NotifyDeadline) // if a READ hangs, the pages are dropped when it ends
		c.locked(grown)
		return nil
	}
}

// dropOvertaken drops the range of a write from the pages if a READ may have overtaken it. c.files
// is held.
func (c *Cache) dropOvertaken(f *openFile, t Transfer) Plan {
	end := t.Off + t.Size
	overtaken := slices.ContainsFunc(f.reads.recent, func(r pageRead) bool {
		// A thread copies after its own earlier requests.
		earlier := r.thread != 0 && r.thread == t.Thread || c.threads.askedSince(t.Thread, r.began)
		return r.from < end && t.Off < r.to && !earlier
	})
	f.reads.recent = f.reads.recent[:0]
	if !overtaken || !c.connected.Load() || !c.does(dropOvertaken) {
		return nil
	}
	f.reads.drops.begin()
	return func(do Do) error {
		done := make(chan struct{})
		do.start(func(do Do) {
			_ = do(Action{Op: DropPages, Ino: f.ino, Off: t.Off, Size: t.Size})
			c.locked(f.reads.drops.end)
			close(done)
		})
		// A last page that is written in part may stay locked until the reply. Then the GETATTR of
		// the next read waits in place of the write.
		if end%pageSize == 0 && t.Size >= pageSize && c.does(awaitOvertakenPage) {
			_ = do.wait(done, NotifyDeadline)
		}
		return nil
	}
}

// Change brackets a change that this kernel requested, and for which it corrects its pages and size
// itself. On a private file, such a change needs no refresh. Call done with the result: after an
// error the kernel corrects nothing, though the change may have been made.
func (c *Cache) Change(ino honeyant.Ino) (done func(error)) {
	var before State
	current := false
	c.with(ino, func(f *openFile) {
		before = f.cached
		current = f.file.Private() && !c.behind(f)
	})
	return func(err error) {
		c.with(ino, func(f *openFile) {
			now := f.file.State()
			f.largest = max(f.largest, now.Size)
			if err != nil && c.does(doubtFailedChanges) {
				return
			}
			only := current && f.running == nil && f.cached.Changes == before.Changes && now.Changes == before.Changes+1 && f.file.Private()
			if only || !c.does(doubtOwnChanges) {
				f.cached = now
			}
		})
	}
}

// BeforeResize is due before a SETATTR with a size. Call done at the end of the request.
func (c *Cache) BeforeResize(ino honeyant.Ino) (plan Plan, done func()) {
	if !c.does(blockPushesToResize) {
		return nil, func() {}
	}
	return c.blockPushes(ino, 1), func() { c.endWriter(ino) }
}

// AttrsSet is due before the reply to a SETATTR, in place of BeforeAttrs. The kernel always takes
// that reply, and drops no page for its mtime.
func (c *Cache) AttrsSet(a *honeyant.Attr, resized bool, thread uint32) (plan Plan) {
	if resized { // during a truncation the kernel writes no page back, so a refresh could hang
		c.locked(func() { c.cut(a.Ino, a.Size) })
	} else {
		plan = c.BeforeAttrs(a.Ino, thread)
	}
	return plan.then(func(Do) error {
		c.with(a.Ino, func(f *openFile) { f.written.set(a) })
		c.permissionsSet(a)
		return nil
	})
}

// For ftruncate the kernel first finishes writing mapped pages back. For open(O_TRUNC) it does not
// (fuse_open), so their WRITEs can arrive afterwards and restore what was cut off. The daemon drops
// them. It knows them because the open empties the page cache: a page that is changed later has
// been read or written since, and the kernel does that only after the page's old WRITE has ended.

// truncation filters the writeback of an inode that was opened with O_TRUNC.
type truncation struct {
	opens, writebacks busy              // exclude each other; the volume's deadline bounds both
	by                File              // its FLUSH follows the last old WRITE; nil: no filter
	loaded            map[uint64]uint64 // a bit for each page that was read or written since
}

// BeforeTruncatingOpen is due before the volume opens a file with O_TRUNC. Call done with the open
// file, or with nil after an error.
func (c *Cache) BeforeTruncatingOpen(ino honeyant.Ino) (plan Plan, done func(File)) {
	done = func(File) {}
	c.with(ino, func(f *openFile) {
		if f.paged == 0 || !c.does(filterWriteback) {
			return
		}
		t := &f.truncation
		t.opens.begin()
		if ended := t.writebacks.ended(); ended != nil && c.does(awaitWritebacks) {
			plan = one(Action{Op: Wait, Done: ended})
		}
		done = func(by File) {
			c.files.Lock()
			defer c.files.Unlock()
			t.opens.end()
			if by != nil {
				t.by = by
				t.loaded = map[uint64]uint64{}
			}
		}
	})
	return plan, done
}

// writeBack admits the WRITE of mapped pages at off.
func (c *Cache) writeBack(f *openFile, off uint64) Plan {
	t, p := &f.truncation, off/pageSize
	return func(do Do) error {
		c.files.Lock()
		defer c.files.Unlock()
		for t.opens.n > 0 {
			ended := t.opens.ended()
			c.files.Unlock()
			_ = do.wait(ended, 0)
			c.files.Lock()
		}
		if t.by != nil && t.loaded[p/64]&(1<<(p%64)) == 0 {
			return ErrTruncated
		}
		t.writebacks.begin()
		return nil
	}
}

// load notes that the kernel has read or written n bytes at off.
func (t *truncation) load(off, n uint64) {
	for p := off / pageSize; t.by != nil && n > 0 && p*pageSize < off+n; p++ {
		t.loaded[p/64] |= 1 << (p % 64)
	}
}

// closed ends the filter that the open of h began.
func (t *truncation) closed(h *Handle) {
	if t.by == h.File {
		t.by = nil
		t.loaded = nil
	}
}
