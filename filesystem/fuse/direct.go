package fuse

import (
	"sync"
	"sync/atomic"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/fuse/kernelcache"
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
