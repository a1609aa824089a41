package diskcache

import (
	"time"

	"github.com/honeyant/honeyant/internal/syncx"
)

const (
	// diskDeadline is how long a reader waits for the disk to read or write one frame.
	diskDeadline = time.Second
	// diskThreads bounds the threads that wait for the disk.
	diskThreads = 32
)

// try runs work, but does not wait for a disk that hangs. Until that answers again, the cache has
// nothing and takes nothing.
func (c *Cache) try(work func(*syncx.StallCaller)) {
	if c.disk.Hangs() {
		return
	}
	_ = c.disk.Do(diskDeadline, func(caller *syncx.StallCaller) error { // a miss is no error
		work(caller)
		return nil
	})
}

// get reads whole frames from first on into p, up to the first that is missing, damaged or late,
// and returns the number of bytes.
func (c *Cache) get(name Name, first int, p []byte) (done int) {
	if !c.touch(name) {
		return 0
	}
	c.try(func(caller *syncx.StallCaller) {
		c.read(name, first, len(p), func(frame []byte) error {
			return caller.With(func() { done += copy(p[done:], frame) })
		})
	})
	return done
}

// put stores those of the whole frames in p that are missing, as far as there is room and time.
func (c *Cache) put(name Name, first int, p []byte) {
	c.try(func(caller *syncx.StallCaller) { c.store(caller, name, first, p) })
}
