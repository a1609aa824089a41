package fuse

import (
	"context"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/meta/filelock"
)

// The volume fences the descriptors of programs that lost a lock (package fence). This file tells
// it who opens and locks each descriptor, and drops the kernel's pages of fenced files.

// device returns the mount's st_dev.
func (fs *FS) device() uint64 { return unix.Mkdev(0, fs.minor.Load()) }

// watchFence subjects a new handle to fencing.
func (h *handle) watchFence(c *call) {
	h.users.Opener = c.thread
	h.Guard(h.fs.device(), h.users, func() { h.fenced() })
}

// resumeFence is watchFence for a handle of an earlier daemon.
func (h *handle) resumeFence(n *handover.File) {
	state := fence.Clear
	switch {
	case n.Has(handover.FileLostLock):
		state = fence.LostLock
	case n.Has(handover.FileFenced):
		state = fence.Fenced
	}
	h.users = fence.Users{Opener: n.Opener, Locker: n.Locker}
	h.GuardAgain(h.fs.device(), h.users, state, func() { h.fenced() })
	for _, owner := range h.owners {
		h.Locking(filelock.Lock{Kind: filelock.Posix, Owner: owner})
	}
	if h.flock != 0 {
		h.Locking(filelock.Lock{Kind: filelock.Flock, Owner: h.flock})
	}
}

// fenced records a handle's fence in the ledger, and unmaps its file.
func (h *handle) fenced() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.noteFile()
	h.unmap()
}

// unmap drops the kernel's pages of a file, so that the next access to a mapping needs a request.
// It works in the background, because the kernel first waits for requests on these pages.
func (h *handle) unmap() {
	h.fs.cache.carry(h.fs.cache.Fenced(&h.pages))
}

// unmapFenced is unmap for all fenced handles, once a resumed mount can notify the kernel.
func (fs *FS) unmapFenced() {
	fs.files.mu.RLock()
	defer fs.files.mu.RUnlock()
	for _, h := range fs.files.open {
		if h.FenceState() != fence.Clear {
			h.unmap()
		}
	}
}

// onlyFencedWriters reports whether all programs that can have changed a file's mapped pages are
// fenced. A refused writeback then needs no error, since their own msync fails anyway. The kernel
// would keep that error for the fsync of the next program, on which a database stops.
func (fs *FS) onlyFencedWriters(ino honeyant.Ino) bool {
	fs.files.mu.RLock()
	defer fs.files.mu.RUnlock()
	for _, h := range fs.files.open {
		if h.Ino() == ino && h.Flags().Write && h.FenceState() == fence.Clear {
			return false
		}
	}
	return true
}

// locking records who requests a lock through a handle.
func (h *handle) locking(lock filelock.Lock) {
	users := h.Locking(lock)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.users != users {
		h.users = users
		h.noteFile()
	}
}

// through returns the context for a request that names a handle.
func (fs *FS) through(c *call, fh uint64) context.Context {
	if h, ok := fs.files.get(fh); ok {
		return h.Through(c.ctx)
	}
	return c.ctx
}

// fencedRead returns the error for the GETATTR before a read(2) of a fenced handle. The kernel
// sends no other request if it has the pages.
func (fs *FS) fencedRead(in *gofuse.GetAttrIn) error {
	if in.Flags()&gofuse.FUSE_GETATTR_FH == 0 {
		return nil
	}
	if h, ok := fs.files.get(in.Fh()); ok {
		return h.Fenced()
	}
	return nil
}
