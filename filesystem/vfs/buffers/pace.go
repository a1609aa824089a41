package buffers

import (
	"time"

	"github.com/honeyant/honeyant/filesystem/handover"
)

const (
	// firstPace is how many bytes a paced pool hands out before it has measured the throughput.
	firstPace = 2 << 22 // two buffers of the largest class
	// leastCarried is the smallest useful sample, in bytes. Less passes before any bottleneck slows
	// it.
	leastCarried = 256 << 10
)

// A paced pool has a reserve for small buffers, up to class maxReserved. It comes on top of the
// limit, and is a sixteenth of the limit or mostReserve bytes, whichever is less.
const (
	maxReserved = 2 // 64 KiB
	mostReserve = handover.Reserve
)

// pace is a pool's measurement of the upload throughput.
type pace struct {
	target time.Duration    // see Pace; 0 if the pool is not paced
	trips  [16]uploadSample // a ring of the latest uploads
	trip   int              // index of the oldest
}

// uploadSample is a completed upload.
type uploadSample struct {
	since, until time.Time
	bytes        int64
}

// after returns how many of the bytes were sent after the time at, assuming a steady rate.
func (t *uploadSample) after(at time.Time) int64 {
	if !t.until.After(at) {
		return 0
	}
	return int64(float64(t.bytes) * min(1, float64(t.until.Sub(at))/float64(t.until.Sub(t.since))))
}

// Pace limits the pool to the bytes that can be uploaded within about target, as measured by
// Carried. Otherwise a fast writer on a slow link would fill the pool at once, and its last bytes
// would miss their deadline. A small reserve keeps small writers from waiting behind it.
func (p *Pool) Pace(target time.Duration) {
	p.target, p.reserve = target, min(p.limit/16, mostReserve)
	p.allowed.Store(min(p.limit, firstPace))
}

// Carried reports a completed upload of bytes that began at since. Together with the uploads that
// overlapped it, this gives a lower bound for the throughput, which may raise the allowance.
func (p *Pool) Carried(bytes int, since time.Time) {
	if p.target == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	now := uploadSample{since, time.Now(), int64(bytes)}
	carried := now.bytes
	for i := range p.trips {
		carried += p.trips[i].after(since)
	}
	p.trips[p.trip] = now
	p.trip = (p.trip + 1) % len(p.trips)
	if carried >= leastCarried {
		p.allow(max(p.allowed.Load(), p.within(carried, now.until.Sub(since))))
	}
}

// Returned reports that a writeback lasted took, including its wait for others, with out bytes in
// use at its start. If that exceeds the target, the pool lowers its allowance.
func (p *Pool) Returned(out int64, took time.Duration) {
	if p.target == 0 || took <= p.target {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.allow(min(p.allowed.Load(), p.within(out, took)))
}

// within returns how many bytes can be uploaded within the target, at the rate of bytes per took.
func (p *Pool) within(bytes int64, took time.Duration) int64 {
	return int64(float64(bytes) * float64(p.target) / float64(max(took, time.Microsecond)))
}

// allow sets the allowance. p.mu is held.
func (p *Pool) allow(bytes int64) {
	if bytes = min(p.limit, max(bytes, ClassSize(p.top))); bytes != p.allowed.Load() {
		p.allowed.Store(bytes)
		p.serve()
	}
}
