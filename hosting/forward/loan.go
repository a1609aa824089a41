// This file lets fast streams borrow a larger window from a shared fund. All loans together never
// exceed the fund, and no stream needs one to make progress.

package forward

import (
	"sync"
	"time"
)

const (
	// mostLoan bounds the loan of one stream.
	mostLoan = 16<<20 - window
	// fundShare is the fund's size, as a part of the memory for connections.
	fundShare = 8
)

// fund is the memory that a daemon lends to its streams. Safe for concurrent use.
type fund struct {
	mu   sync.Mutex // taken after a stream's
	free int
}

// lend adds up to n bytes to a loan. It keeps as much as that then has, for the next stream.
func (f *fund) lend(has, n int) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	n = max(0, min(n, (f.free-has)/2))
	f.free -= n
	return n
}

func (f *fund) take(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.free += n
}

// loan is the credit that the receiver of a stream gives beyond the window.
type loan struct {
	fund   *fund
	bytes  int
	wanted int

	since     time.Time // the present measurement began
	delivered int       // since then
}

// measure aims at twice the bytes that the program takes in a round trip. That lets the speed grow
// until the line or the program limits it. More would only queue in front of the other streams.
func (l *loan) measure(trip time.Duration) {
	elapsed := time.Since(l.since)
	if trip == 0 || elapsed < trip {
		return
	}
	eachTrip := float64(l.delivered) * trip.Seconds() / elapsed.Seconds()
	l.wanted = int(min(max(2*eachTrip-window, 0), mostLoan))
	l.since, l.delivered = time.Now(), 0
}

// adjust returns the credit to give for bytes that are owed: more to grow, and less to shrink.
func (l *loan) adjust(owed int) int {
	if l.wanted <= l.bytes {
		return owed - l.repay(min(owed, l.bytes-l.wanted))
	}
	more := l.fund.lend(l.bytes, l.wanted-l.bytes)
	l.bytes += more
	return owed + more
}

// repay returns how much of n was borrowed.
func (l *loan) repay(n int) int {
	n = min(n, l.bytes)
	l.bytes -= n
	l.fund.take(n)
	return n
}
