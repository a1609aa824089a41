// Package buffers hands out buffers in a few sizes, within a limit on their total. It also keeps
// the copies of mapped pages from which a writeback finds the changed bytes.
package buffers

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/internal/failpoint"
)

// Buffer sizes come in classes, each four times the previous one. A run of dirty bytes starts in
// the class that fits the write, and moves up as it grows.
const (
	classes  = handover.Classes
	MinPool  = 64 << 10    // the smallest limit of a pool
	TopClass = classes - 1 // honeyant.ChunkSize
)

// ClassSize returns the size of a class in bytes.
func ClassSize(class int) int64 { return handover.ClassSize(class) }

// FitClass returns the smallest class that holds n bytes, or else the largest class.
func FitClass(n int64) int {
	class := 0
	for class < TopClass && ClassSize(class) < n {
		class++
	}
	return class
}

// Buffer is a buffer from a Pool.
type Buffer struct {
	B     []byte // its length is the size of the class
	Class int

	account *Account // nil if it was taken from the reserve

	arena  *Arena // nil for ordinary memory
	number uint32
	head   *handover.Head
}

// Pool hands out buffers up to a total of limit bytes, plus its reserve (see Pace) and an
// overdraft for accounts that others would hold up. Further requests wait in order. It is safe for
// concurrent use.
type Pool struct {
	limit   int64
	top     int          // the largest class handed out
	allowed atomic.Int64 // the current allowance in bytes; at most limit

	mu      sync.Mutex
	used    int64              // bytes handed out, without the reserve
	parked  int64              // of those, the bytes of parked accounts
	small   int64              // bytes handed out from the reserve
	reserve int64              // size of the reserve for small buffers; see Pace
	kept    int64              // bytes of free buffers kept for reuse; used+kept <= size()
	free    [classes][]*Buffer // the kept ones
	waiters []*waiter
	common  Account
	pace
	arena *Arena // nil for ordinary memory
}

type waiter struct {
	account *Account
	class   int
	ready   chan *Buffer // capacity 1, so that Put never blocks
}

// New makes a pool of limit bytes, at least MinPool.
func New(limit int64) *Pool {
	if failpoint.TinyPool.Hit() {
		limit = min(limit, 16*MinPool)
	}
	p := &Pool{limit: limit}
	p.common.p = p
	for p.top < TopClass && ClassSize(p.top+1) <= limit/2 {
		p.top++
	}
	p.allowed.Store(limit)
	return p
}

// Share makes the pool allocate from an arena with the same limit. Call it before any buffer is
// handed out.
func (p *Pool) Share(a *Arena) { p.arena = a }

// Try returns a buffer of the class, or of the pool's top class if that is smaller. It returns nil
// if that would exceed the allowance or overtake a waiter.
func (p *Pool) Try(class int) *Buffer { return p.common.Try(class) }

// take returns a buffer from the reserve or, if it is the caller's turn, from the allowance. It
// returns nil if neither has room. p.mu is held.
func (a *Account) take(class int, turn bool) *Buffer {
	class = min(class, a.top())
	p, size, payer := a.p, ClassSize(class), a
	switch {
	case class <= maxReserved && p.small+size <= p.reserve:
		p.small += size
		payer = nil
	case turn && a.fits(size), a.modest(size):
		a.add(size)
	default:
		return nil
	}
	b := p.memory(class)
	b.account = payer
	return b
}

// size returns the limit with the overdraft that is allowed now. p.mu is held.
func (p *Pool) size() int64 { return max(p.limit, p.parked+p.room()) }

// memory reuses a kept buffer or allocates one. It frees kept ones to stay within the limit.
func (p *Pool) memory(class int) *Buffer {
	size := ClassSize(class)
	if n := len(p.free[class]); n > 0 {
		b := p.free[class][n-1]
		p.free[class][n-1] = nil
		p.free[class] = p.free[class][:n-1]
		p.kept -= size
		return b
	}
	for c := 0; p.used+p.small+p.kept > p.size() && c < classes; {
		n := len(p.free[c])
		if n == 0 {
			c++
			continue
		}
		if dropped := p.free[c][n-1]; dropped.arena != nil {
			dropped.arena.put(dropped)
		}
		p.free[c][n-1] = nil
		p.free[c] = p.free[c][:n-1]
		p.kept -= ClassSize(c)
	}
	if p.arena != nil {
		if b := p.arena.get(class); b != nil {
			return b
		}
	}
	return &Buffer{B: make([]byte, size), Class: class}
}

// Get waits for a buffer. Before waiting it calls pressure, which must not block and should cause
// buffers to be returned.
func (p *Pool) Get(ctx context.Context, class int, pressure func()) (*Buffer, error) {
	return p.common.Get(ctx, class, pressure)
}

// await queues a waiter until it has a buffer or ctx ends.
func (p *Pool) await(ctx context.Context, w *waiter, pressure func()) (*Buffer, error) {
	p.mu.Lock()
	p.waiters = append(p.waiters, w)
	p.serve()
	p.mu.Unlock()
	pressure()
	select {
	case b := <-w.ready:
		return b, nil
	case <-ctx.Done():
	}
	p.mu.Lock()
	for i, other := range p.waiters {
		if other == w {
			p.waiters = append(p.waiters[:i], p.waiters[i+1:]...)
			p.serve() // a smaller one behind may fit
			p.mu.Unlock()
			return nil, honeyant.E("volume.Write", honeyant.Unavailable, "write memory", context.Cause(ctx))
		}
	}
	p.mu.Unlock()
	return <-w.ready, nil
}

// serve hands buffers to the waiters in order. Small requests may overtake, using the reserve.
// Nobody waits behind a parked account but other parked ones.
func (p *Pool) serve() {
	turn, parkedTurn := true, true
	p.waiters = slices.DeleteFunc(p.waiters, func(w *waiter) bool {
		parked := w.account.parked
		b := w.account.take(w.class, turn && (parkedTurn || !parked))
		switch {
		case b != nil:
			w.ready <- b
		case parked:
			parkedTurn = false
		default:
			turn = false
		}
		return b != nil
	})
}

// Put gives a buffer back.
func (p *Pool) Put(b *Buffer) {
	size := ClassSize(b.Class)
	b.Disown()
	p.mu.Lock()
	defer p.mu.Unlock()
	if b.account == nil {
		p.small -= size
	} else {
		b.account.add(-size)
	}
	if p.used+p.kept+size <= p.size() {
		p.kept += size
		p.free[b.Class] = append(p.free[b.Class], b)
	} else if b.arena != nil {
		b.arena.put(b)
	}
	p.serve()
}

// Waiting reports whether a Get is waiting.
func (p *Pool) Waiting() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.waiters) > 0
}

// InUse returns the bytes handed out.
func (p *Pool) InUse() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.used + p.small
}

// Limit returns the current allowance in bytes.
func (p *Pool) Limit() int64 { return p.allowed.Load() }

// Top returns the largest class handed out: at most half of the limit.
func (p *Pool) Top() int { return p.top }
