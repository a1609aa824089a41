// Package failpoint names places in the code that simulated tests make misbehave. Each fault is
// something that real networks, disks or schedulers do, but too rarely for a test to meet it. Only
// package failpointtest switches them on; in a daemon a point costs one atomic load.
package failpoint

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
)

// The points. To add one, name it here and ask Hit at one place in the code.
var (
	LostReply    = point("lost reply", 30)     // a call is carried out, and its caller gets an error
	LateReply    = point("late reply", 10)     // later replies and recalls overtake a reply
	LateRequest  = point("late request", 50)   // a call is carried out after its caller gave up
	LostStoreAck = point("lost store ack", 10) // a store keeps a chunk, and the writer gets an error
	FarReplica   = point("far replica", 2)     // a read begins with the last replica
	EarlyRecall  = point("early recall", 3)    // an exclusive lease is recalled as it is granted
	RefusedLease = point("refused lease", 3)   // a read gets no shared lease
	LostProposal = point("lost proposal", 50)  // a batch is applied, and the leader gets an error
	TinyPool     = point("tiny pool", 2)       // a buffer pool holds only 1 MiB
)

// Points lists all points in the order above.
var Points []*Point

// A Point is one named fault. Safe for concurrent use.
type Point struct {
	name   string
	odds   int // it strikes once in so many passes
	active atomic.Bool

	mu     sync.Mutex // guards what follows
	rng    *rand.Rand // nil: passes are only counted
	passed int
	struck int
}

func point(name string, odds int) *Point {
	p := &Point{name: name, odds: odds}
	Points = append(Points, p)
	return p
}

func (p *Point) String() string { return p.name }

// Hit reports whether the fault strikes now.
func (p *Point) Hit() bool { return p.active.Load() && p.draw() }

func (p *Point) draw() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.passed++
	if p.rng == nil || p.rng.IntN(p.odds) != 0 {
		return false
	}
	p.struck++
	return true
}

// Start counts the passes from now on. With a source of chance, the fault also strikes.
func (p *Point) Start(rng *rand.Rand) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rng = rng
	p.active.Store(true)
}

// Stop switches the point off.
func (p *Point) Stop() { p.active.Store(false) }

// Counts returns how often the code has passed the point, and how often the fault has struck.
func (p *Point) Counts() (passed, struck int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.passed, p.struck
}
