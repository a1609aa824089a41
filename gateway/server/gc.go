package server

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	runtimemetrics "runtime/metrics"
)

// Go collects when the heap has doubled. That is too often for the few megabytes of a gateway with
// short requests, and too seldom for one that holds the buffers of a thousand downloads.
const (
	headroom       = 24 << 20 // garbage between two collections
	leastGCPercent = 20
	mostGCPercent  = 400
)

// gcPercent returns the GOGC that leaves headroom above the live memory.
func gcPercent(live uint64) int {
	return int(min(max(100*headroom/max(live, 1), leastGCPercent), mostGCPercent))
}

// paceGC adjusts the collector after each cycle until ctx ends, unless $GOGC is set.
func paceGC(ctx context.Context) {
	if ctx.Err() != nil || os.Getenv("GOGC") != "" {
		return
	}
	samples := []runtimemetrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}}
	runtimemetrics.Read(samples)
	debug.SetGCPercent(gcPercent(samples[0].Value.Uint64() + samples[1].Value.Uint64()))
	runtime.AddCleanup(new([64]byte), paceGC, ctx) // garbage at once, so the next cycle calls again
}
