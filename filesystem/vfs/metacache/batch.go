package metacache

import (
	"maps"
	"sync"
	"time"

	"github.com/honeyant/honeyant/meta"
)

// A removal or a rename may claim a job or commit a transaction, so it waits for the leader. A
// server that deletes many files for one request, and syncs their directories before it answers,
// need not wait for each. Nor need an installer that renames many. Only the program knows that, so
// it says so. No other change is part of a batch.

// batchIdle ends the batch of a thread that has died: another program may get its number.
const batchIdle = 2 * time.Second

// BatchKind says which changes of a thread do not wait.
type BatchKind uint8

// The kinds of batches.
const (
	NoBatch BatchKind = iota
	BatchOfRemovals
	BatchOfNames // all changes of names
)

// batches has the threads whose changes do not wait. It is safe for concurrent use.
type batches struct {
	mu       sync.Mutex
	byThread map[uint32]threadBatch
}

type threadBatch struct {
	kind BatchKind
	last time.Time // when it began or was last used
}

// SetBatch begins or ends a thread's batch. Its changes are durable as bulk work is. Thread 0 is
// unknown, and has no batch.
func (bs *batches) SetBatch(thread uint32, kind BatchKind) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	maps.DeleteFunc(bs.byThread, func(other uint32, b threadBatch) bool { return other == thread || time.Since(b.last) >= batchIdle })
	if kind == NoBatch || thread == 0 {
		return
	}
	if bs.byThread == nil {
		bs.byThread = map[uint32]threadBatch{}
	}
	bs.byThread[thread] = threadBatch{kind, time.Now()}
}

// kindOf returns that of the batch to which a thread's change of names belongs, or NoBatch.
func (bs *batches) kindOf(thread uint32, op meta.Op) BatchKind {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	b := bs.byThread[thread]
	if b.kind == BatchOfRemovals && !isRemoval(op) || time.Since(b.last) >= batchIdle {
		return NoBatch
	}
	return b.kind
}
