package buffers

import (
	"bytes"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func nothing(first, last int64) bool { return false }

// Two kernels change their own bytes of the same pages, and write them back in any order.
func TestWritebacksOfOnePageKeepEachOther(t *testing.T) {
	chance := rand.New(rand.NewPCG(1, 1))
	size := 3 * pageSize
	stored, want := make([]byte, size), make([]byte, size)
	var tables [2]Twins
	var kernels [2][]byte
	writeBack := func(k int) {
		for _, r := range tables[k].Changed(1, 0, kernels[k], nothing) {
			copy(stored[r.From:r.To], kernels[k][r.From:r.To])
		}
		tables[k].Store(1, 0, kernels[k])
	}
	for k := range tables {
		tables[k].Begin(1)
		kernels[k] = make([]byte, size)
		tables[k].Load(1, 0, size, nil)
	}
	for range 2000 {
		k := chance.IntN(2)
		at := chance.Int64N(size/2)*2 + int64(k)
		kernels[k][at] = byte(chance.IntN(3))
		want[at] = kernels[k][at]
		switch chance.IntN(10) {
		case 0: // write(2)
			stored[at] = want[at]
			tables[k].Store(1, at, want[at:at+1])
		case 1:
			writeBack(k)
		case 2: // the kernel drops its pages, and reads them again
			writeBack(k)
			copy(kernels[k], stored)
			tables[k].Load(1, 0, size, stored)
		}
	}
	writeBack(0)
	writeBack(1)
	if !bytes.Equal(stored, want) {
		t.Error("a writeback has undone a change")
	}
}

func TestPagesWithoutATwinAreStoredWhole(t *testing.T) {
	var table Twins
	data := bytes.Repeat([]byte{1}, int(2*pageSize))
	changed := func(when string, off int64, want ...ChangedRange) {
		t.Helper()
		if got := table.Changed(1, off, data, nothing); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", when, got, want)
		}
	}
	whole := ChangedRange{0, len(data)}
	table.Load(1, 0, 2*pageSize, data)
	changed("before Begin", 0, whole)
	table.Begin(1)
	table.Load(1, 0, pageSize, data)
	changed("with one twin", 0, ChangedRange{int(pageSize), len(data)})
	table.Zero(1, 10, math.MaxInt64)
	changed("after a truncation", 0, ChangedRange{10, len(data)})
	table.End(1)
	changed("after End", 0, whole)
}

func TestTwinsGoWithTheirPagesWhenTheyAreMany(t *testing.T) {
	var table Twins
	table.Begin(1)
	data := make([]byte, 1<<20)
	hasTwin := func(off int64) bool { return len(table.Changed(1, off, data[:1], nothing)) == 0 }
	var drops []func()
	off := int64(0)
	for complete := true; complete; off += 1 << 20 {
		var dropped func()
		complete, dropped = table.Load(1, off, 1<<20, data)
		if dropped != nil {
			drops = append(drops, dropped)
		}
	}
	if len(drops) != 1 || off != most+1<<20 || !hasTwin(0) {
		t.Fatalf("%d drops were asked for, and %d bytes read before one had no twin", len(drops), off)
	}
	drops[0]()
	if hasTwin(0) || !hasTwin(most-pageSize) {
		t.Error("not exactly the twins from before the drop are gone")
	}
}

func TestChangesWithinALockAreOneRange(t *testing.T) {
	var table Twins
	table.Begin(1)
	table.Load(1, 0, pageSize, nil)
	got := table.Changed(1, 0, []byte{1, 0, 1, 0, 1, 0, 1, 0, 1}, func(first, last int64) bool { return first >= 1 && last <= 7 })
	if want := []ChangedRange{{0, 1}, {2, 7}, {8, 9}}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestAScanWaitsForTheDropBehindIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table Twins
		table.Begin(1)
		for off := int64(0); off < 2*most; off += 1 << 20 {
			began := time.Now()
			table.AwaitRoom(1, 0)
			if time.Since(began) > 0 {
				t.Fatal("a read waits for a drop that needs its pages")
			}
			table.AwaitRoom(1, off)
			complete, dropped := table.Load(1, off, 1<<20, nil)
			if !complete || dropped != nil && table.Retired(1) != off+1<<20 {
				t.Fatalf("at %d: complete: %v, dropped up to %d", off, complete, table.Retired(1))
			}
			if dropped != nil {
				time.AfterFunc(dropDeadline/2, dropped)
			}
		}
	})
}
