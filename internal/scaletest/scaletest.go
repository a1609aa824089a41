// Package scaletest measures a cost at two sizes a factor of ten apart, and fails the test if it
// grows too fast. Such tests are named TestScale...: the short tests have small sizes, and
// make suite NAME=bench-scale the full ones.
package scaletest

import (
	"maps"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"
)

// Sizes holds the smaller size of a measurement. The larger one is ten times that.
type Sizes struct {
	Unit        string // such as "files"
	Short, Full int    // in the short tests, and in the suite bench-scale
	Synthesised string // what the test makes up instead of writing it
}

// Costs holds counts by their unit, such as "reads" or "bytes sent".
type Costs map[string]float64

// Seconds names processor time in Costs. It depends on the host, so it is only reported.
const Seconds = "processor seconds"

// Full reports whether the tests run at full size.
func Full() bool { return os.Getenv("HONEYANT_SCALE") == "full" }

// Linear demands that ten times the size costs at most twelve times as much.
func Linear(t *testing.T, s Sizes, measure func(t *testing.T, size int) Costs) {
	t.Helper()
	compare(t, s, 12, measure)
}

// Flat demands that ten times the size costs at most twice as much.
func Flat(t *testing.T, s Sizes, measure func(t *testing.T, size int) Costs) {
	t.Helper()
	compare(t, s, 2, measure)
}

func compare(t *testing.T, s Sizes, factor float64, measure func(*testing.T, int) Costs) {
	t.Helper()
	size := s.Short
	if Full() {
		size = s.Full
	}
	small, large := measure(t, size), measure(t, 10*size)
	if len(large) == 0 {
		t.Fatal("nothing was measured")
	}
	for _, cost := range slices.Sorted(maps.Keys(large)) {
		from, to := small[cost], large[cost]
		t.Logf("%s: %.4g at %d %s, %.4g at %d", cost, from, size, s.Unit, to, 10*size)
		if cost != Seconds && to > factor*from {
			t.Errorf("ten times the %s cost more than %g times the %s", s.Unit, factor, cost)
		}
	}
	if s.Synthesised != "" {
		t.Logf("synthesised: %s", s.Synthesised)
	}
}

// Processor returns the processor seconds that this process uses while f runs.
func Processor(f func()) float64 {
	before := used()
	f()
	return (used() - before).Seconds()
}

func used() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err) // only for a bad argument
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
