// This file has a mutex that spins before it sleeps. It suits locks that are held for microseconds,
// where waking a thread would cost more.

package syncx

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// SpinMutex is a sync.Mutex of which one waits for some thirty microseconds before one sleeps. The
// zero value is unlocked.
//
// A goroutine that is bound to a thread, as those that answer the kernel are, costs two switches of
// threads when it sleeps, each more than such a lock is held; sync.Mutex itself tries for a few
// microseconds only. If who holds it was set aside by the kernel trying is in vain, which is what
// the bound is for.
type SpinMutex struct {
	m       sync.Mutex
	waiting atomic.Int32
}

// tries take about a nanosecond each.
const tries = 30_000

// Lock takes the mutex.
func (m *SpinMutex) Lock() {
	if m.m.TryLock() {
		return
	}
	m.waiting.Add(1)
	defer m.waiting.Add(-1)
	for range tries {
		if m.m.TryLock() {
			return
		}
	}
	m.m.Lock()
}

// Unlock gives it back.
func (m *SpinMutex) Unlock() { m.m.Unlock() }

// Yield is for a caller that takes the mutex again and again in the background, and does not have
// it: it returns when nobody waits for it, or after a moment. Without it those who wait would
// seldom be the first to see that it is free.
func (m *SpinMutex) Yield() {
	for range yields {
		for range tries / yields {
			if m.waiting.Load() == 0 {
				return
			}
		}
		runtime.Gosched()
	}
}

// yields is how often Yield gives its processor away.
const yields = 10
