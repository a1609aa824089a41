package vfs

import (
	"cmp"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
)

// Mappings lists the files whose mapped pages this machine has lately written without a lock.
func (v *Volume) Mappings() []Mapping { return v.inodes.mappings.recent() }

// noteMapped is called for n bytes at off that the kernel writes back from a mapping.
func (f *File) noteMapped(off, n int64) {
	in, v := f.in, f.v
	if in.guarded.Load() || v.locks.Covers(in.ino, uint64(off), uint64(off+n-1)) {
		return
	}
	m := Mapping{Ino: in.ino, Wrote: time.Now()}
	m.Dir, m.Name = v.client.names.of(in.ino)
	v.inodes.mu.Lock()
	m.Opened = cmp.Or(in.firstOpen, m.Wrote)
	v.inodes.mu.Unlock()
	in.mapped.Store(true)
	v.inodes.mappings.note(m)
	if _, fenced := v.fences.OnFile(in.ino); fenced { // since the write was checked
		v.inodes.mappings.noteFenced(in)
	}
}

// checkPages refuses a front end's writeback of stale pages.
func (f *File) checkPages(w WriteFlags) error {
	if !w.Cached || w.By == nil || f.v.lockedPages.dropped(f.in.ino) == nil {
		return nil
	}
	return honeyant.E("volume.Write", honeyant.Unavailable, f.object(), fence.ErrStalePages)
}

// noteRefused records a loss of n bytes if checkPages has refused them.
func (f *File) noteRefused(err error, n int) {
	if !errors.Is(err, fence.ErrStalePages) {
		return
	}
	f.in.mu.Lock()
	defer f.in.mu.Unlock()
	f.in.recordLoss(session.Loss{Bytes: int64(n), Err: err})
}
