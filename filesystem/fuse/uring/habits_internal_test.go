package uring

import "testing"

// Whether a thread slept is asked for, at the price of a system call, only after a request of the
// kind took long.
func TestDoubts(t *testing.T) {
	var h habits
	const op, other = 3, 4
	count := func() (n int) {
		for h.doubted(op) && n < 1000 {
			n++
		}
		return n
	}
	if n := count(); n != 0 {
		t.Errorf("%d are doubted from the start", n)
	}
	h.tookLong(op)
	if n := count(); n != doubtful || h.doubted(other) {
		t.Errorf("%d are doubted after one took long, others too: %v", n, h.doubted(other))
	}
	h.waited(op)
	if !h.doubted(op) {
		t.Error("one that had to wait is not doubted")
	}
	for range 10 {
		h.went(op)
	}
	if h.doubted(op) {
		t.Error("still doubted")
	}
}
