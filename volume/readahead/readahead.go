// Package readahead decides how far ahead of a sequential reader to load.
package readahead

import "sync"

// Window watches how one open file is read. Kernel requests of one sequential reader arrive a
// little out of order, so "sequential" leaves some slack.
type Window struct {
	mu     sync.Mutex // guards what follows
	began  int64      // where the sequential reads in a row began
	next   int64      // where a sequential reader goes on
	streak int        // sequential reads in a row
	window int64      // how far ahead to read, grows with what was read
	until  int64      // up to where it has been asked for
}

// Most is the farthest ahead that is read, in bytes: what it takes to keep several stores at work.
const Most = 32 << 20

const (
	slack = 1 << 20
	first = 1 << 20
	waste = 2       // at most so many times what was read in a row may have been fetched in vain
	once  = 1 << 20 // what is asked for at once: a piece of the cache, so that loads begin one after another
)

// Step notes a read and tells which range [from, to) to ask for now; empty: none. The read itself
// belongs to it where it was not asked for before: who asks for a part of a piece beside its load
// fetches it twice.
func (w *Window) Step(off int64, n int, most int64) (from, to int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	end := off + int64(n)
	if off < w.next-slack || off > w.next+slack {
		w.began, w.next, w.streak, w.window, w.until = off, end, 0, 0, 0
		return 0, 0
	}
	w.next = max(w.next, end)
	if w.streak++; w.streak < 2 {
		return 0, 0
	}
	window := min(max(2*w.window, first), max(waste*(w.next-w.began), first), min(most, Most))
	if w.until >= end && w.until+once > w.next+window {
		return 0, 0
	}
	w.window = window
	from, w.until = max(w.until, off), w.next+window
	return from, w.until
}

// GoesOn reports whether a read at off goes on sequentially.
func (w *Window) GoesOn(off int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.streak > 0 && off >= w.next-slack && off <= w.next+slack
}

// Reached corrects Step: only up to here it could be asked for.
func (w *Window) Reached(to int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.until = min(w.until, to)
}
