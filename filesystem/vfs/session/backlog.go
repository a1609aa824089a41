// This file tracks the age of the oldest data that a volume has accepted but not yet made
// durable. While that is too old, it admits new data only as fast as old data completes, since a
// crash of the machine would lose the new data too (rule 20).

package session

import (
	"container/heap"
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// Backlog is a set of items, each with an age. It is safe for concurrent use.
type Backlog struct {
	limit time.Duration
	born  time.Time
	late  atomic.Int64 // when the oldest item becomes too old, in nanoseconds since born, or never

	mu    sync.Mutex // guards what follows, and the items
	items queue
	moved chan struct{} // closed when late changes or there is credit; nil if nobody waits
	// credit is the bytes that may be admitted while the backlog is late: those completed
	// meanwhile, minus those admitted.
	credit int64
	lately time.Time // when an item last completed while the backlog was late
}

const never = math.MaxInt64

// A small writer may exceed the credit by mostAhead bytes, if an item completed within stillSlow.
// On a slow link some item is always too old, and the writer would otherwise wait for a whole chunk
// of another writer.
const (
	mostAhead = 512 << 10
	stillSlow = 10 * time.Second // after longer without progress, the link may be stuck
)

// BacklogItem is a piece of work in progress. Its zero value is not in any backlog.
type BacklogItem struct {
	since time.Time
	size  int64
	place int // position in the queue, from 1; 0 if absent
}

// NewBacklog returns an empty backlog that is late when an item is older than limit.
func NewBacklog(limit time.Duration) *Backlog {
	b := &Backlog{limit: limit, born: time.Now()}
	b.late.Store(never)
	return b
}

// Set adds or updates an item of size bytes that has been waiting since the given time.
func (b *Backlog) Set(i *BacklogItem, since time.Time, size int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if i.since, i.size = since, size; i.place > 0 {
		heap.Fix(&b.items, i.place-1)
	} else {
		heap.Push(&b.items, i)
	}
	b.changed(0)
}

// Done removes an item, if it is present.
func (b *Backlog) Done(i *BacklogItem) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if i.place > 0 {
		if i.size > 0 && b.Late() {
			b.lately = time.Now()
		}
		heap.Remove(&b.items, i.place-1)
		b.changed(i.size)
	}
}

// changed recomputes late, credits done bytes and wakes the waiters. b.mu is held.
func (b *Backlog) changed(done int64) {
	late := int64(never)
	if len(b.items) > 0 {
		late = int64(b.items[0].since.Add(b.limit).Sub(b.born))
	}
	moved := b.late.Swap(late) != late
	if b.credit += done; !b.Late() {
		b.credit = 0
	}
	if (moved || b.credit > 0) && b.moved != nil {
		close(b.moved)
		b.moved = nil
	}
}

// Late reports whether an item is too old. It is cheap and takes no lock.
func (b *Backlog) Late() bool {
	late := b.late.Load()
	return late != never && int64(time.Since(b.born)) > late
}

// Wait blocks until n more bytes may be admitted: no item is too old, or there is credit. little
// means that the writer has hardly any data in progress. If ctx ends first, Wait returns its cause.
func (b *Backlog) Wait(ctx context.Context, n int64, little bool) error {
	for {
		b.mu.Lock()
		if late := b.Late(); !late || b.credit > 0 || little && b.credit > -mostAhead && time.Since(b.lately) < stillSlow {
			if late {
				b.credit -= n
			}
			b.mu.Unlock()
			return nil
		}
		if b.moved == nil {
			b.moved = make(chan struct{})
		}
		moved := b.moved
		b.mu.Unlock()
		select {
		case <-moved:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// queue is a heap with the oldest item first.
type queue []*BacklogItem

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return q[i].since.Before(q[j].since) }

func (q queue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].place, q[j].place = i+1, j+1
}

// Push implements heap.Interface.
func (q *queue) Push(x any) {
	i := x.(*BacklogItem)
	*q = append(*q, i)
	i.place = len(*q)
}

// Pop implements heap.Interface.
func (q *queue) Pop() any {
	old := *q
	i := old[len(old)-1]
	old[len(old)-1] = nil
	*q = old[:len(old)-1]
	i.place = 0
	return i
}
