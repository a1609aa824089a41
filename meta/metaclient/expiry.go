package metaclient

// An era ends without a recall. The session's own cache notices that at its next use, but the
// kernel's does not: it has timeouts from the old leases, and listings without any. A new leader
// makes changes as soon as all sessions have acknowledged its epoch. So the session drops such
// caches first.

// expiry tracks the dropping of caches that do not ask for the era. leases.mu guards it.
type expiry struct {
	drop         func() // may be nil
	ended        uint64 // counts the eras with leases that have ended
	dropped      uint64 // ended when the last finished drop began
	acknowledged uint64 // the epoch of the last renewal
}

func (e *expiry) due() bool { return e.drop != nil && e.dropped != e.ended }

// WatchExpiry has drop called after all leases have ended without a recall. It must return only
// when nothing that was cached under them is in use, and must not wait for calls of this session.
// Call WatchExpiry before Watch.
func (s *Session) WatchExpiry(drop func()) {
	s.leases.mu.Lock()
	defer s.leases.mu.Unlock()
	s.leases.expiry.drop = drop
}

// expired reports whether the caches of an earlier era must be dropped.
func (l *leases) expired() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.expiry.due()
}

// dropExpired drops those caches, and reports whether a renewal or another drop should follow.
func (l *leases) dropExpired() (again bool) {
	l.mu.Lock()
	began := l.expiry
	l.mu.Unlock()
	began.drop()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expiry.dropped = began.ended
	return l.expiry.due() || l.expiry.acknowledged != l.declared
}

// startDrop starts a drop if one is due, unless running is full. Renewals go on meanwhile.
func startDrop(s *Session, running chan struct{}) {
	if !s.leases.expired() {
		return
	}
	select {
	case running <- struct{}{}:
	default:
		return
	}
	s.work.Go(func() {
		again := s.leases.dropExpired()
		<-running
		if again {
			s.kick()
		}
	})
}
