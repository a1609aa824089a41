// This file keeps a log that blocks from stopping the program. Standard error ends on a
// disk, directly or through journald or a container engine, and callers log while they hold locks.

package lifecycle

import (
	"fmt"
	"io"
	"sync"
	"time"
)

const (
	// writeDeadline is how long a line is waited for, so that a crash right after it loses nothing.
	writeDeadline = 10 * time.Millisecond
	// flushDeadline bounds Flush.
	flushDeadline = 2 * time.Second
	// maxBytes is the length of the queue from which lines are dropped.
	maxBytes = 256 << 10
)

// LogQueue passes lines on in their order. Safe for concurrent use.
type LogQueue struct {
	to io.Writer

	mu      sync.Mutex // guards the rest
	queue   []byte
	dropped int
	drained chan struct{} // closed when all is written; nil from then on
}

// NewLogQueue returns a writer that needs no closing.
func NewLogQueue(to io.Writer) *LogQueue { return &LogQueue{to: to} }

// Write takes one line, and never fails. It does not wait at all behind earlier lines.
func (w *LogQueue) Write(line []byte) (int, error) {
	if w.add(line) {
		go w.drain()
		w.await(writeDeadline)
	}
	return len(line), nil
}

// Flush waits for the queued lines. Call it before the program ends.
func (w *LogQueue) Flush() { w.await(flushDeadline) }

// add reports whether the writer was idle.
func (w *LogQueue) add(line []byte) (idle bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.queue) >= maxBytes {
		w.dropped++
		return false
	}
	w.queue = append(w.queue, line...)
	if w.drained != nil {
		return false
	}
	w.drained = make(chan struct{})
	return true
}

func (w *LogQueue) await(limit time.Duration) {
	w.mu.Lock()
	drained := w.drained
	w.mu.Unlock()
	if drained == nil {
		return
	}
	select {
	case <-drained:
	case <-time.After(limit):
	}
}

func (w *LogQueue) drain() {
	for lines := w.take(); len(lines) > 0; lines = w.take() {
		_, _ = w.to.Write(lines) // there is no other place to report it
	}
}

// take empties the queue. If that was empty already, the writer becomes idle.
func (w *LogQueue) take() []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	lines := w.queue
	if w.dropped > 0 {
		lines = fmt.Appendf(lines, "honeyant: %d lines are missing here, because the log was blocked\n", w.dropped)
	}
	w.queue, w.dropped = nil, 0
	if len(lines) == 0 {
		close(w.drained)
		w.drained = nil
	}
	return lines
}
