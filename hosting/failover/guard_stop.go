// This file stops a command and its descendants. Each process gets the signal and a grace period
// before it is killed.

package failover

import (
	"os"
	"syscall"
	"time"
)

// stopPace is the longest pause between looks at processes that are to stop. No signal tells
// the guard that it has adopted one.
const stopPace = 250 * time.Millisecond

// stop asks all descendants to end, one process group at a time.
//
// A start script shares its group with what it starts, so those get the signal together. A server
// that gives its workers their own groups, as PostgreSQL does, wants to stop them itself and in
// order. Such a group gets the signal only when it has lost its parent, or the timeout is over.
type stop struct {
	command int // its process
	timeout time.Duration

	signal syscall.Signal // 0: no stop has begun
	began  time.Time
	timed  time.Time         // when the timeout began to count; zero: not yet
	told   map[int]time.Time // by group: when it first got a signal
	got    map[int]bool      // the groups that have got the latest signal
	termed map[int]bool      // the orphans that have got SIGTERM in its place
}

// begin may be repeated, with the same signal or a harsher one.
func (s *stop) begin(signal syscall.Signal) {
	if s.signal == 0 {
		s.began, s.told, s.termed = time.Now(), map[int]time.Time{}, map[int]bool{}
	}
	s.signal, s.got = signal, map[int]bool{}
}

func (s *stop) startClock() {
	if s.timed.IsZero() {
		s.timed = time.Now()
	}
}

// step sends the signals that are due. It reports whether all that are left have had their time.
func (s *stop) step(left []process) (overdue bool) {
	now, waits := time.Now(), false
	for _, p := range left {
		child := p.parent == os.Getpid()
		if !s.got[p.group] && (child || now.Sub(s.began) >= s.timeout) {
			s.tell(p.group, now)
		}
		// A shell starts background jobs with SIGINT and SIGQUIT ignored.
		if child && p.pid != s.command && p.ignores(s.signal) && !s.termed[p.pid] {
			s.termed[p.pid] = true
			_ = syscall.Kill(p.pid, syscall.SIGTERM) // it may have ended
		}
		waits = waits || now.Sub(s.told[p.group]) < s.timeout
	}
	spent := now.Sub(s.timed)
	return !s.timed.IsZero() && (spent >= s.timeout && !waits || spent >= 2*s.timeout)
}

func (s *stop) tell(group int, now time.Time) {
	if s.got[group] = true; s.told[group].IsZero() {
		s.told[group] = now
	}
	_ = syscall.Kill(-group, s.signal)        // it may have ended
	_ = syscall.Kill(-group, syscall.SIGCONT) // a suspended process could not act on it
}
