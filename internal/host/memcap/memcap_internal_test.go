package memcap

import (
	"context"
	"math"
	"runtime"
	"runtime/debug"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const mib = 1 << 20

func TestLimitFollowsSharedMemory(t *testing.T) {
	defer debug.SetMemoryLimit(math.MaxInt64)
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	Keep(ctx, 1024*mib)
	before := debug.SetMemoryLimit(-1)
	shared, err := unix.Mmap(-1, 0, 32*mib, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED|unix.MAP_ANON|unix.MAP_POPULATE)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(shared)
	for debug.SetMemoryLimit(-1) > before-24*mib {
		if runtime.GC(); ctx.Err() != nil {
			t.Fatalf("the limit went from %d to %d", before, debug.SetMemoryLimit(-1))
		}
	}
}

func TestLiveHeapKeepsRoomToGrow(t *testing.T) {
	if got := goLimit(96*mib, 40*mib, usage{live: 80 * mib, overhead: 10 * mib}); got != 106*mib {
		t.Errorf("the limit is %d MiB, want 106", got/mib)
	}
}

func TestBuffersLeaveNoRoomForGarbage(t *testing.T) {
	for u, want := range map[usage]int{
		{}:                                    100,
		{live: 5 * mib, scanned: 2 * mib}:     100,
		{live: 40 * mib, scanned: 5 * mib}:    25,
		{live: 40 * mib, scanned: 30 * mib}:   75,
		{live: 40 * mib, scanned: 50 * mib}:   100,
		{live: 1000 * mib, scanned: 20 * mib}: 20,
	} {
		if got := gcPercent(u); got != want {
			t.Errorf("%+v: GOGC is %d, want %d", u, got, want)
		}
	}
}
