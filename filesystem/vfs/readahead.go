// This file decides how far ahead of a sequential reader to load.

package vfs

import "sync"

// readaheadWindow tracks the read pattern of one open file. The kernel's requests for a sequential
// reader arrive slightly out of order, so "sequential" allows some slack.
type readaheadWindow struct {
	mu     sync.Mutex // guards what follows
	began  int64      // offset where the sequential reads began
	next   int64      // expected offset of the next read
	streak int        // weight of the sequential reads in a row
	window int64      // bytes to read ahead; grows with the bytes read
	until  int64      // end of the range requested so far
}

// maxReadahead is the largest read-ahead in bytes, enough to keep several stores busy.
const maxReadahead = 32 << 20

const (
	slack = 1 << 20
	first = 1 << 20
	waste = 2       // the window is at most this many times the bytes read so far
	once  = 1 << 20 // minimum step: one piece of the cache, so that loads start one by one
)

// Random reads of a small file often fall within the slack by chance. So read-ahead starts after
// two reads that are at most nearReads of their own lengths out of place, or after eight others.
const (
	nearReads  = 4
	nearWeight = 4
	startAt    = 8
)

// Step records a read, and returns the range [from, to) to load now, which may be empty. The range
// includes the read itself unless that was requested earlier. Otherwise the read and the load of
// the surrounding piece would fetch those bytes twice.
func (w *readaheadWindow) Step(off int64, n int, most int64) (from, to int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	end := off + int64(n)
	if off < w.next-slack || off > w.next+slack {
		w.began, w.next, w.streak, w.window, w.until = off, end, 0, 0, 0
		return 0, 0
	}
	if max(off-w.next, w.next-off) <= nearReads*int64(n) {
		w.streak += nearWeight
	} else {
		w.streak++
	}
	if w.next = max(w.next, end); w.streak < startAt {
		return 0, 0
	}
	window := min(max(2*w.window, first), max(waste*(w.next-w.began), first), min(most, maxReadahead))
	if w.until >= end && w.until+once > w.next+window {
		return 0, 0
	}
	w.window = window
	from, w.until = max(w.until, off), w.next+window
	return from, w.until
}

// GoesOn reports whether a read at off continues a sequential pattern.
func (w *readaheadWindow) GoesOn(off int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.streak > 0 && off >= w.next-slack && off <= w.next+slack
}

// Reached corrects Step when the caller could load only up to the offset to.
func (w *readaheadWindow) Reached(to int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.until = min(w.until, to)
}
