package fuse

import (
	"sync"
	"sync/atomic"
	"syscall"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/fuse/holder"
	"github.com/honeyant/honeyant/filesystem/fuse/kernelcache"
	"github.com/honeyant/honeyant/filesystem/fuse/nudge"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

// handle is a file that the kernel has open.
type handle struct {
	*vfs.File
	number  uint64 // the kernel's file handle, Fh
	fs      *FS
	pages   kernelcache.Handle
	noFlush bool // the kernel sends no FLUSH

	request   uint64 // the request that opened it
	inherited bool   // an earlier daemon opened it

	joinsWAL  atomic.Bool // its last F_GETLK found that SQLite's connections use this index
	joinsLMDB atomic.Bool // it was just refused the lock that LMDB's first user takes

	mu       sync.Mutex // guards what follows
	owners   []uint64   // owners of requested POSIX locks, which Release frees (lock.go)
	flock    uint64     // the owner in its flock calls; 0 if there were none
	users    fence.Users
	released bool // its ledger note is deleted and must not be rewritten
}

func (fs *FS) newHandle(f *vfs.File) *handle {
	o := f.Flags()
	return &handle{File: f, fs: fs, pages: kernelcache.Handle{
		File: cachedFile{f, fs}, Ino: f.Ino(), Read: o.Read, Write: o.Write, Append: o.Append, Truncate: o.Truncate, Made: f.Made(),
	}}
}

// offered records the kernel's capabilities, before the first request.
func (fs *FS) offered(capabilities uint64) {
	fs.cache.DropsPages = capabilities&gofuse.CAP_DIRECT_IO_ALLOW_MMAP != 0
	fs.asksKillPriv = capabilities&gofuse.CAP_HANDLE_KILLPRIV_V2 != 0
}

// pageNotices sends notifications for an FS that its caller serves with go-fuse's loop (Connect).
type pageNotices struct {
	kernel // nil: the other methods are needed only when the kernel caches metadata
	server *gofuse.Server
}

func (n pageNotices) expireName(dir uint64, name string) (known bool, err error) {
	return knownBy(n.server.EntryNotify(dir, name))
}

func (n pageNotices) expireAttrs(ino uint64) (known bool, err error) {
	return knownBy(n.server.InodeNotify(ino, -1, 0))
}

// knownBy returns what the result of a notification tells.
func knownBy(s gofuse.Status) (known bool, err error) {
	switch s {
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

func (pageNotices) runNudge(p nudge.Call) error { return p.Run("") }

func (pageNotices) nudges(thread uint32) bool { return ownThread(thread) }
