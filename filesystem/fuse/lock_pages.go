package fuse

import (
	"context"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/kernelcache"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

// A lock must carry what programs have written through mappings, and its next holder must not find
// old pages. Package kernelcache and buffers.Twins decide what that takes. This file connects them
// to the requests.

// writeBack is the mount's vfs.PagesFunc.
func (k *cache) writeBack(ctx context.Context, ino honeyant.Ino, compare bool) error {
	if compare && k.IsOpen(ino) {
		k.twins.Begin(ino)
	}
	err := k.run(ctx, k.WriteBack(ino))
	if err == nil && !compare {
		k.twins.End(ino)
	}
	return err
}

// drain is the mount's vfs.DrainFunc.
func (k *cache) drain(ctx context.Context, ino honeyant.Ino) error {
	return k.run(ctx, kernelcache.Drain(k.Cache, ino))
}

// loaded notes the bytes that a READ of size has brought into the kernel's pages.
func (k *cache) loaded(ino honeyant.Ino, off, size int64, data []byte) {
	k.twins.AwaitRoom(ino, off)
	complete, dropped := k.twins.Load(ino, off, size, data)
	if !complete && !k.untwinned.Swap(true) {
		k.Log.Warn("fuse: programs read too much of mapped files under record locks; other machines must not write the same pages meanwhile", "inode", uint64(ino))
	}
	if dropped != nil {
		go func() { // the drop waits for this READ
			k.carry(kernelcache.WriteBackFirst(k.Cache, ino, uint64(k.twins.Retired(ino))))
			dropped()
		}()
	}
}

// afterGrant ends the stale pages of open files, if a lock has arrived from the leader since it
// last did.
func (k *cache) afterGrant(ctx context.Context) {
	arrivals := k.volume.LockArrivals()
	if k.arrivals.Load() != arrivals {
		_ = k.run(ctx, k.LockArrived()) // it does not fail
		k.arrivals.Store(arrivals)
	}
}

// write is File.WriteAt. Of mapped pages with twins, it stores only the changed bytes.
func (h *handle) write(ctx context.Context, p []byte, off int64, w vfs.WriteFlags) (int, error) {
	twins := &h.fs.cache.twins
	if !w.Cached {
		n, err := h.WriteAt(ctx, p, off, w)
		if !h.pages.Direct {
			twins.Store(h.Ino(), off, p[:n])
		}
		return n, err
	}
	owned := func(first, last int64) bool { return h.fs.volume.WriteLocked(h.Ino(), uint64(first), uint64(last)) }
	for _, r := range twins.Changed(h.Ino(), off, p, owned) {
		for r.From < r.To {
			n, err := h.WriteAt(ctx, p[r.From:r.To], off+int64(r.From), w)
			if err != nil {
				return 0, err
			}
			r.From += n
		}
	}
	twins.Store(h.Ino(), off, p)
	return len(p), nil
}

// allocated notes a fallocate that has succeeded.
func (h *handle) allocated(mode uint32, off, length int64) {
	if mode&(unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_ZERO_RANGE) != 0 {
		h.fs.cache.twins.Zero(h.Ino(), off, off+length)
	}
}
