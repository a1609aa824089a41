// This file orders the calls of one machine that want file locks, and wakes those that wait.
//
// It grants nothing: it only tells each call when to ask. A call that is awake asks after the
// earlier ones that are awake and want a conflicting lock. One that is asleep holds back only calls
// for the very same lock, which would be refused too. So the order adds no deadlock. Every sleep
// ends by a timer or by the leader's answer, so a lost wake-up costs about a second.

package locks

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

const (
	// The first and the longest interval of a call that cannot queue at the leader.
	pollFirst = 2 * time.Millisecond
	pollMost  = 250 * time.Millisecond
	// recheck is the interval of a call that an unlock on this machine will wake.
	recheck = time.Second
	// yieldMost is how long a call waits for an earlier one's request.
	yieldMost = time.Second
	// maxQueued bounds the requests that wait at the leader. They share a connection with all other
	// operations, which carries 256 at once.
	maxQueued = 64
)

// WaiterOptions connect a Table to its volume.
type WaiterOptions struct {
	Volume honeyant.VolumeID
	// Session returns the current session. It is called with a lock held.
	Session func() honeyant.SessionID
	// Owns reports whether the owner of a lock already has one in its range.
	Owns func(honeyant.Ino, filelock.Lock) bool
	// Exclusive reports whether this machine holds a file exclusively.
	Exclusive func(honeyant.Ino) bool
	// Send sends a request to the leader, within a deadline.
	Send func(context.Context, *meta.AwaitLock) (*meta.LockReply, error)
	// Start runs a function in the background, unless the volume is closed.
	Start func(func(context.Context)) bool
}

// Waiters has the lock calls in progress. It is safe for concurrent use.
type Waiters struct {
	o WaiterOptions

	mu     sync.Mutex                      // guards what follows, and the calls
	files  map[honeyant.Ino][]*WaitingCall // in the order of arrival
	queued int                             // requests that wait at the leader
}

type state uint8

const (
	asleep state = iota // a lock is in its way
	awake               // it waits for earlier calls to ask
	asking
	left
)

// A WaitingCall is a request for a lock. Only one goroutine may use it.
type WaitingCall struct {
	t       *Waiters
	ino     honeyant.Ino
	lock    filelock.Lock
	blocks  bool
	arrived time.Time
	resumed uint64        // see Join
	signal  chan struct{} // capacity 1
	refused bool          // at least once; only the call's own goroutine uses it

	state   state
	since   time.Time     // when it came into that state
	poll    time.Duration // the interval after its last refusal
	local   bool          // a lock of this machine is in its way
	freed   bool          // while it asked, those locks went out of its way
	queued  bool          // a request for it waits at the leader
	listed  bool          // the leader may keep a place for it
	unheard bool          // that request has failed since its last refusal
}

// NewWaiters returns a Table without calls.
func NewWaiters(o WaiterOptions) *Waiters {
	return &Waiters{o: o, files: map[honeyant.Ino][]*WaitingCall{}}
}

// Join puts a call at the end of its file's queue. One that does not block never sleeps. Call Leave
// in any case. If resumed is not 0, the call has waited under an earlier process. Such calls arrive
// in any order, and go first by that number.
func (t *Waiters) Join(ino honeyant.Ino, lock filelock.Lock, blocks bool, resumed uint64) *WaitingCall {
	if lock.Kind == filelock.Flock { // whatever range it names
		lock.Start, lock.End = 0, filelock.MaxEnd
	}
	now := time.Now()
	c := &WaitingCall{t: t, ino: ino, lock: lock, blocks: blocks, arrived: now, resumed: resumed, since: now, state: awake, signal: make(chan struct{}, 1)}
	mayFollow := blocks && !t.o.Owns(ino, lock)
	t.mu.Lock()
	defer t.mu.Unlock()
	all := t.files[ino]
	at := len(all)
	for resumed != 0 && at > 0 && (all[at-1].resumed == 0 || all[at-1].resumed > resumed) {
		at--
	}
	t.files[ino] = slices.Insert(all, at, c)
	if mayFollow && c.follows() {
		c.state = asleep
	}
	t.advance(ino)
	return c
}

// Await returns when the call should ask for its lock. Before each sleep it calls check, which may
// end the wait.
func (c *WaitingCall) Await(ctx context.Context, check func() error) error {
	if c.refused && ctx.Err() != nil { // it may be told to ask again without any sleep
		return context.Cause(ctx)
	}
	for {
		state, pause := c.step()
		if state == asking {
			return nil
		}
		if state == asleep {
			if err := check(); err != nil {
				return err
			}
		}
		if err := c.sleep(ctx, pause); err != nil {
			return err
		}
	}
}

func (c *WaitingCall) sleep(ctx context.Context, pause time.Duration) error {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-c.signal:
	case <-timer.C:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return nil
}

// step does what is due for a call, and returns how long it may then sleep.
func (c *WaitingCall) step() (_ state, pause time.Duration) {
	t := c.t
	t.mu.Lock()
	if c.state == awake && time.Since(c.since) >= yieldMost {
		c.become(asking)
	}
	state, since := c.state, c.since
	t.mu.Unlock()
	if state != asleep {
		return state, time.Until(since.Add(yieldMost))
	}
	owns, exclusive := t.o.Owns(c.ino, c.lock), t.o.Exclusive(c.ino)
	pause, queue := c.plan(owns, exclusive)
	if queue && !t.o.Start(c.queueAtLeader) {
		c.answered(nil, context.Canceled)
	}
	return asleep, pause
}

// plan decides what will wake a call that sleeps: an earlier call, the leader or a timer.
func (c *WaitingCall) plan(owns, exclusive bool) (pause time.Duration, queue bool) {
	t := c.t
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case c.state != asleep:
		return 0, false
	case c.queued, !owns && c.follows():
		return pollMost, false
	case !c.unheard && !(c.local && exclusive) && t.queued < maxQueued:
		c.queued, c.listed = true, true
		t.queued++
		return pollMost, true
	}
	pause = c.poll
	if c.local {
		pause = recheck
	}
	pause -= time.Since(c.since)
	if pause <= 0 {
		c.become(awake)
		t.advance(c.ino)
	}
	return min(pause, pollMost), false
}

// queueAtLeader waits once for the leader's word.
func (c *WaitingCall) queueAtLeader(ctx context.Context) {
	r, err := c.t.o.Send(ctx, &meta.AwaitLock{Volume: c.t.o.Volume, Ino: c.ino, Lock: c.lock, Waited: time.Since(c.arrived)})
	if honeyant.KindOf(err) == honeyant.Unavailable && wait.For(ctx, pollMost) == nil {
		r, err = &meta.LockReply{}, nil // the wait outlasts an outage
	}
	over := c.answered(r, err)
	if over && err == nil && (r.Granted || r.Conflict.Kind != 0) {
		c.withdraw(ctx) // the first withdrawal may have overtaken this request
	}
}

// answered handles the end of queueAtLeader, and reports whether the call has left meanwhile.
func (c *WaitingCall) answered(r *meta.LockReply, err error) (over bool) {
	t := c.t
	t.mu.Lock()
	defer t.mu.Unlock()
	t.queued--
	c.queued, c.unheard = false, err != nil
	if err == nil && r.Granted && c.state == asleep {
		c.become(awake)
		t.advance(c.ino)
	}
	wait.Wake(c.signal)
	return c.state == left
}

func (c *WaitingCall) withdraw(ctx context.Context) {
	// If this fails, the place expires.
	_, _ = c.t.o.Send(ctx, &meta.AwaitLock{Volume: c.t.o.Volume, Ino: c.ino, Lock: c.lock, Leave: true})
}

// Refused puts a call to sleep that has met a conflicting lock, and all that would meet it next.
func (c *WaitingCall) Refused(conflict filelock.Lock) {
	c.refused = true
	t := c.t
	t.mu.Lock()
	defer t.mu.Unlock()
	defer t.advance(c.ino)
	session := t.o.Session()
	local := conflict.Session == session
	if local && c.freed {
		c.become(awake)
		return
	}
	for _, other := range t.files[c.ino] {
		if other == c || other.blocks && other.state == awake && inTheWay(filelock.List{conflict}, session, other.lock) {
			other.local, other.unheard = local, false
			other.poll = wait.Next(other.poll, pollFirst, pollMost)
			other.become(asleep)
		}
	}
}

// Leave ends a call, with its lock or without.
func (c *WaitingCall) Leave() {
	t := c.t
	t.mu.Lock()
	c.state = left
	rest := slices.DeleteFunc(t.files[c.ino], func(other *WaitingCall) bool { return other == c })
	if len(rest) == 0 {
		delete(t.files, c.ino)
	} else {
		t.files[c.ino] = rest
	}
	next := slices.IndexFunc(rest, c.wantsTheSame)
	if c.blocks && next >= 0 && rest[next].state == asleep {
		if !rest[next].local {
			rest[next].become(awake)
		}
		wait.Wake(rest[next].signal) // it is the first now
	}
	t.advance(c.ino)
	listed := c.listed
	t.mu.Unlock()
	if listed {
		t.o.Start(c.withdraw)
	}
}

// Changed takes this machine's locks on a file after each change. It wakes the calls that they have
// blocked until now. So these ask before the program that has just unlocked.
func (t *Waiters) Changed(ino honeyant.Ino, locks filelock.List) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.files[ino]) == 0 {
		return
	}
	session := t.o.Session()
	for _, c := range t.files[ino] {
		blocked := inTheWay(locks, session, c.lock)
		switch {
		case !c.blocks:
			continue
		case c.state == asking:
			c.freed = !blocked
		case c.state == awake && blocked:
			c.become(asleep)
		case c.state == asleep && c.local && !blocked:
			c.become(awake)
		}
		c.local = blocked
	}
	t.advance(ino)
}

// advance lets those calls ask that need not yield to an earlier one. t.mu is held.
func (t *Waiters) advance(ino honeyant.Ino) {
	var ahead filelock.List
	for _, c := range t.files[ino] {
		if c.state == awake && !inTheWay(ahead, 0, c.lock) {
			c.become(asking)
			wait.Wake(c.signal)
		}
		if c.state != asleep && c.blocks {
			lock := c.lock
			lock.Session = 0
			ahead = append(ahead, lock)
		}
	}
}

// become changes a call's state. t.mu is held.
func (c *WaitingCall) become(s state) {
	c.state, c.since, c.freed = s, time.Now(), false
	if s == asleep {
		wait.Wake(c.signal) // so that it plans its sleep
	}
}

// follows reports whether an earlier call waits for the same lock. Whatever blocks that one blocks
// this one too, unless it is this one's own lock. t.mu is held.
func (c *WaitingCall) follows() bool {
	all := c.t.files[c.ino]
	return all[slices.IndexFunc(all, c.wantsTheSame)] != c
}

func (c *WaitingCall) wantsTheSame(other *WaitingCall) bool {
	a, b := &c.lock, &other.lock
	return other.blocks && a.Kind == b.Kind && a.Write == b.Write && a.Start == b.Start && a.End == b.End
}

func inTheWay(locks filelock.List, s honeyant.SessionID, want filelock.Lock) bool {
	_, conflicts, _ := locks.Conflict(s, want) // a request reports an invalid lock
	return conflicts
}
