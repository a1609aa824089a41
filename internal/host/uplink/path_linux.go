//go:build linux && !desk

package uplink

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// lookEvery is the pause between two looks at a busy path.
	lookEvery = 100 * time.Millisecond
	// busyBytes is how much must be written to a path before it is watched again.
	busyBytes = 64 << 10
)

// paths has those with sockets. Its lock comes before a path's.
var paths = struct {
	sync.Mutex
	to map[netip.Addr]*path
}{to: map[netip.Addr]*path{}}

// path is the sockets to one address. They are limited together, since they share a queue.
type path struct {
	peer    netip.Addr
	written atomic.Int64 // since the last look
	watched atomic.Bool

	mu      sync.Mutex        // guards the rest
	sockets map[*socket]int64 // with state.arrived of the last look
	rate    int               // the limit of each
}

func join(peer netip.Addr, s *socket) *path {
	paths.Lock()
	defer paths.Unlock()
	p := paths.to[peer]
	if p == nil {
		p = &path{peer: peer, sockets: map[*socket]int64{}, rate: unlimited}
		paths.to[peer] = p
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sockets[s] = 0
	s.limit(p.rate)
	return p
}

func (p *path) leave(s *socket) {
	paths.Lock()
	defer paths.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.sockets, s)
	if len(p.sockets) == 0 && paths.to[p.peer] == p {
		delete(paths.to, p.peer)
	}
}

// sending notes a write of n bytes.
func (p *path) sending(n int) {
	if p.written.Add(int64(n)) >= busyBytes && p.watched.CompareAndSwap(false, true) {
		go p.watch()
	}
}

// watch ends when the path is idle and has no limit, so an idle daemon has no timer for it.
func (p *path) watch() {
	var pace pace
	p.look()
	for busy := true; busy; {
		began := time.Now()
		time.Sleep(lookEvery)
		written := p.written.Swap(0)
		now := p.look()
		rate := pace.next(now, time.Since(began))
		p.limit(rate)
		busy = rate != unlimited || now.senders > 0 || written+now.flying >= busyBytes
	}
	p.watched.Store(false)
	p.sending(0) // a write may have come since the last look
}

func (p *path) look() (sum load) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var trips float64
	for s, before := range p.sockets {
		now, ok := s.state()
		if !ok {
			continue
		}
		arrived := max(0, now.arrived-before)
		p.sockets[s] += arrived
		sum.arrived += arrived
		sum.flying += now.flying
		trips += float64(now.trip) * float64(arrived) // an idle socket's figure is old
		if now.waiting {
			sum.senders++
		}
		if sum.leastTrip == 0 || now.leastTrip < sum.leastTrip { // a new socket has only seen the queue
			sum.leastTrip = now.leastTrip
		}
	}
	sum.trip = time.Duration(trips / float64(max(sum.arrived, 1)))
	return sum
}

func (p *path) limit(rate int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if rate == p.rate {
		return
	}
	p.rate = rate
	for s := range p.sockets {
		s.limit(rate)
	}
}
