package fuse

import (
	"os"
	"slices"
	"sync"
	"syscall"

	"github.com/honeyant/honeyant/filesystem/fuse/nudge"
)

var pageSize = uint64(os.Getpagesize())

// These pin the numbers of package kernelcache.
const (
	leastProtected = 1 << 20
	checkCost      = 4 << 10
	nudgeAfter     = 32
	mostPageReads  = 16
)

// fakeKernel notes what it is told; it hangs until hang is closed, and fails with err.
type fakeKernel struct {
	mu    sync.Mutex
	names int
	attrs []uint64
	lists []uint64
	sizes []uint64
	// nudge answers the nudges, which come from the thread nudger. nil: none is possible.
	nudge func(nudge.Call) error

	stored, unstored [][2]int64
	hang             chan struct{}
	err              error
	unknown          []uint64 // inodes that it does not know
}

func (f *fakeKernel) wait() error {
	if f.hang != nil {
		<-f.hang
	}
	return f.err
}

func (f *fakeKernel) expireName(uint64, string) (bool, error) {
	f.mu.Lock()
	f.names++
	f.mu.Unlock()
	return true, f.wait()
}

func (f *fakeKernel) expireAttrs(ino uint64) (bool, error) {
	f.mu.Lock()
	f.attrs = append(f.attrs, ino)
	known := !slices.Contains(f.unknown, ino)
	f.mu.Unlock()
	return known, f.wait()
}

func (f *fakeKernel) expireListing(ino uint64) error {
	f.mu.Lock()
	f.lists = append(f.lists, ino)
	f.mu.Unlock()
	return f.wait()
}

func (f *fakeKernel) storesPages() bool { return true }

func (f *fakeKernel) storePages(ino uint64, off int64, data []byte) error {
	f.mu.Lock()
	f.stored = append(f.stored, [2]int64{off, off + int64(len(data))})
	f.mu.Unlock()
	return f.wait()
}

func (f *fakeKernel) expirePages(ino uint64, off, length int64) error {
	f.mu.Lock()
	f.unstored = append(f.unstored, [2]int64{off, off + length})
	f.mu.Unlock()
	return f.wait()
}

func (f *fakeKernel) raiseSize(_, size uint64, _ bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sizes = append(f.sizes, size)
	return f.err
}

const nudger = 1<<30 + 100

func (f *fakeKernel) runNudge(p nudge.Call) error {
	if f.nudge == nil {
		return syscall.ENOENT
	}
	return f.nudge(p)
}

func (f *fakeKernel) nudges(thread uint32) bool { return thread == nudger }

func (f *fakeKernel) told() (names, attrs int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.names, len(f.attrs)
}
