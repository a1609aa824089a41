package fuse_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"sync"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

func mapShared(t *testing.T, f *os.File, size, protection int) []byte {
	t.Helper()
	mapped, err := unix.Mmap(int(f.Fd()), 0, size, protection, unix.MAP_SHARED)
	succeed(t, err)
	t.Cleanup(func() { unix.Munmap(mapped) })
	return mapped
}

// underLock runs work under a write lock on length bytes at start. A length of 0 is the whole file.
func underLock(f *os.File, start, length int64, work func()) error {
	set := func(kind int16) (err error) {
		for err = unix.EINTR; errors.Is(err, unix.EINTR); {
			err = unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLKW, &unix.Flock_t{Type: kind, Start: start, Len: length})
		}
		return err
	}
	if err := set(unix.F_WRLCK); err != nil {
		return err
	}
	work()
	return set(unix.F_UNLCK)
}

// Both machines count in the same page, under one lock or under one for each counter.
func TestALockCarriesMappedPages(t *testing.T) {
	const counters, rounds, width = 4, 60, 8
	for name, length := range map[string]int64{"whole file": 0, "records": width} {
		t.Run(name, func(t *testing.T) {
			d := serve(t, 2)
			succeed(t, os.WriteFile(d.paths[0]+"/f", make([]byte, 8192), 0o644))
			var both sync.WaitGroup
			var last []byte
			var locked *os.File
			for machine, dir := range d.paths {
				f := openFor(t, dir+"/f", os.O_RDWR)
				page := mapShared(t, f, 8192, unix.PROT_READ|unix.PROT_WRITE)
				last, locked = page, f
				both.Go(func() {
					for n := range rounds {
						at := int64((n + machine) % counters * width)
						add := func() { binary.LittleEndian.PutUint64(page[at:], binary.LittleEndian.Uint64(page[at:])+1) }
						if err := underLock(f, at*min(length, 1), length, add); err != nil {
							t.Error(err)
						}
					}
				})
			}
			both.Wait()
			succeed(t, underLock(locked, 0, 0, func() {
				for n := range counters {
					if got := binary.LittleEndian.Uint64(last[n*width:]); got != 2*rounds/counters {
						t.Errorf("counter %d is %d, want %d", n, got, 2*rounds/counters)
					}
				}
			}))
		})
	}
}

// The inner lock's refresh must keep what the outer one protects.
func TestTwoMachinesChangeOneMappedPageAtOnce(t *testing.T) {
	d := serve(t, 2)
	succeed(t, os.WriteFile(d.paths[0]+"/f", []byte("...."), 0o644))
	f, g := openFor(t, d.paths[0]+"/f", os.O_RDWR), openFor(t, d.paths[1]+"/f", os.O_RDWR)
	here, there := mapShared(t, f, 4, unix.PROT_READ|unix.PROT_WRITE), mapShared(t, g, 4, unix.PROT_READ|unix.PROT_WRITE)
	succeed(t, underLock(f, 0, 1, func() {
		here[0] = 'a'
		succeed(t, underLock(g, 1, 1, func() { there[1] = 'b' }))
		succeed(t, underLock(f, 2, 1, func() { here[2] = 'c' }))
		succeed(t, underLock(g, 3, 1, func() { there[3] = 'd' }))
	}))
	succeed(t, underLock(g, 0, 0, func() {
		if string(there) != "abcd" {
			t.Errorf("the page has %q", there)
		}
	}))
}

func TestTheNextHolderSeesAnotherFileThroughItsMapping(t *testing.T) {
	d := serve(t, 2)
	succeed(t, os.WriteFile(d.paths[0]+"/lock", nil, 0o644), os.WriteFile(d.paths[0]+"/data", make([]byte, 8192), 0o644))
	writer, reader := openFor(t, d.paths[0]+"/lock", os.O_RDWR), openFor(t, d.paths[1]+"/lock", os.O_RDWR)
	data := openFor(t, d.paths[0]+"/data", os.O_WRONLY)
	mapped := mapShared(t, openFor(t, d.paths[1]+"/data", os.O_RDONLY), 8192, unix.PROT_READ)
	for n := range byte(20) {
		succeed(t, underLock(writer, 0, 0, func() {
			_, err := data.WriteAt([]byte{n}, 5000)
			succeed(t, err)
		}))
		succeed(t, underLock(reader, 0, 0, func() {
			if mapped[5000] != n {
				t.Fatalf("the mapping has %d, want %d", mapped[5000], n)
			}
		}))
	}
}

// Each fault reads ahead, so a few scattered ones bring more pages than twins are kept for.
func TestAScatteredReadUnderALockLosesNoRecord(t *testing.T) {
	const size, at = 64 << 20, 63 << 20
	d := serve(t, 2)
	succeed(t, os.WriteFile(d.paths[0]+"/f", nil, 0o644), os.Truncate(d.paths[0]+"/f", size))
	f, g := openFor(t, d.paths[0]+"/f", os.O_RDWR), openFor(t, d.paths[1]+"/f", os.O_RDWR)
	here, there := mapShared(t, f, size, unix.PROT_READ|unix.PROT_WRITE), mapShared(t, g, size, unix.PROT_READ|unix.PROT_WRITE)
	succeed(t, underLock(f, at, 1, func() {
		for off := 0; off < at; off += 2 << 20 {
			if here[off] != 0 {
				t.Fatal("a hole has bytes")
			}
		}
		here[at] = 'a'
		succeed(t, underLock(g, at+1, 1, func() { there[at+1] = 'b' }))
	}))
	succeed(t, underLock(g, 0, 0, func() {
		if got := string(there[at : at+2]); got != "ab" {
			t.Errorf("the page has %q", got)
		}
	}))
}

// Stored one by one, these changes would outlast the unlock's deadline.
func TestManySmallChangesWithinALock(t *testing.T) {
	const size = 1 << 20
	d := serve(t, 2)
	want := make([]byte, size)
	succeed(t, os.WriteFile(d.paths[0]+"/f", want, 0o644))
	f := openFor(t, d.paths[0]+"/f", os.O_RDWR)
	openFor(t, d.paths[1]+"/f", os.O_RDWR)
	here := mapShared(t, f, size, unix.PROT_READ|unix.PROT_WRITE)
	succeed(t, underLock(f, 0, size, func() {
		for n := 0; n < size; n += 8 {
			here[n]++
			want[n]++
		}
	}))
	got, err := os.ReadFile(d.paths[1] + "/f")
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("the other machine reads other bytes, or fails: %v", err)
	}
}

// awaitCached reads a mapped file until all its pages stay.
func awaitCached(t *testing.T, f *os.File, mapped []byte) {
	for began := time.Now(); time.Since(began) < time.Minute; {
		_, err := f.ReadAt(make([]byte, len(mapped)), 0)
		succeed(t, err)
		time.Sleep(time.Second)
		pages := make([]byte, len(mapped)/os.Getpagesize())
		_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])), uintptr(len(mapped)), uintptr(unsafe.Pointer(&pages[0])))
		if errno == 0 && !bytes.Contains(pages, []byte{0}) {
			return
		}
	}
	t.Fatal("the file does not stay cached")
}

func TestACachedPageUndoesNoUnlockedWrite(t *testing.T) {
	const size = 16 << 20
	d := serve(t, 2)
	succeed(t, os.WriteFile(d.paths[0]+"/f", nil, 0o644), os.Truncate(d.paths[0]+"/f", size))
	f, g := openFor(t, d.paths[0]+"/f", os.O_RDWR), openFor(t, d.paths[1]+"/f", os.O_RDWR)
	here := mapShared(t, f, size, unix.PROT_READ|unix.PROT_WRITE)
	succeed(t, underLock(f, 0, 1, func() {
		awaitCached(t, f, here)
		here[0] = 'a'
		_, err := g.WriteAt([]byte("b"), 1)
		succeed(t, err, g.Sync())
	}))
	got, err := os.ReadFile(d.paths[1] + "/f")
	succeed(t, err)
	if string(got[:2]) != "ab" {
		t.Errorf("the page has %q", got[:2])
	}
}

// The page is changed without a twin, and must be stored before the other machine gets its lock.
func TestARecordLockKeepsThePageCache(t *testing.T) {
	const size = 16 << 20
	d := serve(t, 2)
	succeed(t, os.WriteFile(d.paths[0]+"/f", nil, 0o644), os.Truncate(d.paths[0]+"/f", size))
	f, g := openFor(t, d.paths[0]+"/f", os.O_RDWR), openFor(t, d.paths[1]+"/f", os.O_RDWR)
	here, there := mapShared(t, f, size, unix.PROT_READ|unix.PROT_WRITE), mapShared(t, g, size, unix.PROT_READ|unix.PROT_WRITE)
	succeed(t, underLock(f, 0, 1, func() {
		awaitCached(t, f, here)
		here[0] = 'a'
		succeed(t, underLock(g, 1, 1, func() { there[1] = 'b' }))
		here[2] = 'c'
	}))
	succeed(t, underLock(g, 0, 0, func() {
		if got := string(there[:3]); got != "abc" {
			t.Errorf("the page has %q", got)
		}
	}))
}

// Another thread may release the lock of an open file, as this one does.
func TestLocksOfOpenFilesHaveNoDeadlock(t *testing.T) {
	d := serve(t, 1)
	succeed(t, os.WriteFile(d.paths[0]+"/f", nil, 0o644))
	f, g := openFor(t, d.paths[0]+"/f", os.O_RDWR), openFor(t, d.paths[0]+"/f", os.O_RDWR)
	waits := make(chan error, 2)
	succeed(t, underLock(f, 0, 1, func() {
		succeed(t, underLock(g, 1, 1, func() {
			go func() { waits <- underLock(f, 1, 1, func() {}) }()
			go func() { waits <- underLock(g, 0, 1, func() {}) }()
			time.Sleep(300 * time.Millisecond)
		}))
	}))
	succeed(t, <-waits, <-waits)
}
