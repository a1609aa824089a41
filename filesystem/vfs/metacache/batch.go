package metacache

import (
	"maps"
	"sync"
	"time"

	"github.com/honeyant/honeyant/meta"
)

// A removal may claim a job or commit a transaction, so it waits for the leader. A server that
// deletes many files for one request, and syncs their directories before it answers, need not wait
// for each. Only the server knows that, so it says so. No other removal is part of a batch.

// batchIdle ends the batch of a thread that has died: another program may get its number.
const batchIdle = 2 * time.Second

// batches has the threads whose removals do not wait. It is safe for concurrent use.
type batches struct {
	mu   sync.Mutex
	last map[uint32]time.Time // by thread: when its batch began or was last used
}

// SetBatch begins or ends a thread's batch of removals. They are durable as bulk work is. Thread 0
// is unknown, and has no batch.
func (bs *batches) SetBatch(thread uint32, on bool) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	maps.DeleteFunc(bs.last, func(other uint32, last time.Time) bool { return other == thread || time.Since(last) >= batchIdle })
	if !on || thread == 0 {
		return
	}
	if bs.last == nil {
		bs.last = map[uint32]time.Time{}
	}
	bs.last[thread] = time.Now()
}

// includes reports whether a change belongs to its thread's batch, and then extends that.
func (bs *batches) includes(thread uint32, op meta.Op) bool {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	last, begun := bs.last[thread]
	if !begun || !isRemoval(op) || time.Since(last) >= batchIdle {
		return false
	}
	bs.last[thread] = time.Now()
	return true
}
