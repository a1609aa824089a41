package forecast

// A program closes megabytes before its first upload has ended, and a close cannot be taken back.
// So a line counts as slow until recent uploads have shown more.

import "time"

// rate is in bytes per second.
type rate float64

func rateOf(bytes int64, took time.Duration) rate {
	return rate(float64(bytes) / max(took, time.Microsecond).Seconds())
}

func (r rate) timeFor(bytes int64) time.Duration {
	return time.Duration(min(float64(bytes)/float64(r), time.Hour.Seconds()) * float64(time.Second))
}

const (
	// firstRate lets 50 KiB into the window.
	firstRate = rate(50<<10) * rate(time.Second) / rate(slack)
	// rateLasts is how long an idle line keeps its rate.
	rateLasts = 10 * time.Second
	// Less than burst may pass before a router slows it. It justifies a window of burstGain times
	// its size.
	burst     = 256 << 10
	burstGain = 4
	// quick is the time of an upload that shows neither a queue nor a distance.
	quick = 20 * time.Millisecond
	// learning is for how long after a rest the rate may just not have shown yet.
	learning = 500 * time.Millisecond
	// LargeUpload is the size from which the limit of a single upload matters.
	LargeUpload = 1 << 20
)

// speed is what the uploads have shown.
type speed struct {
	rate      rate
	largeTook time.Duration // by the last LargeUpload

	woke     time.Time // when the rate was last firstRate
	uploads  int       // in progress
	busy     time.Time // since when there have been any
	progress time.Time // that, or the last success

	trips [32]uploadSample // a ring
	last  int              // index of the newest
}

// uploadSample is a successful upload.
type uploadSample struct {
	bytes int64
	took  time.Duration
	ended time.Time
}

func (s *speed) rateAt(now time.Time) rate {
	if s.uploads == 0 && now.Sub(s.progress) > rateLasts {
		return firstRate
	}
	return s.rate
}

// Learning reports whether closes wait for a rate that is still being learnt.
func (l *Line) Learning() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	return now.Before(l.slowUntil) && now.Sub(l.woke) < learning
}

// Begin notes the start of an upload. Pass the result to End.
func (l *Line) Begin() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if l.uploads == 0 {
		l.rate = l.rateAt(now)
		if l.rate == firstRate {
			l.woke = now
		}
		l.busy = now
		l.progress = now
	}
	l.uploads++
	return now
}

// End learns from an upload.
func (l *Line) End(began time.Time, bytes int64, stored bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.uploads--
	if !stored {
		return
	}
	l.progress = time.Now()
	took := l.progress.Sub(began)
	l.last = (l.last + 1) % len(l.trips)
	l.trips[l.last] = uploadSample{bytes, took, l.progress}
	l.latency = min(l.latency, took)
	if bytes >= LargeUpload {
		l.largeTook = took
	}
	if usual := l.window(quick); took > usual { // a quicker one may just have had few bytes
		l.rate *= rate(usual) / rate(took)
	}
	l.rate = max(l.rate, l.shownSince(began))
}

// shownSince returns the rate of the uploads that have ended since one began. Their time counts
// from the success before them.
func (s *speed) shownSince(began time.Time) (shown rate) {
	back := func(n int) *uploadSample { return &s.trips[(s.last+len(s.trips)-n)%len(s.trips)] }
	count := 1
	for count < len(s.trips)-1 && back(count).ended.After(began) {
		count++
	}
	took := min(s.progress.Sub(s.busy), s.progress.Sub(back(count).ended))
	var bytes int64
	for n := range count {
		bytes += back(n).bytes
		shown += rateOf(back(n).bytes, max(took, back(n).took))
	}
	if bytes < burst {
		return min(shown, rateOf(burstGain*bytes, slack))
	}
	return shown
}
