package memlimit

import (
	"context"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// Keep sets Go's memory limit to what the mappings leave of the cap, and paces the collector: now,
// and after each garbage collection until ctx ends. An idle process pays nothing for it.
func Keep(ctx context.Context, limit int64) { (&limiter{ctx: ctx, limit: limit}).adjust() }

// growth serializes the changes of the collector's settings.
var growth struct {
	sync.Mutex
	expected bool
}

// Expect lets the heap grow by so many bytes without a collection, until done is called. It is for
// building up data that stays: collections would read it again and again, and free nothing.
func Expect(bytes int64) (done func()) {
	growth.Lock()
	defer growth.Unlock()
	limit := debug.SetMemoryLimit(-1)
	if growth.expected || limit > math.MaxInt64-bytes { // without Keep, nothing else would bound the heap
		return func() {}
	}
	growth.expected = true
	debug.SetMemoryLimit(limit + bytes)
	percent := debug.SetGCPercent(-1)
	return func() {
		growth.Lock()
		defer growth.Unlock()
		growth.expected = false
		debug.SetGCPercent(percent) // the keeper sets the limit after the next collection
	}
}

type limiter struct {
	ctx   context.Context
	limit int64
}

func (k *limiter) adjust() {
	if k.ctx.Err() != nil {
		return
	}
	defer func() { runtime.AddCleanup(new(*byte), (*limiter).adjust, k) }()
	growth.Lock()
	defer growth.Unlock()
	if growth.expected {
		return
	}
	_, mapped := proc.Self.Resident()
	used := readUsage()
	limit := goLimit(k.limit, mapped, used)
	debug.SetMemoryLimit(limit)
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent(used))
	}
}

// usage is the memory that a collection cannot free.
type usage struct {
	live, overhead int64
	scanned        int64 // what a collection must read: objects with pointers, and stacks
}

func readUsage() usage {
	const class = "/memory/classes/"
	s := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: class + "total:bytes"},
		{Name: class + "heap/objects:bytes"}, {Name: class + "heap/free:bytes"}, {Name: class + "heap/released:bytes"},
		{Name: "/gc/scan/total:bytes"},
	}
	metrics.Read(s)
	at := func(i int) int64 { return int64(s[i].Value.Uint64()) }
	return usage{live: at(0), overhead: at(1) - at(2) - at(3) - at(4), scanned: at(5)}
}

const (
	// margin is for the program's variables, and for mappings that grow between two collections.
	margin = 8 << 20
	// The heap may always grow by this part of its live size. With less the collector would take
	// most of the processor, which is worse than passing the cap.
	leastGrowth = 5
	// leastGarbage keeps the fixed cost of a collection small.
	leastGarbage = 10 << 20
	// headroom is how far Go keeps a small heap below its limit.
	headroom = 1 << 20
	// mostExcess is how far leastGarbage may pass the cap, of which the program can take half.
	mostExcess = 8 << 20
)

func goLimit(limit, mapped int64, u usage) int64 {
	kept := u.overhead + u.live
	paced := min(kept+leastGarbage+headroom, limit-mapped+mostExcess)
	return max(limit-mapped-margin, kept+u.live/leastGrowth, paced)
}

// gcPercent lets the heap grow by as much as a collection must read. Go would let it double, but
// most of it is buffers and caches without pointers, which cost a collection nothing.
func gcPercent(u usage) int {
	return int(min(max(100*max(u.scanned, leastGarbage)/max(u.live, 1), 100/leastGrowth), 100))
}
