package fuse_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/fuse"
)

// cacheModes are the ways in which two mounts may cache.
var cacheModes = map[string][]string{
	"default": {notCalm}, "uncached": {uncached}, "lazy mtime": {lazyMtimeEnv + "=1"}, "one volume": {one},
}

// lockKinds lock a whole file, or unlock it.
var lockKinds = map[string]func(f *os.File, lock bool) error{
	"fcntl": func(f *os.File, lock bool) error { return rangeLock(f, unix.F_SETLKW, lock) },
	"OFD":   func(f *os.File, lock bool) error { return rangeLock(f, unix.F_OFD_SETLKW, lock) },
	"flock": func(f *os.File, lock bool) error {
		how := map[bool]int{true: unix.LOCK_EX, false: unix.LOCK_UN}[lock]
		return uninterrupted(func() error { return unix.Flock(int(f.Fd()), how) })
	},
}

func rangeLock(f *os.File, command int, lock bool) error {
	l := unix.Flock_t{Type: map[bool]int16{true: unix.F_WRLCK, false: unix.F_UNLCK}[lock]}
	return uninterrupted(func() error { return unix.FcntlFlock(f.Fd(), command, &l) })
}

func uninterrupted(call func() error) error {
	for {
		if err := call(); err != unix.EINTR {
			return err
		}
	}
}

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func openFor(t *testing.T, path string, flags int) *os.File {
	t.Helper()
	f, err := os.OpenFile(path, flags, 0o644)
	succeed(t, err)
	t.Cleanup(func() { f.Close() })
	return f
}

// replaceContent makes data the content of a file, and leaves its mtime as it was.
func replaceContent(t *testing.T, f *os.File, data []byte) {
	t.Helper()
	_, err := f.WriteAt(data, 0)
	succeed(t, err, f.Truncate(int64(len(data))), os.Chtimes(f.Name(), time.Time{}, time.Unix(1e9, 0)))
}

// expectContent first looks at a file in ways that send no GETATTR, as if the kernel had discarded
// its reply, and then in the usual ones.
func expectContent(t *testing.T, f *os.File, want []byte) {
	t.Helper()
	var known unix.Statx_t
	succeed(t, unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH|unix.AT_STATX_DONT_SYNC, unix.STATX_SIZE, &known))
	if known.Size != uint64(len(want)) {
		t.Fatalf("the kernel knows %d bytes of %d", known.Size, len(want))
	}
	mapped, err := unix.Mmap(int(f.Fd()), 0, len(want), unix.PROT_READ, unix.MAP_SHARED)
	succeed(t, err)
	defer unix.Munmap(mapped)
	if !bytes.Equal(mapped, want) {
		t.Fatalf("a new mapping has %q to %q, want %q", mapped[0], mapped[len(want)-1], want[0])
	}
	end, err := f.Seek(0, io.SeekEnd)
	got := make([]byte, 1<<16)
	n, _ := f.ReadAt(got, 0)
	if err != nil || end != int64(len(want)) || !bytes.Equal(got[:n], want) {
		t.Fatalf("the end is at %d (%v), and read gives %d bytes of %q; want %d of %q", end, err, n, got[0], len(want), want[0])
	}
}

// After a lock or an open, the kernel has all that the last holder wrote.
func TestLocksAndOpensRefreshTheKernel(t *testing.T) {
	sizes := []int{100, 100, 200, 10_000, 10_000, 5000, 50, 4096, 8192}
	for mode, env := range cacheModes {
		t.Run(mode, func(t *testing.T) {
			d := serve(t, 2, env...)
			run := func(name string, handOver func(t *testing.T, from, to *os.File) *os.File) {
				t.Run(name, func(t *testing.T) {
					var files [2]*os.File
					for n := range files {
						files[n] = openFor(t, filepath.Join(d.paths[n], name), os.O_RDWR|os.O_CREATE)
					}
					for step, size := range sizes {
						data := bytes.Repeat([]byte{byte('a' + step)}, size)
						replaceContent(t, files[0], data)
						expectContent(t, handOver(t, files[0], files[1]), data)
					}
				})
			}
			for name, lock := range lockKinds {
				run(name, func(t *testing.T, from, to *os.File) *os.File {
					succeed(t, lock(from, true), lock(from, false), lock(to, true), lock(to, false))
					return to
				})
			}
			run("open", func(t *testing.T, from, to *os.File) *os.File {
				succeed(t, from.Sync())
				return openFor(t, to.Name(), os.O_RDWR)
			})
		})
	}
}

// stress repeats steps side by side for a short time, until one fails.
func stress(t *testing.T, steps ...func() error) {
	var all sync.WaitGroup
	end := time.Now().Add(keptTime())
	for _, step := range steps {
		all.Go(func() {
			for time.Now().Before(end) && !t.Failed() {
				if err := step(); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
}

// Two machines count under a lock in a file that changes its size, while other threads make the
// kernel discard replies.
func TestLockedCounter(t *testing.T) {
	d := serve(t, 2, notCalm)
	content := func(n int64) []byte { return bytes.Repeat(fmt.Appendf(nil, "%9d\n", n), int(1+n*337%900)) }
	succeed(t, os.WriteFile(filepath.Join(d.paths[0], "f"), content(0), 0o644))
	var count atomic.Int64
	var steps []func() error
	for _, mount := range d.paths {
		f, got := openFor(t, filepath.Join(mount, "f"), os.O_RDWR), make([]byte, 10_000)
		steps = append(steps, func() (err error) {
			if err := lockKinds["OFD"](f, true); err != nil {
				return err
			}
			defer func() { err = errors.Join(err, lockKinds["OFD"](f, false)); time.Sleep(time.Millisecond) }()
			n, _ := f.ReadAt(got, 0)
			if want := content(count.Load()); !bytes.Equal(got[:n], want) {
				return fmt.Errorf("the holder reads %d bytes of %q, want %d of %q", n, got[:10], len(want), want[:10])
			}
			next := content(count.Add(1))
			_, err = f.WriteAt(next, 0)
			return errors.Join(err, f.Truncate(int64(len(next))))
		}, func() error {
			_, _ = f.ReadAt(make([]byte, 10_000), 0) // without the lock it may see any state
			_, err := f.Stat()
			return err
		})
	}
	stress(t, steps...)
	t.Logf("counted to %d", count.Load())
}

// Readers of a file that grows get all that was synced before they opened it, and no zeros.
func TestGrowingFileHasNoZeros(t *testing.T) {
	for name, writerAt := range map[string]int{"another machine": 1, "this machine": 0} {
		t.Run(name, func(t *testing.T) {
			d := serve(t, 2, notCalm)
			path := filepath.Join(d.paths[0], "log")
			writer := openFor(t, filepath.Join(d.paths[writerAt], "log"), os.O_WRONLY|os.O_APPEND|os.O_CREATE)
			early := openFor(t, path, os.O_RDONLY) // reads through the kernel's pages
			var synced atomic.Int64
			tail := func(f *os.File, least int64) error {
				got, from := make([]byte, 4096), max(0, least-100)
				n, err := unix.Pread(int(f.Fd()), got, from)
				if err != nil || from+int64(n) < least || bytes.IndexByte(got[:n], 0) >= 0 {
					return fmt.Errorf("%d bytes were synced; at %d: %q, %v", least, from, got[:max(n, 0)], err)
				}
				return nil
			}
			reopen := func(flags int) func() error {
				return func() error {
					least := synced.Load()
					f, err := os.OpenFile(path, flags, 0)
					if err != nil {
						return err
					}
					return errors.Join(tail(f, least), f.Close())
				}
			}
			follow := func() error { return tail(early, synced.Load()) }
			stress(t, follow, follow, follow, reopen(os.O_RDONLY), reopen(os.O_RDWR), func() error {
				_, err := os.Stat(path)
				return err
			}, func() error {
				n, err := writer.WriteString("one line\n")
				defer synced.Add(int64(n))
				return errors.Join(err, writer.Sync())
			})
			t.Logf("%d bytes", synced.Load())
		})
	}
}

// Programs that open a file which another machine keeps rewriting may find it short, but find no
// zeros.
func TestRewrittenFileHasNoZeros(t *testing.T) {
	if !fuse.ReadsPastPages() {
		t.Skip("needs Linux 6.6")
	}
	d := serve(t, 2, notCalm)
	size := 0
	write := func() error {
		size = (size+1237)%9000 + 1
		return os.WriteFile(filepath.Join(d.paths[1], "f"), bytes.Repeat([]byte{'x'}, size), 0o644)
	}
	read := func() error {
		got, err := os.ReadFile(filepath.Join(d.paths[0], "f"))
		if at := bytes.IndexByte(got, 0); at >= 0 {
			return fmt.Errorf("a zero at %d of %d bytes", at, len(got))
		}
		return err
	}
	succeed(t, write(), read(), write(), read())
	stress(t, write, read, read, read, read)
}

// Equal size and mtime do not mean equal bytes: tools can set the mtime back.
func TestOverwriteThatKeepsTheMtime(t *testing.T) {
	for name, env := range cacheModes {
		t.Run(name, func(t *testing.T) {
			d := serve(t, 2, env...)
			here, there := filepath.Join(d.paths[0], "f"), filepath.Join(d.paths[1], "f")
			overwrite := func(data []byte) {
				f := openFor(t, there, os.O_WRONLY|os.O_CREATE)
				_, err := f.Write(data)
				succeed(t, err, f.Sync(), f.Close(), os.Chtimes(there, time.Time{}, time.Unix(1e9, 0)))
			}
			got := make([]byte, 100_000)
			overwrite(got)
			held := openFor(t, here, os.O_RDONLY)
			for round := range byte(3) {
				want := bytes.Repeat([]byte{round}, len(got))
				if round > 0 {
					overwrite(want)
				}
				if _, err := held.ReadAt(got, 0); err != nil || !bytes.Equal(got, want) {
					t.Fatalf("after overwrite %d, the open descriptor reads %d: %v", round, got[0], err)
				}
			}
		})
	}
}
