// Package backlog knows how old the oldest is of what a volume has taken in and not brought to
// stable storage yet. While that is too old it lets no more in than gets done, since what is added
// would be lost with the machine as well (rule 20).
package backlog

import (
	"container/heap"
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// Backlog is a set of items, each of an age. Safe for concurrent use.
type Backlog struct {
	limit time.Duration
	born  time.Time
	late  atomic.Int64 // when the oldest item will be too old, in nanoseconds since born; never: there is none

	mu    sync.Mutex // guards what follows, and the items
	items queue
	moved chan struct{} // closed when late changes or there is credit; nil: nobody waits
	// credit is what may be let in although something is too old, in bytes: what got done
	// meanwhile, less what was let in.
	credit int64
	lately time.Time // when something got done although something was too old
}

const never = math.MaxInt64

// Who writes little is let in for that much beyond the credit, if something got done not long ago:
// on a slow way there is always something that is too old, and he would wait until a whole chunk of
// somebody else is through.
const (
	mostAhead = 512 << 10
	stillSlow = 10 * time.Second // later it may be stuck
)

// Item is something that is in progress. Its zero value is in no backlog.
type Item struct {
	since time.Time
	size  int64
	place int // in the queue, from 1 on; 0: it is not there
}

// New makes an empty backlog in which nothing should grow older than limit.
func New(limit time.Duration) *Backlog {
	b := &Backlog{limit: limit, born: time.Now()}
	b.late.Store(never)
	return b
}

// Set puts an item of so many bytes in that has been waiting since then, or says so of one that is
// in.
func (b *Backlog) Set(i *Item, since time.Time, size int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if i.since, i.size = since, size; i.place > 0 {
		heap.Fix(&b.items, i.place-1)
	} else {
		heap.Push(&b.items, i)
	}
	b.changed(0)
}

// Done takes an item out, if it is in.
func (b *Backlog) Done(i *Item) {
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

// changed looks who is the oldest now that so many bytes are done. b.mu is held.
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

// Late reports whether something is too old. It costs next to nothing.
func (b *Backlog) Late() bool {
	late := b.late.Load()
	return late != never && int64(time.Since(b.born)) > late
}

// Wait returns when n more bytes may come in: nothing is too old, or so much got done meanwhile.
// little says that they are of somebody who has hardly anything in progress. Else it returns the
// cause of ctx's end.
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
type queue []*Item

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return q[i].since.Before(q[j].since) }

func (q queue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].place, q[j].place = i+1, j+1
}

// Push implements heap.Interface.
func (q *queue) Push(x any) {
	i := x.(*Item)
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
