package fuse

import (
	"context"
	"syscall"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

// Besides inode numbers, the kernel knows a mount's open files and directories by their handle
// numbers. The ledger records these, so that the next daemon can reopen them
// (doc/format/ledger.md).

// notes are the ledger entries of one mount. They are nil if the mount ends with this daemon.
type notes struct {
	handover.MountWriter
	of        uint32 // the connection's number
	salt      uint64
	inherited map[uint64]bool // requests that an earlier daemon read and did not answer
}

// noteFile writes an open file's current state to the ledger. h.mu is held, or h is not shared yet.
func (h *handle) noteFile() {
	if h.fs.notes == nil || h.released {
		return
	}
	f := h.Flags()
	n := handover.File{Ino: h.Ino(), Owners: h.owners, Request: h.request, Flock: h.flock, Opener: h.users.Opener, Locker: h.users.Locker}
	_, unnamed := h.fs.unnamed.Load(h.Ino())
	for _, b := range []struct {
		set bool
		bit uint32
	}{
		{f.Read, handover.FileRead}, {f.Write, handover.FileWrite}, {f.Append, handover.FileAppend},
		{f.Sync, handover.FileSync}, {f.Direct, handover.FileDirect},
		{h.pages.Direct, handover.FilePastCache}, {h.noFlush, handover.FileNoFlush}, {unnamed, handover.FileUnnamed},
		{h.flock != 0, handover.FileFlocked}, {true, handover.FileUsers},
		{h.FenceState() == fence.Fenced, handover.FileFenced}, {h.FenceState() == fence.LostLock, handover.FileLostLock},
	} {
		if b.set {
			n.Flags |= b.bit
		}
	}
	h.fs.notes.File(h.number, &n)
}

// forgetFile deletes the note of a released file.
func (h *handle) forgetFile() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.released = true
	if h.fs.notes != nil {
		h.fs.notes.DropFile(h.number)
	}
}

func (fs *FS) noteDir(number uint64, ino honeyant.Ino) {
	if fs.notes != nil {
		fs.notes.Dir(number, ino)
	}
}

func (fs *FS) forgetDir(number uint64) {
	if fs.notes != nil {
		fs.notes.DropDir(number)
	}
}

// takeOver reopens the files and directories that the kernel has open. It asks the leader nothing
// about a file: its first use does (see loaded), and returns ESTALE if it no longer exists.
func (fs *FS) takeOver(ctx context.Context, l *handover.Ledger, connection uint32, left *handover.MountState) error {
	if left.Err != nil {
		return left.Err
	}
	fs.options.Incarnation, fs.resumed = left.Mount.Generation, true
	fs.notes = &notes{MountWriter: handover.ToMount(l, connection), of: connection, salt: left.Mount.Salt, inherited: map[uint64]bool{}}
	fs.minor.Store(connection)
	// The kernel may still name handles that the ledger has forgotten, as in an inherited RELEASE.
	// New numbers start above all of them: no daemon opens more than one file a microsecond.
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &now); err != nil {
		return err
	}
	fs.files.skip(uint64(now.Nano() / 1000))
	fs.dirs.skip(uint64(now.Nano() / 1000))
	numbers, list := make([]uint64, 0, len(left.Files)), make([]vfs.Reopening, 0, len(left.Files))
	for number, n := range left.Files {
		numbers, list = append(numbers, number), append(list, vfs.Reopening{Ino: n.Ino, Flags: vfs.OpenFlags{
			Read: n.Has(handover.FileRead), Write: n.Has(handover.FileWrite), Append: n.Has(handover.FileAppend),
			Sync: n.Has(handover.FileSync), Direct: n.Has(handover.FileDirect),
		}})
	}
	files, err := vfs.HandoverOf(fs.volume).Reopen(ctx, list)
	if err != nil {
		return err
	}
	for i, number := range numbers {
		fs.inherit(number, left.Files[number], files[i])
	}
	for _, ino := range left.Bound {
		fs.bound.pin(ino)
	}
	for number, ino := range left.Dirs {
		d, err := fs.volume.OpenDir(ctx, ino)
		if err != nil {
			return err
		}
		fs.dirs.put(number, &dir{open: d})
	}
	if err := vfs.HandoverOf(fs.volume).FenceForeign(ctx); err != nil {
		return err
	}
	fs.volume.FenceResumed(fs.device())
	return nil
}

// inherit gives a reopened file the handle that it had.
func (fs *FS) inherit(number uint64, n *handover.File, f *vfs.File) {
	f.Resumed(n.Has(handover.FileNoFlush))
	if n.Has(handover.FileUnnamed) {
		fs.unnamed.Store(n.Ino, nil)
	}
	h := fs.newHandle(f)
	h.pages.Direct, h.noFlush = n.Has(handover.FilePastCache), n.Has(handover.FileNoFlush)
	h.owners, h.request, h.flock, h.inherited = n.Owners, n.Request, n.Flock, true
	fs.cache.Inherit(&h.pages)
	h.number = number
	h.mu.Lock()
	if h.resumeFence(n); h.FenceState() != fence.Clear { // its tree may have been taken meanwhile
		h.noteFile()
	}
	h.mu.Unlock()
	fs.files.put(number, h)
	fs.openedBy.Store(n.Request, number)
}

// loaded returns the handle for a request that needs the file's contents or attributes.
func (fs *FS) loaded(c *call, fh uint64) (*handle, gofuse.Status) {
	h, ok := fs.files.get(fh)
	switch {
	case !ok:
		return nil, fs.noHandle()
	case !h.inherited:
		return h, gofuse.OK
	}
	return h, status(h.Load(c.ctx))
}

// noHandle returns the status for an unknown handle. On a resumed mount that is ESTALE, since the
// file may have been deleted between the daemons.
func (fs *FS) noHandle() gofuse.Status {
	if fs.resumed {
		return gofuse.Status(syscall.ESTALE)
	}
	return gofuse.EBADF
}
