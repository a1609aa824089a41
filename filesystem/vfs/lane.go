package vfs

// A file waits when its policy lacks stores: a machine of min_copies=3 has died, or a bucket fails.
// It must hold nothing that files with other stores need, also before anybody knows of the fault.
// So each policy has its own upload slots, packers, backlog and account in the buffer pool (V19).

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
	"github.com/honeyant/honeyant/filesystem/vfs/forecast"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// maxUploads limits the concurrent chunk uploads of a lane.
	maxUploads = 16
	// maxPacking limits the packs of a lane that are in flight.
	maxPacking = 2
	// hangAfter is how long a lane's uploads may run without a success before others stop waiting
	// for them. Its stores may only be slow, so nothing is dropped or refused for that.
	hangAfter = 2 * time.Second
	// mostRetryPause is the longest time between two attempts of a lane whose stores are away.
	mostRetryPause = time.Second
)

// lane is what the uploads of one policy share. It is safe for concurrent use.
type lane struct {
	policy         honeyant.Policy
	memory         *buffers.Account
	backlog        *session.Backlog // of its writebacks
	uploads, packs syncx.Turn
	probes         syncx.Turn // held by the chunk that is tried next while the lane fails

	line    *forecast.Line
	closing sync.Mutex // makes a verdict of line and its effect one step; taken after inode.mu

	// Guarded by packer.mu.
	queued  []*writeback
	packers int

	failing atomic.Bool // its last attempt failed
	held    atomic.Bool // it is failing, or its attempts hang

	mu        sync.Mutex // guards what follows; taken after inode.mu and before the pool's lock
	users     int        // writebacks and appends; without any, nothing is known of its stores
	attempts  int        // in progress
	progress  time.Time  // the last success, or the start of the first attempt in progress
	watch     *time.Timer
	heldSince time.Time
	failure   error           // of the last attempt
	since     time.Time       // of the first failure in a row
	probed    time.Time       // the start of the last attempt that awaitProbe let through
	working   context.Context // ends when the lane fails
	fail      context.CancelFunc
}

// lanes has a lane for each policy under which the volume has written. Safe for concurrent use.
type lanes struct {
	o    *Options
	pool *buffers.Pool

	adding sync.Mutex
	list   atomic.Pointer[[]*lane]
}

func (ls *lanes) all() []*lane {
	if list := ls.list.Load(); list != nil {
		return *list
	}
	return nil
}

// of returns the lane of a policy.
func (ls *lanes) of(policy honeyant.Policy) *lane {
	if l := ls.find(policy); l != nil {
		return l
	}
	ls.adding.Lock()
	defer ls.adding.Unlock()
	if l := ls.find(policy); l != nil {
		return l
	}
	l := &lane{
		policy: policy, memory: ls.pool.NewAccount(), backlog: session.NewBacklog(metacache.MostLate * ls.o.FlushInterval),
		uploads: syncx.New(maxUploads), packs: syncx.New(maxPacking), probes: syncx.New(1), line: forecast.New(maxUploads),
	}
	l.working, l.fail = context.WithCancel(context.Background())
	ls.list.Store(new(append(slices.Clone(ls.all()), l)))
	return l
}

func (ls *lanes) find(policy honeyant.Policy) *lane {
	for _, l := range ls.all() {
		if l.policy.Equal(policy) {
			return l
		}
	}
	return nil
}

// late reports whether the backlog of any lane is late.
func (ls *lanes) late() bool {
	return slices.ContainsFunc(ls.all(), func(l *lane) bool { return l.backlog.Late() })
}

// stalled is late, and also counts the bytes that no longer throttle their writers.
func (ls *lanes) stalled() bool {
	return ls.late() || slices.ContainsFunc(ls.all(), func(l *lane) bool { return l.held.Load() })
}

// join counts a user, who must leave later.
func (l *lane) join() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.users++
}

func (l *lane) leave() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.users--
	if l.users == 0 {
		l.recover()
	}
}

// attempt calls store, and learns from its result. If ctx ends before its turn has come, it returns
// why the lane fails.
func (l *lane) attempt(ctx context.Context, store func() error) error {
	if err := l.awaitProbe(ctx); err != nil {
		return err
	}
	l.begin()
	inTime := ctx.Err() == nil
	err := store()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.attempts--
	switch {
	case err == nil:
		l.progress = time.Now()
		l.recover()
		l.watch.Reset(hangAfter)
	case inTime && ctx.Err() != context.Canceled && !hopeless(err):
		l.noteFailure(err)
	}
	if l.attempts == 0 {
		l.watch.Stop()
	}
	return err
}

// hopeless reports whether a chunk was refused for its own sake, and would be again.
func hopeless(err error) bool {
	kind := honeyant.KindOf(err)
	return kind == honeyant.Invalid || kind == honeyant.Corrupt || kind == honeyant.Exist
}

// awaitProbe spaces the attempts of a failing lane, so that thousands of files do not keep the
// other stores busy. The fault may be one chunk's alone. So an attempt in progress delays no other,
// and a chunk that has failed goes to the end of the queue.
func (l *lane) awaitProbe(ctx context.Context) error {
	_, failure := l.nextProbe()
	if failure == nil {
		return nil
	}
	if l.probes.Take(ctx) != nil {
		return failure
	}
	defer l.probes.Give()
	pause, _ := l.nextProbe()
	if wait.For(ctx, pause) != nil {
		return failure
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.probed = time.Now()
	return nil
}

// nextProbe returns the time until the next attempt is due, and the failure for which attempts are
// spaced, or nil. A lack of space is soon final, so each chunk asks for itself.
func (l *lane) nextProbe() (time.Duration, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failure == nil || honeyant.KindOf(l.failure) == honeyant.NoSpace {
		return 0, nil
	}
	if l.probed.Before(l.since) {
		return 0, l.failure
	}
	pause := min(l.probed.Sub(l.since)/4, mostRetryPause)
	return pause - time.Since(l.probed), l.failure
}

// begin counts an attempt.
func (l *lane) begin() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.attempts++
	if l.attempts > 1 {
		return
	}
	l.progress = time.Now()
	if l.watch == nil {
		l.watch = time.AfterFunc(hangAfter, l.noteHang)
	} else {
		l.watch.Reset(hangAfter)
	}
}

func (l *lane) noteHang() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.attempts > 0 && time.Since(l.progress) >= hangAfter {
		l.hold(true)
	}
}

// noteFailure makes the lane fail. l.mu is held.
func (l *lane) noteFailure(err error) {
	if l.failure == nil {
		l.since = time.Now()
	}
	l.failure = err
	l.failing.Store(true)
	l.hold(true)
	l.fail()
}

// recover forgets a failure or a hang. l.mu is held.
func (l *lane) recover() {
	if l.failure != nil {
		l.failure = nil
		l.failing.Store(false)
		l.working, l.fail = context.WithCancel(context.Background())
	}
	l.hold(false)
}

// hold says whether the lane's bytes are held up. l.mu is held.
func (l *lane) hold(held bool) {
	if l.held.Swap(held) != held {
		l.memory.Park(held)
		l.heldSince = time.Now()
	}
}

// heldFor returns for how long the lane has been held up.
func (l *lane) heldFor() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.held.Load() {
		return 0
	}
	return time.Since(l.heldSince)
}

// lastFailure returns why the lane fails, or nil.
func (l *lane) lastFailure() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failure
}

// onFailure calls f in its own goroutine once the lane fails, unless stop is called first.
func (l *lane) onFailure(f func()) (stop func() bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return context.AfterFunc(l.working, f)
}
