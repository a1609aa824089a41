// Package seedtest gives random tests their seeds: fixed ones under -short, so that a change does
// not fail for a fault that it did not bring, and new ones otherwise. HONEYANT_SEED overrides both.
// It also draws unusual names for tests.
package seedtest

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// Fixed is the seed of short runs.
const Fixed = 1

// One returns a seed, and logs it.
func One(t testing.TB) uint64 {
	t.Helper()
	seed := choose(t)
	t.Logf("seed %d", seed)
	return seed
}

// Several returns n seeds. The caller reports the one that fails.
func Several(t testing.TB, n int) []uint64 {
	t.Helper()
	const step = 1000 // past the small seeds that tests list themselves
	first := choose(t)
	seeds := make([]uint64, n)
	for i := range seeds {
		seeds[i] = first + uint64(i)*step
	}
	return seeds
}

func choose(t testing.TB) uint64 {
	t.Helper()
	text := os.Getenv("HONEYANT_SEED")
	if text == "" && testing.Short() {
		return Fixed
	}
	if text == "" {
		return rand.Uint64()
	}
	seed, err := strconv.ParseUint(text, 0, 64)
	if err != nil {
		t.Fatalf("HONEYANT_SEED: %v", err)
	}
	return seed
}
