package fuse

import (
	"context"
	"errors"
	"math"
	"slices"
	"syscall"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/fuse/kernelcache"
	"github.com/honeyant/honeyant/filesystem/posix"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta/filelock"
)

// openFlags translates the flags of open(2).
func openFlags(flags uint32) vfs.OpenFlags {
	access := flags & syscall.O_ACCMODE
	return vfs.OpenFlags{
		Read:     access != syscall.O_WRONLY,
		Write:    access != syscall.O_RDONLY,
		Append:   flags&syscall.O_APPEND != 0 && access != syscall.O_RDONLY,
		Sync:     flags&(syscall.O_SYNC|syscall.O_DSYNC) != 0,
		Direct:   flags&syscall.O_DIRECT != 0,
		Truncate: flags&syscall.O_TRUNC != 0,
	}
}

// openOut registers an open file and fills in the reply. eager means that no FLUSH is needed.
func (fs *FS) openOut(c *call, f *vfs.File, eager bool, out *gofuse.OpenOut) {
	h := fs.newHandle(f)
	plan := fs.cache.Open(&h.pages, c.thread)
	h.noFlush = (eager || h.pages.Nudge) && !h.pages.Drains()
	h.request = c.number()
	if !h.pages.Nudge {
		fs.echo.awaitSize(c, f.Ino())
	}
	_ = fs.cache.run(c, plan) // after a failure the kernel drops the pages itself
	h.number = fs.files.add(h)
	h.mu.Lock()
	h.watchFence(c)
	h.noteFile()
	h.mu.Unlock()
	h.answerOpen(out)
	if h.pages.Keep {
		out.OpenFlags |= gofuse.FOPEN_KEEP_CACHE
	}
}

// answerOpen sets the handle and the open flags in a reply.
func (h *handle) answerOpen(out *gofuse.OpenOut) {
	out.Fh = h.number
	if h.pages.Direct {
		out.OpenFlags |= gofuse.FOPEN_DIRECT_IO
	}
	if h.noFlush {
		out.OpenFlags |= gofuse.FOPEN_NOFLUSH
	}
}

// Open opens a regular file.
func (fs *FS) Open(cancel <-chan struct{}, in *gofuse.OpenIn, out *gofuse.OpenOut) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	if _, ok := fs.openedBefore(c, out); ok {
		return gofuse.OK
	}
	ino, flags := honeyant.Ino(in.NodeId), openFlags(in.Flags)
	if flags.Truncate && !fs.mayTruncate(c.ctx, ino) {
		return etxtbsy
	}
	f, err := fs.open(c, in)
	if err != nil {
		return status(err)
	}
	if flags.Write && !flags.Truncate && fs.runsElsewhere(c.ctx, ino, f.Mode()) {
		_ = f.Release(c.ctx, 0) // nothing was written
		return etxtbsy
	}
	commits := f.Flags().Write || f.Flags().Truncate
	fs.openOut(c, f, !commits && !f.Locked() && !fs.lockable.has(f.Ino()), out)
	return gofuse.OK
}

// open opens the file in the volume, and applies O_TRUNC.
func (fs *FS) open(c *call, in *gofuse.OpenIn) (f *vfs.File, err error) {
	ino, flags := honeyant.Ino(in.NodeId), openFlags(in.Flags)
	if !flags.Truncate {
		return fs.volume.Open(c.ctx, ino, flags)
	}
	plan, done := fs.cache.BeforeTruncatingOpen(ino)
	fs.cache.carry(plan)
	defer func() {
		if f == nil {
			done(nil)
		} else {
			done(cachedFile{f, fs})
		}
	}()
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
	n := vfs.NewNode{
		Parent: honeyant.Ino(in.NodeId), Name: name,
		Mode:  in.Mode&^honeyant.ModeType | honeyant.ModeFile,
		Umask: in.Umask, UID: in.Uid, GID: in.Gid,
		// The kernel believes that it makes the file. After ESTALE it looks the name up again.
		Unchecked: true,
	}
	exclusive := in.Flags&syscall.O_EXCL != 0
	changed := c.changeName(&in.InHeader, name)
	a, f, err := fs.volume.Create(c.ctx, n, openFlags(in.Flags), exclusive)
	changed(err == nil)
	if err != nil {
		return status(err)
	}
	fs.names.tell(a.Ino, n.Parent, name)
	fs.entry(&a, &out.EntryOut)
	if f.Made() {
		fs.keepEntry(&out.EntryOut, &a, n.Parent, name, c.requester())
	} else {
		out.SetEntryTimeout(fs.keepName(n.Parent, name, a.Ino, c.requester()))
		if f.Flags().Truncate {
			plan, done := fs.cache.BeforeTruncatingOpen(a.Ino)
			fs.cache.carry(plan)
			done(cachedFile{f, fs})
		}
	}
	brief := exclusive && !f.Flags().Read && (fs.small.created(in.Pid, a.Ino) || fs.volume.InBulkWork(c.ctx))
	fs.openOut(c, f, brief && f.WithoutFlush(), &out.OpenOut)
	return gofuse.OK
}

// Tmpfile makes a file without a name, and opens it. Link may give it one.
func (fs *FS) Tmpfile(cancel <-chan struct{}, in *gofuse.CreateIn, out *gofuse.CreateOut) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	if h, ok := fs.openedBefore(c, &out.OpenOut); ok {
		return fs.madeBefore(c, h.Ino(), &out.EntryOut)
	}
	n := vfs.NewNode{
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
	// Only direct reads name an owner.
	t := kernelcache.Transfer{Off: in.Offset, Size: uint64(len(buf)), Thread: in.Pid, Uncached: in.ReadFlags&gofuse.READ_LOCKOWNER != 0}
	fs.cache.BeforeRead(&f.pages, t)
	n, err := fs.failedReads.read(c, f, in, buf)
	if err != nil {
		return nil, status(err)
	}
	if !t.Uncached {
		fs.cache.loaded(f.Ino(), int64(in.Offset), int64(len(buf)), buf[:n])
	}
	fs.cache.carry(fs.cache.AfterRead(&f.pages, t, uint64(n)))
	return gofuse.ReadResultData(buf[:n]), gofuse.OK
}

const (
	mostPushes = 8        // at a time
	pushedRead = 16 << 10 // the largest read that pushes the rest of its frame
)

// read reads from f. After a small read, it may push the rest of the frame into the kernel's pages.
func (fs *FS) read(c *call, f *vfs.File, p []byte, off int64) (n int, err error) {
	if len(p) > pushedRead || f.Flags().Append || f.Flags().Direct {
		return f.ReadAt(c.ctx, p, off)
	}
	since, ino := fs.cache.Generation(), f.Ino()
	var wide []byte
	if fs.cache.MayPush(ino, func() time.Duration { return fs.volume.InodeLease(ino) }) && fs.cache.storesPages() {
		select {
		case wide = <-fs.frames:
			wide = slices.Grow(wide, honeyant.FrameSize-len(wide))[:honeyant.FrameSize]
		default:
		}
	}
	if wide == nil {
		return f.ReadAt(c.ctx, p, off)
	}
	n, at, more, err := f.ReadAround(c.ctx, p, off, wide)
	if err != nil || more == 0 {
		fs.frames <- wide
		return n, err
	}
	// Never push on this thread: the kernel waits for replies that it may have to send.
	go func() {
		fs.cache.carry(fs.cache.Push(ino, since, uint64(at), wide[:more], uint64(off), uint64(off)+uint64(len(p))))
		fs.frames <- wide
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
	t := kernelcache.Transfer{Off: in.Offset, Size: uint64(len(data)), Thread: in.Pid, Uncached: in.Flags&syscall.O_DIRECT != 0, Append: end, Mapped: cached}
	if fs.cache.run(context.Background(), fs.cache.BeforeWrite(&f.pages, t)) == kernelcache.ErrTruncated {
		return uint32(len(data)), gofuse.OK
	}
	defer func() { fs.cache.carry(fs.cache.AfterWrite(&f.pages, t, uint64(done))) }()
	fs.small.wrote(in.Pid, f.Ino(), t.Off+t.Size)
	n, err := f.write(c.ctx, data[done:], int64(in.Offset), vfs.WriteFlags{Append: end, At: !end, KillPriv: kill, Cached: cached, By: fs})
	if done += n; n > 0 || err == nil {
		return uint32(done), gofuse.OK
	}
	if errors.Is(err, fence.ErrStalePages) { // the volume reports the loss; the kernel would repeat it
		return uint32(len(data)), gofuse.OK
	}
	if cached && fs.onlyFencedWriters(f.Ino()) {
		return uint32(len(data)), gofuse.OK
	}
	if Errno(err) == syscall.EINTR { // the bytes may be stored, so the program must not just repeat it
		return 0, gofuse.EIO
	}
	return 0, status(err)
}

// Flush is close(2) of one descriptor.
func (fs *FS) Flush(cancel <-chan struct{}, in *gofuse.FlushIn) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	f, ok := fs.files.get(in.Fh)
	if !ok {
		return fs.noHandle()
	}
	f.closedBy(in.LockOwner)
	fs.small.flushed(in.Pid, f.Ino())
	_ = fs.cache.run(c, fs.cache.Flush(&f.pages)) // the close goes on in any case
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
	defer f.forgetFile()
	if f.FenceState() != fence.Clear { // its mappings may have left bytes that the file lacks
		defer f.unmap()
	}
	if f.Made() {
		fs.unnamed.Delete(f.Ino())
	}
	fs.cache.Close(&f.pages)
	if !fs.cache.IsOpen(f.Ino()) {
		fs.cache.twins.End(f.Ino())
	}
	f.giveBackLocks(c.ctx)
	var owner uint64
	if in.ReleaseFlags&releaseFlock != 0 {
		owner = in.LockOwner
	}
	err := fs.lockCalls.releasing(f, filelock.Flock, owner, func(unlock uint64) error { return f.Release(c.ctx, unlock) })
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
	changed := fs.cache.Change(f.Ino())
	ctx, err := c.beforeRange(f.File, in.Uid)
	if err == nil {
		err = f.Allocate(ctx, in.Mode, int64(in.Offset), int64(in.Length))
	}
	if err == nil {
		f.allocated(in.Mode, int64(in.Offset), int64(in.Length))
	}
	changed(err)
	return status(err)
}

// Lseek is lseek(2) with SEEK_DATA and SEEK_HOLE.
func (fs *FS) Lseek(cancel <-chan struct{}, in *gofuse.LseekIn, out *gofuse.LseekOut) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	f, ok := fs.files.get(in.Fh)
	if !ok {
		return fs.noHandle()
	}
	if in.Whence != unix.SEEK_DATA && in.Whence != unix.SEEK_HOLE {
		return gofuse.EINVAL
	}
	if in.Offset > math.MaxInt64 {
		return gofuse.Status(syscall.ENXIO)
	}
	a, err := fs.volume.GetAttr(c.ctx, f.Ino())
	if err != nil {
		return status(err)
	}
	off, err := posix.SeekSparse(c.ctx, f, int64(a.Size), int64(in.Offset), in.Whence == unix.SEEK_HOLE)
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
	changed := fs.cache.Change(dst.Ino())
	ctx, err := c.beforeRange(dst.File, in.Uid)
	if err != nil {
		return 0, status(err)
	}
	n, err := src.CopyRange(ctx, int64(in.OffIn), dst.File, int64(in.OffOut), int64(length))
	if changed(err); n > 0 {
		return uint32(n), gofuse.OK
	}
	return 0, status(err)
}
