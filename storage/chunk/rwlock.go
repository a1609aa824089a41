package chunk

import "sync"

// rwLock is a readers-writer lock that may be held across I/O. Unlike with
// sync.RWMutex, a simulated clock goes on while somebody waits. Nobody may enter twice.
type rwLock struct {
	mu      sync.Mutex
	changed sync.Cond
	inside  int
	closed  bool
}

// await returns with mu held and no writer inside.
func (g *rwLock) await() {
	g.mu.Lock()
	if g.changed.L == nil {
		g.changed.L = &g.mu
	}
	for g.closed {
		g.changed.Wait()
	}
}

func (g *rwLock) enter() {
	g.await()
	defer g.mu.Unlock()
	g.inside++
}

func (g *rwLock) leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.inside--; g.inside == 0 && g.closed {
		g.changed.Broadcast()
	}
}

// shut returns when nobody is inside, and lets nobody in until open.
func (g *rwLock) shut() {
	g.await()
	defer g.mu.Unlock()
	for g.closed = true; g.inside > 0; {
		g.changed.Wait()
	}
}

func (g *rwLock) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = false
	g.changed.Broadcast()
}
