package memlimit

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestExpectDefersCollections(t *testing.T) {
	const size = 32 << 20
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 30))
	defer debug.SetGCPercent(debug.SetGCPercent(50))
	runtime.GC()
	var before, after runtime.MemStats
	done := Expect(size)
	runtime.ReadMemStats(&before)
	var kept [][]byte
	for range 32 {
		kept = append(kept, make([]byte, size/32))
	}
	runtime.ReadMemStats(&after)
	runtime.KeepAlive(kept)
	done()
	if percent := debug.SetGCPercent(50); after.NumGC != before.NumGC || percent != 50 {
		t.Errorf("%d collections ran, and afterwards the heap may grow by %d %%", after.NumGC-before.NumGC, percent)
	}
}
