package vfs

import (
	"math/rand/v2"
	"testing"
)

// A long sequential reader gets as much ahead as there is memory for; a short one costs at most
// twice what it read.
func TestReadAheadGrowsWithWhatWasRead(t *testing.T) {
	for _, most := range []int64{6 << 20, maxReadahead} {
		var w readaheadWindow
		const piece = 128 << 10
		deepest := int64(0)
		for off := int64(0); off < 256<<20; off += piece {
			w.Step(off, piece, most)
			ahead := w.until - (off + piece)
			deepest = max(deepest, ahead)
			if limit := max(waste*(off+piece), first); ahead > min(limit, most) {
				t.Fatalf("%d bytes ahead after %d were read, at most %d", ahead, off+piece, min(limit, most))
			}
		}
		if deepest < most-once {
			t.Errorf("%d bytes ahead at the most, there is room for %d", deepest, most)
		}
		if from, to := w.Step(900<<20, piece, most); from < to || w.until != 0 {
			t.Errorf("after a seek [%d, %d) is asked for", from, to)
		}
	}
	if maxReadahead < 32<<20 {
		t.Error("less than it takes to keep several stores at work")
	}
}

// A database reads its index so. Each false start makes a read of 8 KiB wait for 1 MiB.
func TestRandomReadsRarelyStartReadAhead(t *testing.T) {
	const page, pages, reads = 8 << 10, 1024, 10_000
	var w readaheadWindow
	rng, loads := rand.New(rand.NewPCG(1, 1)), 0
	for range reads {
		if from, to := w.Step(rng.Int64N(pages)*page, page, maxReadahead); from < to {
			loads++
		}
	}
	if loads > reads/500 {
		t.Errorf("%d random reads of 8 MiB caused %d loads", reads, loads)
	}
}

func TestReadAheadStarts(t *testing.T) {
	const kib = 1 << 10
	for name, reader := range map[string]struct {
		length  int
		offsets []int64
	}{
		"in order":     {4, []int64{0, 4}},
		"after a seek": {4, []int64{5000, 5004, 5008}},
		"out of order": {128, []int64{256, 0}},
		"in strides":   {4, []int64{100, 200, 300, 400, 500, 600, 700, 800}},
	} {
		var w readaheadWindow
		for i, off := range reader.offsets {
			if from, to := w.Step(off*kib, reader.length*kib, maxReadahead); (from < to) != (i == len(reader.offsets)-1) {
				t.Errorf("%s: read %d loads [%d, %d)", name, i, from, to)
			}
		}
	}
}
