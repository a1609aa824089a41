package memlimit

import (
	"context"
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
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

// On a machine of 512 MB, the locked program and the live heap leave little more than the margin.
func TestASmallHeapKeepsRoomForGarbage(t *testing.T) {
	defer debug.SetMemoryLimit(math.MaxInt64)
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	live := make([]byte, 16*mib)
	defer runtime.KeepAlive(live)
	runtime.GC()
	used := readUsage()
	debug.SetMemoryLimit(goLimit(96*mib, 96*mib-margin-used.overhead-used.live, used))
	goal := []metrics.Sample{{Name: "/gc/heap/goal:bytes"}}
	metrics.Read(goal)
	if room := int64(goal[0].Value.Uint64()) - used.live; room < 8*mib || room > 12*mib {
		t.Errorf("a collection is due after %d KiB, want 8 to 12 MiB", room>>10)
	}
}

func TestGarbageHardlyPassesTheCap(t *testing.T) {
	if got := goLimit(96*mib, 64*mib, usage{live: 25 * mib, overhead: 8 * mib}); got != 40*mib {
		t.Errorf("the limit is %d MiB, want 40", got/mib)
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
