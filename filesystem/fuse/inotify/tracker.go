package inotify

import (
	"context"
	"hash/maphash"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// cacheLife exceeds the kernel's longest timeout. inotify_add_watch checks permissions, so a
	// new watch follows a request by less than this.
	cacheLife = 2500 * time.Millisecond
	// findEvery is the pause between two searches for watches. Over findSpan, they take at most one
	// part in findShare of a processor.
	findEvery = 200 * time.Millisecond
	findSpan  = 2 * time.Second
	findShare = 50
	// findMost is the most that one search counts. A paused VM would stop the searches for long.
	findMost = 200 * time.Millisecond
	// gather is the wait after a recall, in which the other machine makes its change, and after a
	// request, in which a program adds its watch.
	gather = 20 * time.Millisecond
	// A round reads inodes for at most longestPhase, first directories and then files. The rest
	// after it lasts as long as it did, within leastRest and mostRest.
	longestPhase = 250 * time.Millisecond
	leastRest    = 200 * time.Millisecond
	mostRest     = time.Second
	// roundEvents bounds the events of a phase, and dirEvents those of one directory in it.
	roundEvents = 512
	dirEvents   = 256
	// mostTries is the number of rounds in which an event is attempted.
	mostTries = 5
)

// Options configure a Tracker.
type Options struct {
	Source Source
	Raiser Raiser
	Find   func() (Watches, time.Duration) // see Finder.Find
	Limit  int                             // on watched inodes and the names in them
	// Since is set if the mount may have watches already. It is when their events stopped.
	Since time.Time
	Log   *slog.Logger
}

// Tracker follows the watched inodes of a mount. It is safe for concurrent use.
type Tracker struct {
	o     Options
	began time.Time
	wake  chan struct{}

	used     atomic.Int64 // the first request since the last search, counted from began; or 0
	watching atomic.Bool
	searches atomic.Int64 // that have ended
	crowded  atomic.Bool  // something did not fit, and the log has yet to say so
	own      ownChanges

	// mu guards what follows and all nodes. It is never held during a request or a system call,
	// because recalls take it.
	mu      sync.Mutex
	nodes   map[honeyant.Ino]*node
	homes   map[honeyant.Ino]watchedName // a name of each inode in the watched directories
	watches Watches
	shares  map[Watcher]int
	dirty   map[*node]struct{}  // to be read in the next round
	later   map[*node]time.Time // to be read then
	first   time.Time           // when dirty got its first node
	size    int                 // watched inodes and names

	// Only Run uses the rest.
	queue      []Event // about names; raised in order
	tries      int     // of its first event
	raised     int     // in this phase
	rounds     int
	arrivals   arrivals
	found      time.Time // the start of the last search
	alertUntil time.Time // a watch may appear until then without a request
	unfollow   func()
	warned     time.Time
}

// NewTracker returns a Tracker that follows nothing until Run finds a watch.
func NewTracker(o Options) *Tracker {
	t := &Tracker{
		o: o, began: time.Now(), wake: make(chan struct{}, 1), found: o.Since,
		nodes: map[honeyant.Ino]*node{}, dirty: map[*node]struct{}{}, later: map[*node]time.Time{},
		homes: map[honeyant.Ino]watchedName{}, arrivals: arrivals{},
	}
	if t.own.seed = maphash.MakeSeed(); !o.Since.IsZero() {
		t.alertUntil = time.Now().Add(cacheLife)
	}
	return t
}

// Used is called for each request whose reply lets the kernel check permissions.
func (t *Tracker) Used() {
	if t.used.Load() == 0 && t.used.CompareAndSwap(0, int64(time.Since(t.began))|1) {
		t.rouse()
	}
}

func (t *Tracker) rouse() { wait.Wake(t.wake) }

// stale is called in recalls, so it only takes a note.
func (t *Tracker) stale(inos []honeyant.Ino) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if inos == nil {
		for _, n := range t.nodes {
			t.soil(n)
		}
	}
	for _, ino := range inos {
		if n := t.nodes[ino]; n != nil {
			t.soil(n)
		}
	}
}

// soil makes the next round read n. mu is held.
func (t *Tracker) soil(n *node) {
	if t.nodes[n.ino] != n {
		return
	}
	if len(t.dirty) == 0 {
		t.first = time.Now()
		t.rouse()
	}
	if t.dirty[n] = struct{}{}; n.names != nil && n.names.stirred.IsZero() {
		n.names.stirred = time.Now().Add(-clockSlack)
	}
}

// Run finds watches and raises events until ctx ends. It sets no timer while the mount is unused
// and nothing watched changes.
func (t *Tracker) Run(ctx context.Context) {
	defer t.setWatches(nil, time.Time{})
	var nextFind, nextRound, paid time.Time
	var era <-chan struct{}
	for ctx.Err() == nil {
		t.warnCrowded()
		era = t.checkEra(era)
		now := time.Now()
		searching := t.found.Before(t.alertUntil)
		if used := t.used.Load(); used != 0 && !searching {
			searching, nextFind = true, latest(nextFind, t.began.Add(time.Duration(used)+gather))
		}
		at, work := t.due()
		at = latest(at, nextRound)
		ready := work && !now.Before(at)
		switch {
		case (searching || ready) && !now.Before(nextFind): // a round needs to know what is left
			paid = latest(paid, now.Add(-findSpan)).Add(findShare * min(t.find(), findMost))
			nextFind = latest(paid, now.Add(findEvery))
			continue
		case ready:
			t.round(ctx)
			nextRound = time.Now().Add(min(max(time.Since(now), leastRest), mostRest))
			continue
		case searching && (!work || nextFind.Before(at)):
			at, work = nextFind, true
		}
		var alarm <-chan time.Time
		if work {
			alarm = time.After(at.Sub(now))
		}
		select {
		case <-ctx.Done():
		case <-t.wake:
		case <-era:
		case <-alarm:
		}
	}
}

func latest(a, b time.Time) time.Time {
	if a.Before(b) {
		return b
	}
	return a
}

// checkEra has everything read again if the given era has ended. It returns the current one.
func (t *Tracker) checkEra(era <-chan struct{}) <-chan struct{} {
	if !t.watching.Load() {
		return nil
	}
	next := t.o.Source.EraEnds()
	select {
	case <-era:
		t.stale(nil)
	default:
	}
	return next
}

// due returns the time from which a round has work.
func (t *Tracker) due() (at time.Time, work bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.dirty) > 0 || len(t.queue) > 0 {
		return t.first.Add(gather), true
	}
	for _, then := range t.later {
		if !work || then.Before(at) {
			at, work = then, true
		}
	}
	return at, work
}

// find searches for watches, and returns what that cost.
func (t *Tracker) find() time.Duration {
	began, since := time.Now(), t.found
	if used := t.used.Swap(0); used != 0 {
		if !t.found.Before(t.alertUntil) {
			since = began.Add(time.Duration(used) - began.Sub(t.began))
		}
		t.alertUntil = began.Add(cacheLife)
	}
	t.found = began
	watches, cost := t.o.Find()
	t.setWatches(watches, since.Add(-clockSlack))
	t.searches.Add(1)
	return cost
}

// setWatches starts and stops following inodes. The new watches are not older than since.
func (t *Tracker) setWatches(watches Watches, since time.Time) {
	if maps.EqualFunc(watches, t.watches, Watch.equal) {
		return
	}
	if t.unfollow == nil {
		t.unfollow = t.o.Source.Follow(t.stale)
	}
	t.mu.Lock()
	for ino := range t.watches {
		if n := t.nodes[ino]; n != nil && n.watch.Mask != 0 && watches[ino].Mask == 0 {
			t.unwatch(n)
		}
	}
	t.watches = watches
	t.admit(since)
	t.mu.Unlock()
	if t.watching.Store(len(watches) > 0); len(watches) == 0 {
		t.unfollow()
		t.unfollow, t.queue = nil, nil
	}
}

// round reads what may have changed, and raises the events.
func (t *Tracker) round(ctx context.Context) {
	defer t.o.Raiser.Rest()
	t.rounds++
	t.arrivals.expire()
	for _, dirs := range []bool{true, false} {
		began := time.Now()
		t.raised = 0
		for _, n := range t.pick(dirs) {
			if !t.drain(ctx) || t.raised >= roundEvents || time.Since(began) > longestPhase {
				break
			}
			t.check(ctx, n)
		}
		if !t.drain(ctx) {
			return
		}
	}
}

// pick lists the directories or the files that are to be read. Those with a watch of their own come
// first, and the others in random order, so that a flood starves none.
func (t *Tracker) pick(dirs bool) []*node {
	t.mu.Lock()
	defer t.mu.Unlock()
	for n, then := range t.later {
		if !time.Now().Before(then) {
			delete(t.later, n)
			t.soil(n)
		}
	}
	var watched, others []*node
	for n := range t.dirty {
		switch {
		case dirs != (n.names != nil || !n.known && n.dir == nil): // a new watch may be on either
		case n.watch.Mask != 0 && (n.names == nil || t.rounds > n.names.lastUntil):
			watched = append(watched, n)
		default:
			others = append(others, n)
		}
	}
	return slices.Concat(watched, others)
}

// drain raises the queued events. It returns false if one has to wait for the next round.
func (t *Tracker) drain(ctx context.Context) bool {
	for ; len(t.queue) > 0; t.queue = t.queue[1:] {
		if !t.raise(ctx, t.queue[0], &t.tries) {
			return false
		}
	}
	t.queue = nil
	return ctx.Err() == nil
}

// raise reports whether it is done with an event. tries counts the failures in a row.
func (t *Tracker) raise(ctx context.Context, e Event, tries *int) (done bool) {
	t.raised++
	err := t.o.Raiser.Raise(ctx, e)
	if *tries++; err != nil && *tries < mostTries {
		return false
	}
	if *tries = 0; err != nil {
		t.o.Log.Info("inotify: an event is dropped", "mask", e.Mask, "inode", uint64(e.Ino), "error", err)
	}
	return true
}
