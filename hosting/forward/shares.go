// This file shares a daemon's connection slots among services. A quarter of them is divided evenly,
// and no service gets another's part.

package forward

// admit takes a place for a connection, which leave gives back.
func (f *Forwarder) admit(r Route) bool {
	f.mu.Lock()
	ok := f.room(r) > 0
	if ok {
		f.carried[r]++
	} else {
		f.crowded = r
	}
	f.mu.Unlock()
	if !ok {
		f.setProblem("memory", "The daemon forwards as many connections to services as its memory allows, so new ones wait. "+
			"Close idle connections, or raise `memory` in honeyant.toml.")
	}
	return ok
}

func (f *Forwarder) leave(r Route) {
	f.mu.Lock()
	f.carried[r]--
	if f.carried[r] == 0 {
		delete(f.carried, r)
	}
	eased := f.room(f.crowded) >= f.o.Most/4
	f.mu.Unlock()
	if eased {
		f.setProblem("memory", "")
	}
}

// room returns how many more connections a route may have. f.mu is held.
func (f *Forwarder) room(r Route) int {
	free := f.o.Most
	for _, n := range f.carried {
		free -= n
	}
	share := f.o.Most / 4 / max(1, len(f.listeners))
	for other := range f.listeners {
		if other != r {
			free -= max(0, share-f.carried[other])
		}
	}
	return free
}

// ownWaiting is how many connections may wait for a service while others have all common places.
const ownWaiting = 64

// placeToWait takes a place for a new connection, which leave gives back.
func (l *listener) placeToWait() (leave func(), ok bool) {
	own := l.waiting.take()
	common := l.f.waiting.take()
	return func() {
		if own {
			l.waiting.give()
		}
		if common {
			l.f.waiting.give()
		}
	}, own || common
}
