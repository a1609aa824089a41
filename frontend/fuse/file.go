package fuse

import (
	"math"
	"syscall"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/mount/fence"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume"
)

// openFlags translates the flags of open(2).
func openFlags(flags uint32) volume.OpenFlags {
	access := flags & syscall.O_ACCMODE
	return volume.OpenFlags{
		Read:     access != syscall.O_WRONLY,
		Write:    access != syscall.O_RDONLY,
		Append:   flags&syscall.O_APPEND != 0 && access != syscall.O_RDONLY,
		Sync:     flags&(syscall.O_SYNC|syscall.O_DSYNC) != 0,
		Direct:   flags&syscall.O_DIRECT != 0,
		Truncate: flags&syscall.O_TRUNC != 0,
	}
}

// openOut registers an open file and fills in the reply. eager means that no FLUSH is needed.
//
// An append file bypasses the page cache, because the kernel's size may be stale (F4). So do
// read-only opens of a file that keeps changing (F13). The kernel keeps its pages if the file is
// unchanged since the last open.
func (fs *FS) openOut(c *call, f *volume.File, eager bool, out *gofuse.OpenOut) {
	h := &handle{File: f, direct: fs.direct(f.Flags()), noFlush: eager, request: c.number()}
	if f.Flags().Truncate {
		fs.inodes.cut(f.Ino(), 0)
	}
	first, keep := fs.admit(h, f.Content(fs)), false
	if fs.inodes.lowering(f.Ino()) && fs.cache.probes(c.thread) {
		// The probe must find no last page, and load it into the cache.
		h.noFlush = true
	} else {
		fs.inodes.with(f.Ino(), func(in *openInode) { in.opener = c.thread })
		keep = fs.beforeOpen(c, h, first)
		// Before Linux 6.6 a direct descriptor cannot be mapped shared.
		h.direct = h.direct || !f.Flags().Write && fs.dropsPages && fs.inodes.restless(f.Ino())
		fs.noteReader(h, c.thread)
	}
	h.number = fs.files.add(h)
	h.mu.Lock()
	fs.guard(c, h)
	fs.noteFile(h)
	h.mu.Unlock()
	fs.answerOpen(h, out)
	if keep {
		out.OpenFlags |= gofuse.FOPEN_KEEP_CACHE
	}
}

// answerOpen sets the handle and the open flags in a reply.
func (fs *FS) answerOpen(h *handle, out *gofuse.OpenOut) {
	out.Fh = h.number
	if h.direct {
		out.OpenFlags |= gofuse.FOPEN_DIRECT_IO
	}
	if h.noFlush {
		out.OpenFlags |= gofuse.FOPEN_NOFLUSH
	}
}

// admit updates the state of the page cache for a newly opened file; see openInodes.begin.
func (fs *FS) admit(h *handle, cached volume.Content) (first bool) {
	if h.Flags().Write {
		fs.cache.beginWrite(h.Ino())
	} else {
		fs.cache.blockStores(h.Ino())
	}
	return fs.inodes.begin(h, cached)
}

// file returns the open file that a request names.
func (fs *FS) file(fh uint64) (h *handle, ok bool) {
	if h, ok = fs.files.get(fh); ok {
		fs.pages.used(h.File)
	}
	return h, ok
}

// Open opens a regular file.
func (fs *FS) Open(cancel <-chan struct{}, in *gofuse.OpenIn, out *gofuse.OpenOut) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	if _, ok := fs.openedBefore(c, out); ok {
		return gofuse.OK
	}
	f, err := fs.open(c, in)
	if err != nil {
		return status(err)
	}
	commits := f.Flags().Write || f.Flags().Truncate
	fs.openOut(c, f, !commits && !f.Locked() && !fs.lockable.has(f.Ino()), out)
	return gofuse.OK
}

// open opens the file in the volume, and applies O_TRUNC.
func (fs *FS) open(c *call, in *gofuse.OpenIn) (f *volume.File, err error) {
	ino, flags := honeyant.Ino(in.NodeId), openFlags(in.Flags)
	if !flags.Truncate {
		return fs.volume.Open(c.ctx, ino, flags)
	}
	done := fs.inodes.truncating(ino)
	defer func() { done(f) }()
	if f, err = fs.volume.Open(c.ctx, ino, flags); err != nil {
		return nil, err
	}
	if err := c.clearSetID(f, in.Mode&gofuse.OPEN_KILL_SUIDGID != 0 || !fs.asksKillPriv && in.Uid != 0); err != nil {
		_ = f.Release(c.ctx, 0) // nothing was written; return the open's own error
		return nil, err
	}
	return f, nil
}

// Create makes a regular file and opens it.
func (fs *FS) Create(cancel <-chan struct{}, in *gofuse.CreateIn, name string, out *gofuse.CreateOut) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	if tooLong(name) {
		return enametoolong
	}
	if h, ok := fs.openedBefore(c, &out.OpenOut); ok {
		return fs.madeBefore(c, h.Ino(), &out.EntryOut)
	}
	// An earlier daemon may have created the file without opening it.
	if ino, ok := c.doneBefore(); ok && ino != 0 {
		f, err := fs.volume.Open(c.ctx, ino, openFlags(in.Flags))
		if err != nil {
			return status(err)
		}
		fs.openOut(c, f, false, &out.OpenOut)
		return fs.madeBefore(c, ino, &out.EntryOut)
	}
	n := volume.NewNode{
		Parent: honeyant.Ino(in.NodeId), Name: name,
		Mode:  in.Mode&^honeyant.ModeType | honeyant.ModeFile,
		Umask: in.Umask, UID: in.Uid, GID: in.Gid,
	}
	since := fs.cache.begin()
	exclusive := in.Flags&syscall.O_EXCL != 0
	a, f, err := fs.volume.Create(c.ctx, n, openFlags(in.Flags), exclusive)
	if err != nil {
		return status(err)
	}
	fs.names.tell(a.Ino, n.Parent, name)
	fs.entry(&a, &out.EntryOut)
	if f.Made() {
		fs.keepEntry(&out.EntryOut, &a, n.Parent, name, since, fs.maker(in.Pid))
	} else {
		out.SetEntryTimeout(fs.keepName(n.Parent, name, a.Ino, since))
		if f.Flags().Truncate {
			fs.inodes.truncating(a.Ino)(f)
		}
	}
	fs.openOut(c, f, exclusive && !f.Flags().Read && f.WithoutFlush(), &out.OpenOut)
	return gofuse.OK
}

// Tmpfile makes a file without a name, and opens it. Link may give it one.
func (fs *FS) Tmpfile(cancel <-chan struct{}, in *gofuse.CreateIn, out *gofuse.CreateOut) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	if fs.tmpfile == nil || !fs.tmpfile() {
		return gofuse.Status(syscall.EOPNOTSUPP) // after ENOSYS the kernel would never ask again
	}
	if h, ok := fs.openedBefore(c, &out.OpenOut); ok {
		return fs.madeBefore(c, h.Ino(), &out.EntryOut)
	}
	n := volume.NewNode{
		Parent: honeyant.Ino(in.NodeId), Unnamed: true,
		Mode:  in.Mode&^honeyant.ModeType | honeyant.ModeFile,
		Umask: in.Umask, UID: in.Uid, GID: in.Gid,
	}
	a, f, err := fs.volume.Create(c.ctx, n, openFlags(in.Flags), true)
	if err != nil {
		return status(err)
	}
	fs.unnamed.Store(a.Ino, nil)
	fs.entry(&a, &out.EntryOut)
	fs.openOut(c, f, false, &out.OpenOut)
	return gofuse.OK
}

// Read is read(2), or a read into the page cache.
func (fs *FS) Read(cancel <-chan struct{}, in *gofuse.ReadIn, buf []byte) (gofuse.ReadResult, gofuse.Status) {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	f, s := fs.loaded(c, in.Fh)
	if s != gofuse.OK {
		return nil, s
	}
	buf = buf[:min(len(buf), int(in.Size))]
	paged := in.ReadFlags&gofuse.READ_LOCKOWNER == 0 // only direct reads name an owner
	if paged {
		fs.inodes.reading(f.Ino(), in)
	}
	n, err := fs.read(c, f.File, buf, int64(in.Offset))
	if err != nil {
		return nil, status(err)
	}
	fs.inodes.loaded(f.Ino(), in.Offset, n)
	if paged {
		fs.inodes.read(fs, f.Ino(), n)
	}
	if n < len(buf) && paged {
		fs.inodes.ended(f.Ino(), in.Offset+uint64(n))
	}
	return gofuse.ReadResultData(buf[:n]), gofuse.OK
}

// read reads from f. After a small read, it pushes the rest of the frame into the kernel's pages.
func (fs *FS) read(c *call, f *volume.File, p []byte, off int64) (n int, err error) {
	if len(p) > storedReads || f.Flags().Append || f.Flags().Direct {
		return f.ReadAt(c.ctx, p, off)
	}
	since, ino := fs.cache.begin(), f.Ino()
	if !fs.cache.mayStore(ino, func() time.Duration { return fs.volume.InodeLease(ino) }) || !fs.mayCache(ino) {
		return f.ReadAt(c.ctx, p, off)
	}
	wide := fs.cache.buffer()
	if wide == nil {
		return f.ReadAt(c.ctx, p, off)
	}
	n, at, more, err := f.ReadAround(c.ctx, p, off, wide)
	if err != nil || more == 0 {
		fs.cache.free <- wide
		return n, err
	}
	// Never push on this thread: the kernel waits for replies that it may have to send.
	go func() {
		fs.cache.store(ino, since, at, wide[:more], off, off+int64(len(p)))
		fs.cache.free <- wide
	}()
	return n, nil
}

// Write writes into the volume's buffer. It waits for the commit if the file's flags require that.
func (fs *FS) Write(cancel <-chan struct{}, in *gofuse.WriteIn, data []byte) (uint32, gofuse.Status) {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	f, s := fs.loaded(c, in.Fh)
	if s != gofuse.OK {
		return 0, s
	}
	// Use the request's flag: fcntl(2) may have changed it since the open.
	end := in.Flags&syscall.O_APPEND != 0
	done := 0 // bytes that an earlier daemon already appended
	if end && c.inherited() {
		var err error
		if done, err = f.Appended(c.ctx, c.number(), data); err != nil {
			return 0, status(err)
		}
	}
	kill, cached := in.WriteFlags&gofuse.WRITE_KILL_SUIDGID != 0, in.WriteFlags&gofuse.WRITE_CACHE != 0
	if !cached {
		if err := c.clearSetID(f.File, kill); err != nil {
			return 0, status(err)
		}
	}
	switch {
	case cached:
		old, ended := fs.inodes.writingBack(f.Ino(), in.Offset)
		defer ended()
		if old {
			return uint32(len(data)), gofuse.OK
		}
	case f.direct:
		fs.beforeDirectWrite(f, in, end)
	default:
		fs.inodes.grown(f.Ino(), in.Offset+uint64(len(data)))
		fs.inodes.loaded(f.Ino(), in.Offset, len(data))
	}
	flags := volume.WriteFlags{Append: end, At: !end, KillPriv: kill, Cached: cached, By: fs}
	if !f.direct && !end && in.Flags&syscall.O_DIRECT == 0 && f.Flags().Read {
		fs.inodes.wrote(fs, f.Ino(), len(data))
	} else {
		fs.inodes.unguard(f.Ino())
	}
	n, err := f.WriteAt(c.ctx, data[done:], int64(in.Offset), flags)
	if done+n < len(data) { // the kernel's pages have bytes that the file lacks
		fs.inodes.with(f.Ino(), func(in *openInode) { in.cached.Changes-- })
		fs.inodes.ended(f.Ino(), f.Content(fs).Size)
	}
	if !cached && done+n > 0 {
		fs.inodes.shown(f.Ino(), in.Offset+uint64(done+n))
	}
	switch {
	case cached:
	case f.direct:
		fs.afterDirectWrite(f, in, done+n, end)
	default:
		fs.inodes.afterPagedWrite(fs.cache, f.Ino(), in)
	}
	if n > 0 || err == nil {
		return uint32(done + n), gofuse.OK
	}
	return 0, status(err)
}

// Flush is close(2) of one descriptor.
func (fs *FS) Flush(cancel <-chan struct{}, in *gofuse.FlushIn) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	f, ok := fs.file(in.Fh)
	if !ok {
		return fs.noHandle()
	}
	fs.inodes.flushed(f.File)
	fs.closedBy(f, in.LockOwner)
	fs.showMtime(f)
	fs.inodes.awaitProbe(c, f.Ino())
	return status(f.Flush(c.ctx, in.LockOwner))
}

// Fsync is fsync(2) and fdatasync(2).
func (fs *FS) Fsync(cancel <-chan struct{}, in *gofuse.FsyncIn) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	f, s := fs.loaded(c, in.Fh)
	if s != gofuse.OK {
		return s
	}
	return status(f.Fsync(c.ctx, in.FsyncFlags&1 != 0))
}

// releaseFlock is FUSE_RELEASE_FLOCK_UNLOCK.
const releaseFlock = 1 << 1

// Release closes an open file. No program waits for it.
func (fs *FS) Release(cancel <-chan struct{}, in *gofuse.ReleaseIn) {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	f, ok := fs.files.take(in.Fh)
	if !ok {
		return
	}
	defer fs.forgetFile(f)
	if f.FenceState() != fence.Clear { // its mappings may have left bytes that the file lacks
		defer fs.unmap(f)
	} else {
		fs.closed.note(fs, f.File)
	}
	fs.pages.used(f.File)
	if f.Made() {
		fs.unnamed.Delete(f.Ino())
	}
	fs.inodes.flushed(f.File)
	fs.inodes.end(f)
	if f.Flags().Write {
		defer fs.cache.endWrite(f.Ino())
	}
	fs.giveBackLocks(c.ctx, f)
	var owner uint64
	if in.ReleaseFlags&releaseFlock != 0 {
		owner = in.LockOwner
	}
	err := fs.lockCalls.releasing(f, meta.LockFlock, owner, func(unlock uint64) error { return f.Release(c.ctx, unlock) })
	if err != nil {
		fs.options.Log.Warn("fuse: release", "inode", in.NodeId, "error", err)
	}
}

// Fallocate is fallocate(2).
func (fs *FS) Fallocate(cancel <-chan struct{}, in *gofuse.FallocateIn) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	f, s := fs.loaded(c, in.Fh)
	if s != gofuse.OK {
		return s
	}
	if in.Offset > math.MaxInt64 || in.Length > math.MaxInt64-in.Offset {
		return gofuse.Status(syscall.EFBIG)
	}
	defer fs.changing(f.Ino())()
	ctx, err := c.beforeRange(f.File, in.Uid)
	if err != nil {
		return status(err)
	}
	return status(f.Allocate(ctx, in.Mode, int64(in.Offset), int64(in.Length)))
}

// Lseek is lseek(2) with SEEK_DATA and SEEK_HOLE.
func (fs *FS) Lseek(cancel <-chan struct{}, in *gofuse.LseekIn, out *gofuse.LseekOut) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	f, ok := fs.file(in.Fh)
	if !ok {
		return fs.noHandle()
	}
	if in.Whence != unix.SEEK_DATA && in.Whence != unix.SEEK_HOLE {
		return gofuse.EINVAL
	}
	if in.Offset > math.MaxInt64 {
		return gofuse.Status(syscall.ENXIO)
	}
	off, err := f.Seek(c.ctx, int64(in.Offset), in.Whence == unix.SEEK_HOLE)
	if err != nil {
		return status(err)
	}
	out.Offset = uint64(off)
	return gofuse.OK
}

// CopyFileRange is copy_file_range(2). Large ranges share extents. Where it is not supported, the
// kernel copies through the page cache.
func (fs *FS) CopyFileRange(cancel <-chan struct{}, in *gofuse.CopyFileRangeIn) (uint32, gofuse.Status) {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	src, s := fs.loaded(c, in.FhIn)
	if s != gofuse.OK {
		return 0, s
	}
	dst, s := fs.loaded(c, in.FhOut)
	if s != gofuse.OK {
		return 0, s
	}
	if in.OffIn > math.MaxInt64 || in.OffOut > math.MaxInt64 {
		return 0, gofuse.EINVAL
	}
	length := min(in.Len, 1<<30) // the reply's count has 32 bits
	defer fs.changing(dst.Ino())()
	ctx, err := c.beforeRange(dst.File, in.Uid)
	if err != nil {
		return 0, status(err)
	}
	n, err := src.CopyRange(ctx, int64(in.OffIn), dst.File, int64(in.OffOut), int64(length))
	if n > 0 {
		return uint32(n), gofuse.OK
	}
	return 0, status(err)
}
