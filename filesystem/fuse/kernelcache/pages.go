package kernelcache

import (
	"maps"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
)

// The kernel keeps a file's pages after its close, and uses them again unless the next open says
// otherwise. This file records which state of the file those pages hold, and decides at each open
// whether they may stay.
//
// They stay only if the file is known to have changed in no other way than through this kernel. If
// the record is missing or in doubt, the open drops them.

// File is an open file of the volume. Its methods also work after its close.
type File interface {
	State() State
	// Settled returns the attributes. ok is false if they are unknown or bytes are uncommitted.
	Settled() (a honeyant.Attr, ok bool)
	// Private reports whether no other machine uses the file.
	Private() bool
	// Leased reports whether a recall precedes each change by another machine.
	Leased() bool
}

// State is the newest state of a file that the volume knows. Later reads return that state or a
// newer one.
type State struct {
	// Changes rises with each change, except for writes through this kernel, and with each lost
	// write. Values are comparable only while the file is open or has uncommitted bytes.
	Changes uint64
	Size    uint64
	Mtime   honeyant.Time
	// Tentative means that Changes may yet rise for a change that has already happened.
	Tentative bool
}

// pages is the part of an inode's record that is about its pages and size.
type pages struct {
	// cached is the oldest state that the kernel's pages can have. They are valid up to its Size;
	// zeros may follow.
	cached  State
	largest uint64 // the largest size that the kernel may have
	file    File   // counts the changes; nil once the volume may forget the closed file
	sealed  version

	// spoiled counts the reasons to drop the pages, and cleaned is its value at the last open that
	// did. An open keeps the pages only if the two are equal, or the pages are protected.
	spoiled, cleaned uint64
	written          written

	permissions permissions   // that the kernel has
	shown       syncx.Instant // the last reply with attributes; 0 if none is remembered

	opened  syncx.Instant
	changed syncx.Instant // when an open last found it changed since a recent open
	open    *openFile     // nil if it is closed
}

// unknownSize is pages.largest if the kernel may have any size.
const unknownSize = 1<<64 - 1

// version stands in for State.Changes while the volume does not count. It includes the times,
// because a Version that was assigned under a lost lease may be reused.
type version struct {
	version, size uint64
	mtime, ctime  honeyant.Time
}

func versionOf(a *honeyant.Attr) version { return version{a.Version, a.Size, a.Mtime, a.Ctime} }

// unchanged reports whether the file has changed only through this kernel since it was cached. The
// mtime does not tell, since programs set it back. a are the attributes of a closed file, or nil.
func (c *Cache) unchanged(p *pages, a *honeyant.Attr) bool {
	c.seal(p)
	if p.file == nil {
		return a != nil && p.sealed != version{} && (p.sealed == versionOf(a) || !c.does(compareVersions))
	}
	now := p.file.State()
	if !c.does(countChanges) {
		return now.Mtime == p.cached.Mtime && now.Size <= p.cached.Size
	}
	return now.Changes == p.cached.Changes && now.Size <= p.cached.Size
}

// seal replaces the reference to a closed file by its version, once that is settled. If the file
// has changed, the version stays zero, which matches nothing.
func (c *Cache) seal(p *pages) {
	if p.open != nil || p.file == nil {
		return
	}
	a, settled := p.file.Settled() // before the changes, so that these cover it
	now := p.file.State()
	if (now.Changes != p.cached.Changes || now.Size > p.cached.Size) && c.does(sealOnlyUnchanged) {
		p.file = nil
	} else if settled {
		p.file = nil
		p.sealed = versionOf(&a)
	}
}

// spoil makes the next open drop the pages.
func (p *pages) spoil() {
	p.spoiled++
	p.written.wrote = 0
}

// The classes of closed files, by what is remembered of them. Each has a bound of its own, so that
// a scan of many files does not cost a database its pages.
const (
	closedSize = iota
	closedPages
	closedProtected
)

var mostClosed = [...]int{closedSize: 4 << 10, closedPages: 8 << 10, closedProtected: 1 << 10}

// pagesOf returns the record of an inode's pages, or nil. c.files is held, as for setPages and
// remember.
func (c *Cache) pagesOf(ino honeyant.Ino) *pages {
	c.mu.Lock()
	defer c.mu.Unlock()
	if in := c.of[ino]; in != nil {
		return in.pages
	}
	return nil
}

func (c *Cache) setPages(ino honeyant.Ino, p *pages) {
	c.mu.Lock()
	defer c.mu.Unlock()
	in := c.record(ino)
	in.pages = p
	c.remove(ino, in)
}

// remember enters a closed file into a class, in place of an arbitrary one if that is full.
func (c *Cache) remember(ino honeyant.Ino, p *pages, class int) {
	for other := range c.closed[class] {
		if len(c.closed[class]) < mostClosed[class] {
			break
		}
		delete(c.closed[class], other)
		c.setPages(other, nil)
	}
	c.closed[class][ino] = p
}

// openFile is the state of an inode's pages from its first open to its last close.
type openFile struct {
	*pages
	file       File // any of its open files
	ino        honeyant.Ino
	opens      int
	paged      int    // opens through which the kernel may read or lock pages
	opener     uint32 // the thread of the latest open
	inherited  bool
	loaded     bool   // the kernel may have pages; see follow
	loadedSize uint64 // of the file, when loaded was set
	extending  bool   // cached.Size includes a write that the volume has not taken yet

	running    *refresh
	restless   syncx.Instant // until then it is expected to change again
	readers    tailReaders
	reads      pageReads
	nudge      mtimeNudge
	truncation truncation
	drains     map[chan struct{}]func() // ends each Drain that waits
}

// restlessFor is how long after a change from elsewhere a file is expected to change again.
const restlessFor = 5 * time.Second

// stir notes that the file is expected to change again.
func (f *openFile) stir() { f.restless = syncx.NowInstant().Add(restlessFor) }

// with calls fn under the lock if the inode is open.
func (c *Cache) with(ino honeyant.Ino, fn func(*openFile)) {
	c.files.Lock()
	defer c.files.Unlock()
	if p := c.pagesOf(ino); p != nil && p.open != nil {
		fn(p.open)
	}
}

// locked calls fn under the lock.
func (c *Cache) locked(fn func()) {
	c.files.Lock()
	defer c.files.Unlock()
	fn()
}

// IsOpen reports whether the kernel has a file open.
func (c *Cache) IsOpen(ino honeyant.Ino) (open bool) {
	c.with(ino, func(*openFile) { open = true })
	return open
}

// Handle is one open of a file.
type Handle struct {
	File                                File
	Ino                                 honeyant.Ino
	Read, Write, Append, Truncate, Made bool

	// These are set by Open and its plan.
	Direct bool // it bypasses the pages
	Keep   bool // the kernel may keep its pages
	Nudge  bool // it is a nudge's

	of     *openFile
	cleans uint64 // pages.spoiled at an open that drops the pages

	drains map[chan struct{}]func() // openFile.drains at the open
}

// paged counts a readable direct handle, because it can be mapped.
func (h *Handle) paged() bool { return h.Read || !h.Direct }

// used records a request on a handle, and returns its file. The kernel drops the pages only when
// the opening thread processes the reply, so only a later request proves that it has. c.files is
// held.
func (h *Handle) used() *openFile {
	h.of.cleaned = max(h.of.cleaned, h.cleans)
	return h.of
}

// admit registers a handle, and reports whether the file is unchanged. c.files is held.
func (c *Cache) admit(h *Handle) (pushes Plan, unchanged bool) {
	writers := 0
	if h.Write {
		writers = 1
	}
	pushes = c.blockPushes(h.Ino, writers)
	p := c.pagesOf(h.Ino)
	if p == nil {
		p = new(pages)
		c.setPages(h.Ino, p)
	}
	if p.open != nil {
		unchanged = c.unchanged(p, nil)
	} else {
		now := h.File.State()
		var settled *honeyant.Attr
		a, ok := h.File.Settled() // after the state, so that it covers that
		if ok {
			settled = &a
		}
		if p.shown == 0 {
			p.permissions = permissionsOf(&a)
		}
		unchanged = c.unchanged(p, settled)
		if !unchanged && c.does(spoilChanged) {
			p.spoil()
		}
		if !unchanged || !c.protected(p) {
			p.written = written{mtime: now.Mtime}
		}
		for _, class := range c.closed {
			delete(class, h.Ino)
		}
		p.cached = now
		p.largest = max(p.largest, now.Size)
		p.file = h.File
		p.sealed = version{}
		p.open = &openFile{pages: p, file: h.File, ino: h.Ino, readers: tailReaders{tails: 1, timeouts: 1}}
	}
	h.of = p.open
	if h.paged() {
		h.of.paged++
	}
	h.of.opens++
	return pushes, unchanged
}

// Inherit is Open for a handle of an earlier daemon, with Direct as that had set it. Nothing is
// known about the pages and the size.
func (c *Cache) Inherit(h *Handle) {
	c.files.Lock()
	defer c.files.Unlock()
	c.admit(h)
	f := h.of
	c.follower.noteLoaded(f) // Tick starts the round, when requests are served
	f.inherited = true
	f.written = written{}
	if c.does(forgetInheritedPages) {
		f.cached = State{}
	}
	if c.does(forgetInheritedSize) {
		f.largest = unknownSize
	}
}

// Open is due when the volume has opened a file. It counts as open at once. After the plan, the
// kernel has nothing older than the volume, or drops it itself.
//
// Write-only handles bypass the pages, which would cost a copy. So do appends, whose offsets must
// come from the leader, and readers of a file that keeps changing. Before Linux 6.6 only appends
// do: such a kernel cannot map a direct handle, and keeps dirty pages through a direct write.
func (c *Cache) Open(h *Handle, thread uint32) Plan {
	h.Direct = h.Append || h.Write && !h.Read && c.DropsPages && c.attrsOn.Load()
	c.files.Lock()
	defer c.files.Unlock()
	if h.Truncate {
		c.cut(h.Ino, 0)
	}
	plan, unchanged := c.admit(h)
	f := h.of
	h.drains = maps.Clone(f.drains)
	h.Nudge = f.running != nil && f.running.lowers && c.Nudges(thread)
	if h.Nudge {
		return plan // the nudge's read must reach the daemon, so the pages are not kept
	}
	f.opener = thread
	doubtful := f.file.State().Tentative && c.does(doubtTentative)
	h.Keep = unchanged && !doubtful && !h.Append && !h.Made && (f.cleaned == f.spoiled || c.protectedAndGood(f))
	if !h.Keep {
		h.cleans = f.spoiled
		f.written.cached = 0
		if !c.does(awaitFirstDrop) {
			h.used()
		}
	}
	if !h.Append && !h.Made {
		f.noteOpen(unchanged)
	}
	if h.Keep && h.paged() {
		plan = plan.then(c.follower.noteLoaded(f))
	}
	if f.opens > 1 && c.does(refreshForOpens) {
		return plan.then(func(do Do) error {
			err := c.refresh(h.Ino, thread, c.behind, NotifyDeadline).Run(do)
			h.Keep = h.Keep && (err == nil || !c.does(dropAfterFailure))
			c.locked(func() { c.admitReader(h, thread) })
			return nil
		})
	}
	c.admitReader(h, thread)
	if f.opens > 1 || !c.connected.Load() {
		return plan
	}
	if h.Keep && !(f.oversized(f.cached.Size) && c.does(discardAtFirstOpen)) || h.Made || !c.does(raiseAtFirstOpen) {
		return plan
	}
	// No page is in use, and the kernel drops them itself. Other opens wait for the size. This
	// also makes the kernel discard an earlier reply that would lower the size under a write.
	r := f.begin(refresh{partial: true, first: true})
	size := f.cached.Size
	return plan.then(func(do Do) error {
		defer c.locked(func() { f.end(r) })
		return do(Action{Op: RaiseSize, Ino: h.Ino, Size: size})
	})
}

// noteOpen finds out whether a file keeps changing between opens.
func (f *openFile) noteOpen(unchanged bool) {
	if !unchanged && f.opened.Age() < restlessFor {
		f.changed = syncx.NowInstant()
	}
	f.opened = syncx.NowInstant()
	if f.changed.Age() < restlessFor && !f.file.Private() {
		f.stir()
	}
}

func (c *Cache) admitReader(h *Handle, thread uint32) {
	h.Direct = h.Direct || !h.Write && c.DropsPages && h.of.restless.Age() < 0
	if h.Read && !h.Append {
		h.of.noteReader(thread)
	}
}

// Flush is close(2) of one descriptor.
func (c *Cache) Flush(h *Handle) (plan Plan) {
	c.files.Lock()
	defer c.files.Unlock()
	f := h.used()
	f.truncation.closed(h)
	if c.LazyMtime && h.Write && !h.Direct { // stat must show the true mtime from now on
		f.written.seen = true
		plan = c.Outdated(h.Ino)
	}
	if done := f.nudge.running.ended(); done != nil { // it would make an umount fail with EBUSY
		plan = plan.then(one(Action{Op: Wait, Done: done, Time: NotifyDeadline}))
	}
	return plan
}

// Close ends a handle.
func (c *Cache) Close(h *Handle) {
	c.files.Lock()
	defer c.files.Unlock()
	f := h.used()
	f.truncation.closed(h)
	for _, end := range h.drains {
		end()
	}
	protected := c.protectedAndGood(f)
	if h.Write {
		c.endWriter(h.Ino)
	}
	if h.paged() {
		f.paged--
	}
	f.opens--
	if f.opens > 0 {
		return
	}
	for _, end := range f.drains { // the kernel releases no file with WRITEs on their way
		end()
	}
	if f.running != nil && f.running.lowers && !h.Nudge && c.does(doubtLateNudges) {
		f.largest = unknownSize // the next open would not recognise that nudge
	}
	f.open = nil
	if !c.does(rememberSizes) {
		f.largest = 0
	}
	if protected {
		c.remember(h.Ino, f.pages, closedProtected)
		return
	}
	f.written = written{}
	if (f.running != nil || f.reads.drops.n > 0) && c.does(spoilUnfinished) {
		f.spoil()
	}
	c.seal(f.pages)
	if f.pages.file != nil { // uncommitted: forget it, so the next open drops the pages
		f.pages.file = nil
		f.opened = 0
	}
	c.remember(h.Ino, f.pages, closedPages)
}

// Fenced reports that a handle's program has lost its lock. Its mappings may have bytes that the
// file lacks, and their next access must send a request.
func (c *Cache) Fenced(h *Handle) Plan {
	c.locked(h.of.spoil)
	if !c.connected.Load() || !c.does(dropFenced) {
		return nil
	}
	return one(Action{Op: Start, Plan: one(Action{Op: DropPages, Ino: h.Ino})})
}
