package fuse

import (
	"cmp"
	"errors"
	"sync"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/volume"
)

// The kernel may discard a reply with attributes, and keep using old pages and an old size. If it
// accepts the reply, it raises the size before it drops the pages. So before replying, the daemon
// does both itself, in the safe order. This is called refreshing the inode (F13,
// doc/internals/fuse.md).

// openInodes tracks what the kernel has cached of the open files.
type openInodes struct {
	mu     sync.Mutex // guards what follows, and the entries
	of     map[honeyant.Ino]*openInode
	closed [cacheSlots]shownSize
	warned instant // when a failed probe was last logged as a warning
}

type openInode struct {
	file   *volume.File // any of its open files
	opens  int
	paged  int    // open files that use the page cache
	opener uint32 // the thread of the latest open

	// cached is the oldest state that the kernel's pages can have. They are valid up to its Size;
	// zeros may follow.
	cached   volume.Content
	largest  uint64 // the largest size that the kernel may have (fresh_shrunk.go)
	running  *refresh
	restless instant // until then it is expected to change again
	readers  tailReaders
	reads    pageReads
	written  writtenPages
	probe    mtimeProbe

	truncation truncation
}

// refresh drops an inode's pages and raises its size.
type refresh struct {
	partial bool // it does less, so a whole refresh may have to follow
	lowers  bool // it only lowers the size
	keeps   bool // it only brings the mtime
	done    chan struct{}
	err     error
}

// restlessFor is how long after a change from elsewhere a file is expected to change again.
const restlessFor = 5 * time.Second

var errRefreshLate = errors.New("the kernel does not drop the pages of a file in time")

// paged reports whether the kernel may read or lock pages through an open file. A readable direct
// file counts, because it can be mapped.
func (h *handle) paged() bool { return h.Flags().Read || !h.direct }

// begin counts an open file, and reports whether it is the first. The first open makes the kernel
// drop old pages itself (pages.go). For a file taken over from an earlier daemon, cached is zero:
// nothing is known about the pages.
func (o *openInodes) begin(h *handle, cached volume.Content) (first bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.of == nil {
		o.of = map[honeyant.Ino]*openInode{}
	}
	in := o.of[h.Ino()]
	if in == nil {
		in = &openInode{file: h.File, cached: cached, largest: max(cached.Size, *o.largest(h.Ino()))}
		in.readers.tails, in.readers.unseen = 1, true
		in.written.mtime = cached.Mtime
		o.of[h.Ino()] = in
	}
	if in.opens++; h.paged() {
		in.paged++
	}
	return in.opens == 1
}

func (o *openInodes) end(h *handle) {
	o.with(h.Ino(), func(in *openInode) {
		if h.paged() {
			in.paged--
		}
		if in.opens--; in.opens == 0 {
			delete(o.of, h.Ino())
			*o.largest(h.Ino()) = in.largest
		}
	})
}

// with calls fn under the lock if the inode is open.
func (o *openInodes) with(ino honeyant.Ino, fn func(*openInode)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if in := o.of[ino]; in != nil {
		fn(in)
	}
}

// paged reports whether any open file of the inode uses pages.
func (o *openInodes) paged(ino honeyant.Ino) (any bool) {
	o.with(ino, func(in *openInode) { any = in.paged > 0 })
	return any
}

func (o *openInodes) restless(ino honeyant.Ino) (yes bool) {
	o.with(ino, func(in *openInode) { yes = in.restless.age() < 0 })
	return yes
}

// grown records that the kernel raises the size itself, for a write that it has sent.
func (o *openInodes) grown(ino honeyant.Ino, size uint64) {
	o.with(ino, func(in *openInode) { in.cached.Size = max(in.cached.Size, size) })
}

// ended notes a short READ: the kernel fills the rest of the pages with zeros.
func (o *openInodes) ended(ino honeyant.Ino, size uint64) {
	o.with(ino, func(in *openInode) {
		in.cached.Size = min(in.cached.Size, size)
		in.readers.tails++
	})
}

// changing brackets a change that this kernel requested, and for which it corrects its pages and
// size itself. On a private file, such a change needs no refresh.
func (fs *FS) changing(ino honeyant.Ino) (done func()) {
	var before volume.Content
	current := false
	fs.inodes.with(ino, func(in *openInode) {
		before = in.cached
		current = in.file.Private() && !in.behind(in.file.Content(fs))
	})
	return func() {
		fs.inodes.with(ino, func(in *openInode) {
			now := in.file.Content(fs)
			in.largest = max(in.largest, now.Size)
			if current && in.running == nil && in.cached.Changes == before.Changes && now.Changes == before.Changes+1 && in.file.Private() {
				in.cached = now
			}
		})
	}
}

// stir records a change from elsewhere.
func (in *openInode) stir() { in.restless = currentInstant().add(restlessFor) }

// mayCache reports whether an inode's attributes may get a timeout. While the file keeps changing
// they get none, so that each read sends a request. The daemon then knows the readers, and no
// recall makes the kernel discard a reply.
func (fs *FS) mayCache(ino honeyant.Ino) bool {
	may := true
	fs.inodes.with(ino, func(in *openInode) {
		if may = in.running == nil && in.reads.dropping == nil && in.restless.age() >= 0; may && in.paged > 0 {
			size := in.file.Content(fs).Size
			may = size <= in.cached.Size && !in.oversized(size)
		}
		in.readers.unseen = in.readers.unseen || may
	})
	return may
}

// behind reports whether the file has changes that did not go through this kernel.
func (in *openInode) behind(now volume.Content) bool {
	return now.Changes != in.cached.Changes || now.Size > in.cached.Size
}

// behindForAttrs is behind for a reply with attributes. Where no probe can lower the size, only
// that reply can, and a refresh would make the kernel discard it. So for a file that has shrunk,
// the refresh is left to the next reply.
func (in *openInode) behindForAttrs(now volume.Content) bool {
	switch {
	case in.paged == 0 || !in.behind(now):
		return false
	case now.Size < in.cached.Size:
		in.cached.Size = now.Size
		if !in.file.Private() {
			in.stir()
		}
		return false
	}
	return true // also with the same size and mtime, which a program can set back
}

// beforeAttrs refreshes an inode before a reply with its attributes. If that takes too long, it
// makes the kernel discard the reply: stat is still right, and reads return the earlier state.
func (fs *FS) beforeAttrs(c *call, ino honeyant.Ino) {
	if fs.refresh(c, ino, (*openInode).behindForAttrs, notifyDeadline) != nil {
		_, _ = fs.cache.expireAttrs(uint64(ino)) // fails only if the connection has ended
	}
}

// beforeOpen refreshes an inode before the reply to an open. It reports whether the kernel may keep
// its pages.
func (fs *FS) beforeOpen(c *call, h *handle, first bool) (keep bool) {
	fs.echo.awaitSize(c, h.Ino())
	changing := false
	if !h.Flags().Append && !h.Made() { // a new file has no pages
		keep, changing = fs.pages.keep(fs.volume, h.File)
		keep = fs.inodes.reopened(fs, h.File) || keep
	}
	defer func() {
		if !keep {
			fs.inodes.with(h.Ino(), func(in *openInode) { in.written.cached = 0 })
		}
	}()
	if changing && !h.Private() {
		fs.inodes.with(h.Ino(), (*openInode).stir)
	}
	if !first {
		return fs.refresh(c, h.Ino(), (*openInode).behind, notifyDeadline) == nil && keep
	}
	if !fs.cache.canNotify.Load() {
		return keep
	}
	oversized := false
	fs.inodes.with(h.Ino(), func(in *openInode) { oversized = in.oversized(in.cached.Size) })
	if oversized { // an earlier reply must not lower the size while this descriptor writes
		_, _ = fs.cache.expireAttrs(uint64(h.Ino())) // fails only if the connection has ended
	}
	if keep || h.Made() {
		return keep
	}
	// This is the first open, so no page is in use and the kernel drops the pages itself. Only
	// raise the size, and make concurrent opens wait for that.
	var r *refresh
	var size uint64
	fs.inodes.with(h.Ino(), func(in *openInode) {
		if in.opens == 1 && in.running == nil {
			r, size = &refresh{done: make(chan struct{})}, in.cached.Size
			in.running = r
		}
	})
	if r == nil {
		_ = fs.refresh(c, h.Ino(), nil, notifyDeadline) // the kernel drops the pages anyway
		return false
	}
	_ = fs.cache.raiseSize(uint64(h.Ino()), size, false) // fails only if the connection has ended
	fs.inodes.with(h.Ino(), func(in *openInode) { in.running = nil })
	close(r.done)
	return false
}

// granted refreshes the inode after a lock was granted.
func (fs *FS) granted(c *call, in *gofuse.LkIn) gofuse.Status {
	// A signal must not interrupt this: the program already has the lock.
	steady := fs.begin(nil, &gofuse.InHeader{Unique: c.unique, Caller: in.Caller})
	defer steady.done()
	ino := honeyant.Ino(in.NodeId)
	if h, ok := fs.files.get(in.Fh); !ok || !h.Current() {
		if _, err := fs.volume.GetAttr(steady.ctx, ino); err != nil {
			return status(err)
		}
	}
	return status(fs.refresh(steady, ino, (*openInode).behind, fs.options.Deadline))
}

// refresh returns when the kernel caches nothing older than what the volume knows now. needed
// decides whether a refresh is necessary; nil means always.
func (fs *FS) refresh(c *call, ino honeyant.Ino, needed func(*openInode, volume.Content) bool, patience time.Duration) error {
	if !fs.cache.canNotify.Load() {
		return nil
	}
	if fs.relisted.on { // the size of an inherited file may be unknown
		var f *volume.File
		if fs.inodes.with(ino, func(in *openInode) { f = in.file }); f != nil {
			if err := f.Load(c.ctx); err != nil {
				return err
			}
		}
	}
	var late <-chan time.Time
	// A refresh that is already running may be for an earlier state.
	for earlier := true; ; earlier = false {
		var r *refresh
		fs.inodes.with(ino, func(in *openInode) {
			if r = cmp.Or(in.running, in.reads.dropping); r != nil {
				return
			}
			if now := in.file.Content(fs); in.oversized(now.Size) {
				r = in.startLowering(fs, c.thread)
			} else if needed == nil || needed(in, now) {
				r, earlier = fs.startRefresh(in, now, c.thread), false
			}
		})
		if r == nil {
			return nil
		}
		if r.lowers && fs.cache.probes(c.thread) {
			return errProbe
		}
		if late == nil {
			late = time.After(patience)
		}
		select {
		case <-r.done:
		case <-c.Done():
			return c.Err()
		case <-late:
			return honeyant.E("fuse.Refresh", honeyant.Unavailable, "", errRefreshLate)
		}
		if !earlier && !r.partial {
			return r.err
		}
	}
}

// startRefresh runs a refresh in the background, because the kernel waits for READs that the
// caller's thread may have to answer. fs.inodes.mu is held.
func (fs *FS) startRefresh(in *openInode, now volume.Content, caller uint32) *refresh {
	r, ino := &refresh{done: make(chan struct{})}, in.file.Ino()
	grew := now.Size > in.cached.Size
	if in.paged > 0 && (grew || !in.file.Private()) {
		in.stir()
	}
	in.running, in.cached, in.largest = r, now, max(in.largest, now.Size)
	in.written.wrote, in.written.cached = 0, 0
	go func() {
		fs.cache.blockStores(ino)
		if r.err = fs.dropBefore(grew, ino, 0, 0, caller); r.err == nil {
			r.err = fs.cache.raiseSize(uint64(ino), min(now.Size, in.file.Content(fs).Size), true)
		}
		fs.inodes.mu.Lock()
		defer fs.inodes.mu.Unlock()
		if in.running = nil; r.err != nil {
			in.cached = volume.Content{}
		}
		close(r.done)
	}()
	return r
}
