// Package forecast tells how soon a lane will have stored its closed files. Every program of the
// machine may have to wait for those, so they must fit into a short window. Yet there must be
// enough of them to keep a far line busy. A wrong forecast costs time, never the order of changes.
package forecast

import (
	"sync"
	"time"
)

const (
	// slack is the window of near stores. A call may wait twice, and has a quarter of a second.
	slack = 100 * time.Millisecond
	// briefSlack is the window of a Close with Brief.
	briefSlack = 10 * time.Millisecond
	// leastWindow is how many bytes always fit. Whoever saves so little is not the slow writer.
	leastWindow = 8 << 10
	// mostCredit is for how many latencies uploads are believed to advance without a sign. After a
	// longer upload, an idle latency costs the line little.
	mostCredit = 8
	// A close that waits asks again after creditPoll while that credit grows, else after restPoll.
	creditPoll = 5 * time.Millisecond
	restPoll   = 50 * time.Millisecond
)

// Load counts unstored bytes.
type Load struct {
	Dirty    int64 // closed, without a writeback
	Closed   int64 // in writebacks with closed bytes
	Packed   int64 // in other small writebacks, which take turns with closed ones
	Streamed int64 // in other large ones, which share the line with them
	Streams  int64 // the number of those
}

// Add adds a load so many times.
func (l *Load) Add(more Load, times int64) {
	l.Dirty += times * more.Dirty
	l.Closed += times * more.Closed
	l.Packed += times * more.Packed
	l.Streamed += times * more.Streamed
	l.Streams += times * more.Streams
}

// Line is the way to the stores of one lane. It is safe for concurrent use.
type Line struct {
	slots int64 // uploads at a time

	mu    sync.Mutex // guards what follows; no other lock is taken under it
	load  Load
	moved chan struct{} // closed when load falls; nil if nobody waits
	speed
	distance
}

// New returns a line of which nothing is known yet.
func New(slots int64) *Line { return &Line{slots: slots} }

// Add counts a load.
func (l *Line) Add(load Load) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.load.Add(load, 1)
}

// Remove undoes Add.
func (l *Line) Remove(load Load) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.load.Add(load, -1)
	if l.moved != nil {
		close(l.moved)
		l.moved = nil
	}
}

// Close describes the bytes of a file that are to count as closed.
type Close struct {
	Dirty   int64
	Started Load      // its writebacks, which the line counts already
	Large   time.Time // when its last writeback of LargeUpload bytes began, if it has one

	Since   time.Time // when it began to wait, if it has
	Brief   bool      // others should not wait for it longer than the line needs
	Guessed bool      // it may belong to another line
}

// Bytes returns the size of the close.
func (c *Close) Bytes() int64 { return c.Dirty + c.Started.Packed + c.Started.Streamed }

// Decision is the answer to a Close.
type Decision struct {
	Fits        bool
	StartClosed bool // the writeback of all closed files is due

	// If it does not fit:
	StartOwn bool            // its writeback no longer delays closed files
	Moved    <-chan struct{} // ask again when this is closed,
	Pause    time.Duration   // or after this time
}

// Judge decides whether a close may return. One that has waited lets the line run low first, so
// that the next files share a chunk.
func (l *Line) Judge(c Close) Decision {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, waited := time.Now(), !c.Since.IsZero()
	r, window := l.rateAt(now), l.window(slack)
	if c.Guessed {
		r = firstRate
	}
	others := l.load
	others.Add(c.Started, -1)
	shared := others.Packed+others.Streamed > 0
	switch {
	case c.Brief:
		window = l.window(briefSlack)
	case shared: // other uploads keep the line busy, and its share is less sure
		window = l.window(slack / 2)
	}
	credit := l.credit(now, r, others)
	closed := others.Dirty + others.Closed

	inTime := r.timeFor(l.ahead(others, c.Bytes()))-credit <= window
	low := r.timeFor(closed)-credit <= max(l.latency, window/2)
	// A store may limit each upload, so that the last ones of a file are no quicker alone.
	lingers := c.Large.Add(l.largeTook).After(now.Add(window))
	little := closed+others.Packed+c.Bytes() <= leastWindow && others.Streams < l.slots
	if little || inTime && !lingers && (low || !waited) {
		batch := closed > 0 && r != firstRate && r.timeFor(others.Dirty+c.Dirty) >= window/2
		return Decision{Fits: true, StartClosed: batch}
	}
	if l.moved == nil {
		l.moved = make(chan struct{})
	}
	v := Decision{StartClosed: others.Dirty > 0, Moved: l.moved, Pause: restPoll}
	gone := others.Dirty == 0 && r.timeFor(closed)-credit <= l.latency
	crowded := closed > 0 && shared && r.timeFor(l.ahead(others, c.Dirty))-credit > 2*l.latency
	v.StartOwn = gone && !crowded || waited && now.Sub(c.Since) >= l.window(slack)
	if now.Sub(l.progress) < mostCredit*l.latency {
		v.Pause = creditPoll
	}
	return v
}

// Crowded reports whether large uploads would make the closed files late, and for how long these
// need the line.
func (l *Line) Crowded() (crowded bool, need time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, closed := time.Now(), l.load.Dirty+l.load.Closed
	r, window := l.rateAt(now), l.window(slack)
	if closed == 0 || r.timeFor(l.ahead(l.load, 0)) <= window {
		return false, 0
	}
	return true, min(window, r.timeFor(closed)-l.credit(now, r, Load{})-l.latency)
}

// window returns the time within which closed files must be stored. It exceeds the latency, or the
// rate could never prove to be higher. l.mu is held.
func (l *Line) window(least time.Duration) time.Duration { return max(least, l.latency*3/2) }

// ahead returns how many bytes the line carries until the closed ones and more have arrived.
func (l *Line) ahead(load Load, more int64) int64 {
	own := load.Dirty + load.Closed + load.Packed + more
	beside := own * min(load.Streams, l.slots)
	if load.Streams >= l.slots { // some must end before a slot is free
		beside += (load.Streams - l.slots + 1) * (load.Streamed / load.Streams)
	}
	return own + min(beside, load.Streamed)
}

// credit returns the time that the uploads in progress have behind them. l.mu is held.
func (l *Line) credit(now time.Time, r rate, others Load) time.Duration {
	if l.uploads == 0 || others.Streams > 0 { // those may have had the line
		return 0
	}
	started := l.load.Closed + l.load.Packed + l.load.Streamed
	return min(now.Sub(l.progress), mostCredit*l.latency, r.timeFor(started))
}
