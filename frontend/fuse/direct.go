package fuse

import (
	"sync"
	"syscall"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant/frontend/fuse/holder"
	"github.com/honeyant/honeyant/internal/host/fileprobe"
	"github.com/honeyant/honeyant/internal/mount/fence"
	"github.com/honeyant/honeyant/volume"
)

// Write-only and append descriptors bypass the page cache (FOPEN_DIRECT_IO). The cache would cost
// another copy, into pages that the next open drops anyway, and a request for security.capability
// before the first write. Before such a write, the kernel writes back and drops the affected pages.
// A concurrent reader may bring the old pages back, so the daemon drops them again before it
// replies (F11).
//
// Only kernels that offer FUSE_DIRECT_IO_ALLOW_MMAP (Linux 6.6) drop the pages themselves. An older
// one keeps a page that was changed through a mapping, and later writes all of it back over the
// direct write. On those kernels only appends are direct, because their offsets must come from the
// leader (F4). The daemon then also has the pages written back and dropped before the write.

// handle is a file that the kernel has open.
type handle struct {
	*volume.File
	number  uint64 // the kernel's file handle, Fh
	direct  bool   // it bypasses the page cache
	noFlush bool   // the kernel sends no FLUSH

	request   uint64 // the request that opened it
	inherited bool   // an earlier daemon opened it

	mu       sync.Mutex // guards what follows
	owners   []uint64   // owners of requested POSIX locks, which Release frees (lock.go)
	flock    uint64     // the owner in its flock calls; 0 if there were none
	users    fence.Users
	released bool // its ledger note is deleted and must not be rewritten
}

// offered records the kernel's capabilities, before the first request.
func (fs *FS) offered(capabilities uint64) {
	fs.dropsPages = capabilities&gofuse.CAP_DIRECT_IO_ALLOW_MMAP != 0
	fs.asksKillPriv = capabilities&gofuse.CAP_HANDLE_KILLPRIV_V2 != 0
}

// pageNotices sends notifications through go-fuse, which owns the device of a mount without root.
type pageNotices struct {
	kernel // nil: the other methods are needed only when the kernel caches metadata
	server *gofuse.Server
}

func (n pageNotices) expireAttrs(ino uint64) (known bool, err error) {
	switch s := n.server.InodeNotify(ino, -1, 0); s {
	case gofuse.OK:
		return true, nil
	case gofuse.ENOENT:
		return false, nil
	default:
		return true, syscall.Errno(s)
	}
}

func (n pageNotices) expirePages(ino uint64, off, length int64) error {
	if s := n.server.InodeNotify(ino, off, length); s != gofuse.OK && s != gofuse.ENOENT {
		return syscall.Errno(s)
	}
	return nil
}

func (n pageNotices) raiseSize(ino, size uint64, _ bool) error {
	unreadable, err := holder.Unreadable()
	if err != nil || size == 0 {
		return err
	}
	if s := n.server.InodeNotifyStoreCache(ino, int64(size-1), unreadable[:1]); s != gofuse.OK {
		return raised(syscall.Errno(s))
	}
	return nil
}

func (pageNotices) runProbe(p fileprobe.Probe) error { return p.Run("") }

func (pageNotices) probes(thread uint32) bool { return ownThread(thread) }

// direct reports whether a file with these flags should bypass the page cache.
func (fs *FS) direct(f volume.OpenFlags) bool {
	// Without attrsOn, pages cannot be invalidated.
	return f.Append || f.Write && !f.Read && fs.dropsPages && fs.cache.attrsOn.Load()
}

// beforeDirectWrite makes the kernel write back and drop the pages in the range of a direct write,
// if it does not do so itself.
func (fs *FS) beforeDirectWrite(h *handle, in *gofuse.WriteIn, end bool) {
	if !fs.dropsPages {
		fs.dropPages(h, in, end, false)
	}
}

// afterDirectWrite drops the kernel's pages in the range of a direct write.
func (fs *FS) afterDirectWrite(h *handle, in *gofuse.WriteIn, n int, end bool) {
	size, rise := in.Offset+uint64(n), false
	fs.inodes.with(h.Ino(), func(in *openInode) { rise = size > in.cached.Size })
	fs.dropPages(h, in, end, rise)
	fs.inodes.grown(h.Ino(), size)
}

func (fs *FS) dropPages(h *handle, in *gofuse.WriteIn, end, rise bool) {
	if !fs.cache.canNotify.Load() || !fs.inodes.paged(h.Ino()) {
		return
	}
	off, length, caller := int64(in.Offset), int64(in.Size), in.Pid
	if end {
		length = 0 // everything from the kernel's end of the file, which may be out of date
	}
	done := make(chan struct{})
	go func() { // never on the request's thread; see FS.read
		_ = fs.dropBefore(rise, h.Ino(), off, length, caller)
		close(done)
	}()
	late := time.NewTimer(notifyDeadline)
	defer late.Stop()
	select {
	case <-done:
	case <-late.C: // a read of such a page hangs; the pages are dropped when it ends
	}
}
