package fuse

import (
	"os"
	"testing"
	"time"
)

// polls counts the polls after so many replies, a moment after an fsync.
func polls(p *poller, replies int, after time.Duration, ready func(poll int) bool) (n int) {
	for range replies {
		if p.due(instant(p.synced.Load()).add(after)) {
			p.note(ready(n))
			n++
		}
	}
	return n
}

func TestPollsFollowAnFsyncAndBackOff(t *testing.T) {
	var p poller
	if p.due(currentInstant()) {
		t.Error("a poll before any fsync")
	}
	p.synced.Store(int64(currentInstant()))
	always, never := func(int) bool { return true }, func(int) bool { return false }
	if n := polls(&p, 1000, 2*pollAfterSync, always); n != 0 {
		t.Errorf("%d polls long after an fsync", n)
	}
	if n := polls(&p, 1000, 0, func(poll int) bool { return poll%10 != 0 }); n != 1000 {
		t.Errorf("single misses leave %d of 1000 polls", n)
	}
	if n := polls(&p, 10_000, 0, never); n > 50 {
		t.Errorf("%d of 10000 replies are followed by a poll in vain", n)
	}
	if n := polls(&p, 1000, 0, always); n < 1000-255 {
		t.Errorf("%d of 1000 polls once the program is quick again", n)
	}
}

func TestPollEndsWithoutARequest(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	fd := int(r.Fd())
	if pollFor(fd, pollTime) {
		t.Error("an empty pipe is ready")
	}
	go func() { _ = w.Close() }() // as the end of a connection
	if !pollFor(fd, time.Minute) {
		t.Error("a closed pipe is not ready")
	}
}
