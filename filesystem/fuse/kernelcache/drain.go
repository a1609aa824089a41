package kernelcache

// Before Linux 6.16 the kernel writes a copy of a page back, and calls the page clean at once. So a
// drop does not wait for the WRITEs that the kernel began by itself, and many may have queued while
// no daemon answered. A close does wait for them, unless it needs no FLUSH (fuse_flush). So once a
// handle is released, all WRITEs from before its open have been answered.

import (
	"sync"

	"github.com/honeyant/honeyant"
)

// pastAnyEnd is an offset at which a nudge reads nothing.
const pastAnyEnd = 1 << 62

// Drain is c.WriteBack, and also waits for the WRITEs that were on their way. Its nudge opens the
// file, so the caller must hold nothing that an open or a close waits for.
func Drain(c *Cache, ino honeyant.Ino) Plan {
	drop := c.WriteBack(ino)
	if drop == nil {
		return nil
	}
	return drop.then(func(do Do) error {
		done := make(chan struct{})
		end := sync.OnceFunc(func() { close(done) })
		nudge, open := Action{Op: NudgeSize, Ino: ino, Size: pastAnyEnd}, false
		c.with(ino, func(f *openFile) {
			open = true
			nudge.Threads[0] = f.opener
			if f.drains == nil {
				f.drains = map[chan struct{}]func(){}
			}
			f.drains[done] = end
		})
		defer c.with(ino, func(f *openFile) { delete(f.drains, done) })
		if !open { // its last close has waited
			return nil
		}
		do.start(func(do Do) {
			if do(nudge) != nil { // nothing else can wait for them
				end()
			}
		})
		return do.wait(done, 0)
	})
}

// Drains reports whether a Drain waits for the handle's release. It must then close with a FLUSH.
func (h *Handle) Drains() bool { return len(h.drains) > 0 }
