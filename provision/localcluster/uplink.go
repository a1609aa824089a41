package localcluster

import (
	"sync"
	"time"
)

// uplink is a router's way out, with a queue that drops its tail. A queue of tc would not do: the
// sender's TCP sees it, and keeps it short.
type uplink struct {
	mu      sync.Mutex
	mbit    int // 0: no limit
	queue   time.Duration
	free    time.Time // when the last frame will have left
	longest time.Duration
}

// Congest sends the machine's frames through a slow router that queues them for up to so long.
// It needs Colony.Delay. end returns the longest wait of a frame.
func (m *Machine) Congest(mbit int, queue time.Duration) (end func() time.Duration) {
	if m.Colony.line == nil {
		m.Colony.T.Fatalf("a router's queue needs Colony.Delay")
	}
	u := &m.uplink
	u.mu.Lock()
	defer u.mu.Unlock()
	u.mbit, u.queue, u.longest = mbit, queue, 0
	return func() time.Duration {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.mbit = 0
		return u.longest
	}
}

// admit says when a frame leaves the router, unless the queue is full.
func (u *uplink) admit(now time.Time, size int) (leaves time.Time, fits bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.mbit == 0 {
		return now, true
	}
	wait := max(0, u.free.Sub(now))
	if wait > u.queue {
		return time.Time{}, false
	}
	sending := time.Duration(8*size) * time.Microsecond / time.Duration(u.mbit)
	u.free = now.Add(wait + sending)
	u.longest = max(u.longest, wait)
	return u.free, true
}
