package fuse

import (
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant/internal/syncx"
)

// readerRole is the right to read /dev/fuse. One goroutine has it, and keeps it while it answers
// from memory: waking a second thread would only make that wait for the same locks. The role passes
// to another goroutine when a request blocks.
type readerRole struct {
	replace func() // starts the next reader

	serving  atomic.Uint64 // the request that the reader is answering, or 0
	watching atomic.Bool   // the watchdog is set
	watchdog *time.Timer
	began    atomic.Int64  // the instant when the reader got its request
	quick    atomic.Uint64 // requests since the last stall
}

// stallTime is how long a request may block unannounced, on a mutex or in a system call, before the
// role passes on. Other requests wait at most twice that.
const stallTime = 2 * time.Millisecond

// Each check wakes two threads. So after calmAfter requests without a stall, the next stall may
// take calmStallTime to notice.
const (
	calmAfter     = 256
	calmStallTime = 10 * time.Millisecond
)

func newReaderRole(replace func()) *readerRole {
	r := &readerRole{replace: replace}
	r.watchdog = time.AfterFunc(time.Hour, r.check)
	r.watchdog.Stop()
	return r
}

// begin is called by the reader before it answers a request.
func (r *readerRole) begin(request uint64) {
	r.began.Store(int64(syncx.NowInstant()))
	r.serving.Store(request)
	r.watch()
}

// end reports whether the goroutine that has answered a request still has the role.
func (r *readerRole) end(request uint64) bool {
	if !r.serving.CompareAndSwap(request, 0) {
		return false
	}
	if r.quick.Add(1); r.stalled() {
		r.quick.Store(0)
	}
	return true
}

func (r *readerRole) stalled() bool { return syncx.Instant(r.began.Load()).Age() >= stallTime }

// pass hands the role on, if the reader is answering this request.
func (r *readerRole) pass(request uint64) {
	if request != 0 && r.end(request) {
		r.replace()
	}
}

func (r *readerRole) watch() {
	switch {
	case r.serving.Load() == 0 || !r.watching.CompareAndSwap(false, true):
	case r.quick.Load() >= calmAfter:
		r.watchdog.Reset(calmStallTime)
	default:
		r.watchdog.Reset(stallTime)
	}
}

func (r *readerRole) check() {
	if request := r.serving.Load(); r.stalled() {
		r.pass(request)
	}
	r.watching.Store(false)
	r.watch()
}
