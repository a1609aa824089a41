package vfs

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
)

// Programs hand data over with locks, and the lock is often on another file than the data. So the
// leader frees a lock only when it has all that was written under it, to any file. And once it has
// granted one, no open file answers from what was cached before without a lease. A lock that stays
// on this machine needs neither (V20).

// A PagesFunc makes a front end write back and drop its pages of a file. With compare, other
// machines may change other parts of the same pages from then on.
type PagesFunc func(ctx context.Context, ino honeyant.Ino, compare bool) error

// A DrainFunc is a PagesFunc that also waits for the pages which were on their way to the volume.
// It may open and close the file, and fails only when ctx ends.
type DrainFunc func(ctx context.Context, ino honeyant.Ino) error

type pageCache struct {
	writeBack PagesFunc
	drain     DrainFunc
}

// pageCaches are the front ends through which programs can map files. Safe for concurrent use.
type pageCaches struct {
	mu  sync.Mutex
	all []*pageCache // replaced, never changed
}

// KeepPages registers a front end whose dirty pages must go with a lock, until stop is called.
func (lc *lockCalls) KeepPages(writeBack PagesFunc, drain DrainFunc) (stop func()) {
	pc, one := &lc.pages, &pageCache{writeBack, drain}
	pc.mu.Lock()
	defer pc.mu.Unlock()
	pc.all = append(slices.Clip(pc.all), one)
	return func() {
		pc.mu.Lock()
		defer pc.mu.Unlock()
		pc.all = slices.DeleteFunc(slices.Clone(pc.all), func(other *pageCache) bool { return other == one })
	}
}

func (pc *pageCaches) each(do func(*pageCache) error) error {
	pc.mu.Lock()
	all := pc.all
	pc.mu.Unlock()
	for _, one := range all {
		if err := do(one); err != nil {
			return err
		}
	}
	return nil
}

func (pc *pageCaches) writeBack(ctx context.Context, ino honeyant.Ino, compare bool) error {
	return pc.each(func(one *pageCache) error { return one.writeBack(ctx, ino, compare) })
}

func (pc *pageCaches) drain(ctx context.Context, ino honeyant.Ino) error {
	return pc.each(func(one *pageCache) error { return one.drain(ctx, ino) })
}

// commitLocked commits the bytes of a locked file, and all that holders of its locks have written.
// Bytes of unknown authors go too. But if those are held up, they delay only unknown holders.
func (lc *lockCalls) commitLocked(ctx context.Context, locked honeyant.Ino) error {
	var inos []honeyant.Ino
	certain := map[honeyant.Ino]bool{}
	for _, in := range lc.inodes.written() {
		in.mu.Lock()
		held, unknown := in.authors.Under(locked)
		in.mu.Unlock()
		if held || unknown || in.ino == locked {
			inos = append(inos, in.ino)
			certain[in.ino] = held || in.ino == locked || lc.unknownHolders.Load()
		}
	}
	skips := func(w *writeback) bool { return !certain[w.in.ino] && w.heldUp() }
	for _, w := range lc.writer.startTogether(inos) {
		if _, err := w.awaitUnless(ctx, skips); err != nil {
			return err
		}
	}
	return nil
}

// WriteLocked reports whether one write lock of this machine covers the bytes from first to last,
// or did until an unlock that is under way.
func (lc *lockCalls) WriteLocked(ino honeyant.Ino, first, last uint64) bool {
	return lc.locks.Covers(ino, first, last)
}

// noteArrival is locks.Options.Granted.
func (lc *lockCalls) noteArrival() {
	now := time.Now()
	lc.inodes.lockArrived.Store(&now)
	lc.arrivals.Add(1)
}

// LockArrivals counts the locks that the leader has granted. Other machines may have written any
// file under them.
func (lc *lockCalls) LockArrivals() uint64 { return lc.arrivals.Load() }
