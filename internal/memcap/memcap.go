// Package memcap keeps a process's resident memory under a cap. Go's own limit counts only what the
// runtime allocates, not the program's text or shared memory.
package memcap

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// Resident returns the size of the resident set, and the part of it that is mapped files or shared
// memory; 0 if unknown (proc(5), statm).
func Resident() (all, mapped int64) {
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return 0, 0
	}
	if _, err := fmt.Sscan(string(text), new(int64), &all, &mapped); err != nil {
		return 0, 0
	}
	page := int64(os.Getpagesize())
	return all * page, mapped * page
}

// Keep sets Go's memory limit to what the mappings leave of the cap: now, and after each garbage
// collection until ctx ends. An idle process pays nothing for it.
func Keep(ctx context.Context, limit int64) {
	if ctx.Err() != nil {
		return
	}
	_, mapped := Resident()
	debug.SetMemoryLimit(goLimit(limit, mapped, readUsage()))
	runtime.AddCleanup(new(*byte), func(limit int64) { Keep(ctx, limit) }, limit)
}

// usage is the memory that a collection cannot free.
type usage struct{ live, overhead int64 }

func readUsage() usage {
	const class = "/memory/classes/"
	s := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: class + "total:bytes"},
		{Name: class + "heap/objects:bytes"}, {Name: class + "heap/free:bytes"}, {Name: class + "heap/released:bytes"},
	}
	metrics.Read(s)
	at := func(i int) int64 { return int64(s[i].Value.Uint64()) }
	return usage{live: at(0), overhead: at(1) - at(2) - at(3) - at(4)}
}

const (
	// margin is for the program's variables, and for mappings that grow between two collections.
	margin = 8 << 20
	// The heap may always grow by this part of its live size. With less the collector would take
	// most of the processor, which is worse than passing the cap.
	leastGrowth = 4
)

func goLimit(limit, mapped int64, u usage) int64 {
	return max(limit-mapped-margin, u.overhead+u.live+u.live/leastGrowth)
}
