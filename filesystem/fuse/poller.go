package fuse

import (
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/syncx"
)

// poller keeps the reader of /dev/fuse awake between the requests of a database's commit, and those
// of a path whose names the kernel does not cache. They follow each other within microseconds, and
// waking the reader costs as much as answering one. Copying files gains nothing from it.
type poller struct {
	on     bool         // there is a second processor, for the program
	synced atomic.Int64 // the instant of the last reply to an fsync

	// Only the reader uses these.
	misses int // polls in vain, less the later hits
	skip   int // replies until the next poll
}

const (
	pollTime      = 30 * time.Microsecond
	pollAfterSync = 5 * time.Millisecond
	mostMisses    = 8
)

// await returns when fd has a request, or when it is better to sleep. walking means that the last
// reply was to a LOOKUP, and that the kernel caches no names.
func (p *poller) await(fd int, walking bool) {
	if p.on && p.due(syncx.NowInstant(), walking) {
		p.note(pollFor(fd, pollTime))
	}
}

// due counts a reply, and reports whether to poll after it.
func (p *poller) due(now syncx.Instant, walking bool) bool {
	if !walking && now > syncx.Instant(p.synced.Load()).Add(pollAfterSync) {
		return false
	}
	if p.skip > 0 {
		p.skip--
		return false
	}
	return true
}

// note backs off after a poll in vain. The program is slow, or needs this processor.
func (p *poller) note(ready bool) {
	if ready {
		p.misses = max(p.misses-1, 0)
	} else {
		p.skip, p.misses = 1<<p.misses-1, min(p.misses+1, mostMisses)
	}
}

// pollFor reports whether fd becomes ready within limit. It does not sleep.
func pollFor(fd int, limit time.Duration) bool {
	fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	for began := syncx.NowInstant(); ; {
		n, _ := unix.Poll(fds, 0) // the read reports errors
		if n > 0 || began.Age() >= limit {
			return n > 0
		}
	}
}
