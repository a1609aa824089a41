package buffers

import "time"

const (
	// firstPace is what a paced pool hands out before anything is known of the way that its bytes
	// go.
	firstPace = 2 << 22 // two of the largest class
	// leastCarried is how many bytes show how fast the way is: fewer are through before anything
	// holds them up.
	leastCarried = 256 << 10
)

// A paced pool has a reserve for buffers of up to this class, a sixteenth of its limit at most and
// beyond it.
const (
	maxReserved = 2 // 64 KiB
	mostReserve = 512 << 10
)

// pace is what a pool knows of the way that its bytes go.
type pace struct {
	target time.Duration // see Pace; 0: none
	trips  [16]trip      // the last ones
	trip   int           // the next to be forgotten
}

// trip is bytes that are there, and when they were in progress.
type trip struct {
	since, until time.Time
	bytes        int64
}

// after returns how many of the bytes went after a moment, if they went steadily.
func (t *trip) after(at time.Time) int64 {
	if !t.until.After(at) {
		return 0
	}
	return int64(float64(t.bytes) * min(1, float64(t.until.Sub(at))/float64(t.until.Sub(t.since))))
}

// Pace makes a pool hand out no more than what comes back within about target, once that is known
// by Carried. Else a fast writer fills much memory at once, and the last bytes of it are too late
// on a slow way. Whoever writes little does not wait behind him: a few small buffers are there for
// that.
func (p *Pool) Pace(target time.Duration) {
	p.target, p.reserve = target, min(p.limit/16, mostReserve)
	p.allowed.Store(min(p.limit, firstPace))
}

// Carried tells a paced pool that bytes which set out then are there. Together with others that
// were there earlier they show what the way carries at least: so much may be handed out.
func (p *Pool) Carried(bytes int, since time.Time) {
	if p.target == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	now := trip{since, time.Now(), int64(bytes)}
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

// Returned tells a paced pool that bytes took so long, from when they set out, waiting for others
// included, when so much was handed out. If that was too long less is handed out from now on.
func (p *Pool) Returned(out int64, took time.Duration) {
	if p.target == 0 || took <= p.target {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.allow(min(p.allowed.Load(), p.within(out, took)))
}

// within returns how many bytes come back in time if so many do in so long.
func (p *Pool) within(bytes int64, took time.Duration) int64 {
	return int64(float64(bytes) * float64(p.target) / float64(max(took, time.Microsecond)))
}

// allow changes how much may be handed out. p.mu is held.
func (p *Pool) allow(bytes int64) {
	if bytes = min(p.limit, max(bytes, ClassSize(p.top))); bytes != p.allowed.Load() {
		p.allowed.Store(bytes)
		p.serve()
	}
}
