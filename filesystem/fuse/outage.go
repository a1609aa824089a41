package fuse

import (
	"context"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
)

// outage remembers the threads that were just told that the cluster is unreachable. When
// revalidating a cached name fails, the kernel looks it up again. One stat(2) would thus wait for
// the deadline two or three times. So right after such an error, a thread's lookups are answered
// only from memory. It is safe for concurrent use.
type outage struct {
	mu   sync.Mutex // guards told
	told map[uint32]time.Time
}

const (
	// sameWait is how long after such an error a request counts as part of the same system call.
	sameWait = 100 * time.Millisecond
	maxTold  = 1024
)

// tell records that a thread got err, if that is Unavailable. Thread 0 is unknown and ignored.
func (o *outage) tell(thread uint32, err error) {
	if thread == 0 || honeyant.KindOf(err) != honeyant.Unavailable {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if last, ok := o.told[thread]; ok && time.Since(last) < sameWait {
		return // count from the first error, so that a program that keeps retrying waits again
	}
	if o.told == nil || len(o.told) >= maxTold {
		o.told = map[uint32]time.Time{}
	}
	o.told[thread] = time.Now()
}

// waited reports whether the thread has just waited in vain.
func (o *outage) waited(thread uint32) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	last, ok := o.told[thread]
	if ok && time.Since(last) >= sameWait {
		delete(o.told, thread)
		ok = false
	}
	return ok
}

// looks marks the call as a lookup. It then does not wait if its thread has just waited in vain.
func (c *call) looks() {
	if c.fs.outage.waited(c.thread) {
		ctx, end := context.WithDeadline(c.ctx, time.Now())
		former := c.end
		c.ctx, c.end = ctx, func() { end(); former() }
	}
}

// told records that the calling thread gets err, and returns err.
func (c *call) told(err error) error {
	c.fs.outage.tell(c.thread, err)
	return err
}
