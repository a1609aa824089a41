// This file spreads the connections to an application over its copies. A connection goes to the
// next copy only while none has accepted it, so no byte is sent twice.

package forward

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// targetsFresh is the age at which the list of the copies is asked for again, beside its use.
	// One that is older than targetsStale is used only if no answer comes within lookPace.
	targetsFresh = 250 * time.Millisecond
	targetsStale = time.Second
	// copyPace is the least time between two questions of connections that have found no copy.
	copyPace = 20 * time.Millisecond
	// openDeadline is how long a copy may take to accept a connection that another could have.
	openDeadline = 500 * time.Millisecond
	// shunFor is how long a copy that has failed is the last choice.
	shunFor = 2 * time.Second
	// ownLead is how many connections this machine's copy may have beyond the least busy one.
	ownLead = 1
)

var errNoCopy = errors.New("no copy of the application answers")

// Target is where a copy listens.
type Target struct {
	Node honeyant.NodeID `json:"node"`
	Port int             `json:"port"`
}

// Targets are the copies of an application that take connections.
type Targets struct {
	Release spec.Release `json:"release,omitzero"` // of Served
	Served  []Target     `json:"served,omitempty"`
	Live    []Target     `json:"live,omitempty"` // of the definition's release, which may be on trial
}

// balancer has what one listener knows of the copies.
type balancer struct {
	mu       sync.Mutex
	targets  []Target
	asked    time.Time     // when the question for targets was sent
	answered time.Time     // when the last question has ended, also in vain
	looked   chan struct{} // of the question under way, or nil
	open     map[Target]int
	shunned  map[Target]time.Time
}

// Reroute makes the next connections to a service wait for a new list of its copies.
func (f *Forwarder) Reroute(dir string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, l := range f.listeners {
		if l.Path == dir {
			l.balancer.mu.Lock()
			l.balancer.targets, l.balancer.asked = nil, time.Now()
			l.balancer.mu.Unlock()
		}
	}
}

// tryCopies returns a path to the first copy that accepts.
func (l *listener) tryCopies(ctx context.Context) (path, error) {
	targets, err := l.listTargets(ctx)
	if err != nil {
		return nil, err
	}
	err = errNoCopy
	for len(targets) > 0 && ctx.Err() == nil {
		i := l.balancer.choose(targets, l.f.o.Self)
		t := targets[i]
		targets = slices.Delete(targets, i, i+1)
		var p path
		p, err = l.openCopy(ctx, t, len(targets) > 0)
		if err == nil {
			return &counted{p, func() { l.balancer.leave(t, false) }}, nil
		}
		l.balancer.leave(t, true)
	}
	return nil, err
}

func (l *listener) openCopy(ctx context.Context, t Target, hasChoice bool) (path, error) {
	if hasChoice {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, openDeadline)
		defer cancel()
	}
	return l.f.open(ctx, t.Node, Route{Path: l.Path, Port: t.Port})
}

// listTargets never takes an earlier list for a probe, which could reach the release before.
func (l *listener) listTargets(ctx context.Context) ([]Target, error) {
	if l.Trial {
		ctx, cancel := context.WithTimeout(ctx, askDeadline)
		defer cancel()
		found, err := l.f.o.Copies(ctx, l.Path)
		return slices.Clone(found.Live), err
	}
	b := &l.balancer
	b.mu.Lock()
	age, isAsking := time.Since(b.answered), b.looked != nil && time.Since(b.answered) < targetsStale+askDeadline
	b.mu.Unlock()
	if age >= targetsFresh {
		looked := l.lookForCopies()
		if age >= targetsStale && !isAsking {
			select {
			case <-looked:
			case <-time.After(lookPace):
			}
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.targets), nil
}

// lookForCopies asks the leader, once for all who wait. Without an answer, the last list stays.
func (l *listener) lookForCopies() <-chan struct{} {
	b := &l.balancer
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.looked != nil {
		return b.looked
	}
	b.looked = make(chan struct{})
	pause := copyPace - time.Since(b.answered)
	l.f.work.Go(func() {
		_ = wait.For(l.ctx, pause) // then the question fails
		ctx, cancel := context.WithTimeout(l.ctx, askDeadline)
		defer cancel()
		asked := time.Now()
		found, err := l.f.o.Copies(ctx, l.Path)
		b.mu.Lock()
		defer b.mu.Unlock()
		if err == nil && !asked.Before(b.asked) {
			b.targets, b.asked = found.Served, asked
		}
		close(b.looked)
		b.answered, b.looked = time.Now(), nil
	})
	return b.looked
}

// choose returns the index of the least busy copy, and counts a connection to it.
func (b *balancer) choose(targets []Target, self honeyant.NodeID) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	rank := func(t Target) (shunned, load int) {
		if time.Since(b.shunned[t]) < shunFor {
			shunned = 1
		}
		if t.Node == self { // it wins a tie
			return shunned, 2*(b.open[t]-ownLead) - 1
		}
		return shunned, 2 * b.open[t]
	}
	rand.Shuffle(len(targets), func(i, j int) { targets[i], targets[j] = targets[j], targets[i] })
	best := slices.MinFunc(targets, func(x, y Target) int {
		xShunned, xLoad := rank(x)
		yShunned, yLoad := rank(y)
		return cmp.Or(xShunned-yShunned, xLoad-yLoad)
	})
	if b.open == nil {
		b.open, b.shunned = map[Target]int{}, map[Target]time.Time{}
	}
	b.open[best]++
	return slices.Index(targets, best)
}

func (b *balancer) leave(t Target, failed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.open[t]--
	if b.open[t] == 0 {
		delete(b.open, t)
	}
	for other, since := range b.shunned {
		if time.Since(since) >= shunFor {
			delete(b.shunned, other)
		}
	}
	if failed {
		b.shunned[t] = time.Now()
	}
}

// counted is a path that tells of its end.
type counted struct {
	path
	ended func()
}

func (c *counted) carry(ctx context.Context, local Conn) {
	defer c.ended()
	c.path.carry(ctx, local)
}

func (c *counted) abort() {
	defer c.ended()
	c.path.abort()
}
