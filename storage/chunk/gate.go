package chunk

import "sync"

// gate is a lock for many who pass or one who shuts it, which may be held across I/O. Unlike with
// sync.RWMutex, a simulated clock goes on while somebody waits. Nobody may enter twice.
type gate struct {
	mu      sync.Mutex
	changed sync.Cond
	inside  int
	closed  bool
}

// await returns with mu held and the gate open.
func (g *gate) await() {
	g.mu.Lock()
	if g.changed.L == nil {
		g.changed.L = &g.mu
	}
	for g.closed {
		g.changed.Wait()
	}
}

func (g *gate) enter() {
	g.await()
	defer g.mu.Unlock()
	g.inside++
}

func (g *gate) leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.inside--; g.inside == 0 && g.closed {
		g.changed.Broadcast()
	}
}

// shut returns when nobody is inside, and lets nobody in until open.
func (g *gate) shut() {
	g.await()
	defer g.mu.Unlock()
	for g.closed = true; g.inside > 0; {
		g.changed.Wait()
	}
}

func (g *gate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = false
	g.changed.Broadcast()
}
