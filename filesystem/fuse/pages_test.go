package fuse_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/seedtest"
)

// A file that is opened again unchanged is read from the kernel's pages; what was closed anywhere
// is seen by the next open.
func TestPagesAreKept(t *testing.T) {
	for _, mode := range []struct {
		name string
		env  []string
	}{{"leases", []string{uncached}}, {"no leases", []string{noLeases}}, {"one volume", []string{one}}} {
		t.Run(mode.name, func(t *testing.T) {
			d := serve(t, 2, mode.env...)
			at := func(n int) string { return filepath.Join(d.paths[n], "f") }
			seed := seedtest.One(t)
			rng := rand.New(rand.NewPCG(seed, 1))
			content := make([]byte, 100_000)
			f, err := os.Create(at(1))
			if err != nil {
				t.Fatal(err)
			}
			if _, err := f.Write(content); err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(f.Sync(), f.Close()); err != nil {
				t.Fatal(err)
			}
			check := func(n, step int) {
				t.Helper()
				got, err := os.ReadFile(at(n))
				if err != nil {
					t.Fatal(err)
				}
				if !bytes.Equal(got, content) {
					t.Fatalf("step %d: mount %d reads old bytes", step, n)
				}
			}
			check(0, -1)
			if all := d.requests(func() { check(0, -1) }); all["READ"] != 0 {
				t.Errorf("read again: %v", all)
			}
			for step := range 150 {
				by := rng.IntN(2)
				switch rng.IntN(4) {
				case 0: // as long as before
					for i := range content {
						content[i] = byte(step + i)
					}
					if err := os.WriteFile(at(by), content, 0o644); err != nil {
						t.Fatal(err)
					}
				case 1:
					f, err := os.OpenFile(at(by), os.O_RDWR, 0)
					if err != nil {
						t.Fatal(err)
					}
					off := rng.IntN(len(content) - 10)
					copy(content[off:], "0123456789")
					if _, err := f.WriteAt(content[off:off+10], int64(off)); err != nil {
						t.Fatal(err)
					}
					if err := f.Close(); err != nil {
						t.Fatal(err)
					}
				}
				check(rng.IntN(2), step)
			}
		})
	}
}

// Many read single pages of a file, through all mounts, while it is rewritten, cut and lengthened
// through one or the other: whoever opens it sees what was closed before.
func TestPagesAreNeverOld(t *testing.T) {
	for _, mode := range []struct {
		name string
		env  []string
	}{{"two nodes", []string{notCalm}}, {"one node", []string{one, notCalm}}} {
		t.Run(mode.name, func(t *testing.T) {
			d := serve(t, 2, mode.env...)
			at := func(n int) string { return filepath.Join(d.paths[n], "f") }
			seed := seedtest.One(t)
			const page, pages = 4096, 96
			var lock sync.RWMutex // writers change the file and version, checkers look
			var version uint64
			write := func(r *rand.Rand, by int) error {
				lock.Lock()
				defer lock.Unlock()
				version++
				b := bytes.Repeat(binary.LittleEndian.AppendUint64(nil, version), page*pages/8)
				flags := os.O_WRONLY | os.O_CREATE
				switch r.IntN(3) {
				case 0:
					flags |= os.O_TRUNC
				case 1:
					if err := os.Truncate(at(by), int64(r.IntN(page*pages))); err != nil && version > 1 {
						return err
					}
				}
				f, err := os.OpenFile(at(by), flags, 0o644)
				if err != nil {
					return err
				}
				_, err = f.Write(b)
				return errors.Join(err, f.Close())
			}
			check := func(r *rand.Rand, by int) error {
				lock.RLock()
				defer lock.RUnlock()
				f, err := os.Open(at(by))
				if err != nil {
					return err
				}
				defer f.Close()
				unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_RANDOM)
				b := make([]byte, page)
				for range 20 {
					n := r.IntN(pages)
					if _, err := f.ReadAt(b, int64(n*page)); err != nil {
						return fmt.Errorf("page %d: %w", n, err)
					}
					for i := 0; i < page; i += 8 {
						if got := binary.LittleEndian.Uint64(b[i:]); got != version {
							return fmt.Errorf("mount %d, page %d, byte %d: version %d, want %d", by, n, i, got, version)
						}
					}
				}
				return nil
			}
			if err := write(rand.New(rand.NewPCG(seed, 0)), 0); err != nil {
				t.Fatal(err)
			}
			var all sync.WaitGroup
			var checks atomic.Int64
			end := time.Now().Add(keptTime())
			run := func(n uint64, fn func(r *rand.Rand)) {
				r := rand.New(rand.NewPCG(seed, n))
				all.Go(func() {
					for time.Now().Before(end) && !t.Failed() {
						fn(r)
					}
				})
			}
			run(1, func(r *rand.Rand) {
				if err := write(r, r.IntN(2)); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Duration(r.IntN(20)) * time.Millisecond)
			})
			for n := range 3 {
				run(uint64(2+n), func(r *rand.Rand) {
					if err := check(r, r.IntN(2)); err != nil {
						t.Error(err)
					}
					checks.Add(1)
				})
			}
			for by := range 2 { // reads that nobody looks at, so that answers are on their way at any moment
				f, err := os.Open(at(by))
				if err != nil {
					t.Fatal(err)
				}
				defer f.Close()
				unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_RANDOM)
				run(uint64(10+by), func(r *rand.Rand) {
					_, _ = f.ReadAt(make([]byte, page), int64(r.IntN(pages)*page)) // may be short
				})
			}
			all.Wait()
			t.Logf("%d versions, %d checks", version, checks.Load())
		})
	}
}

// TestWritesPastThePages writes a file through descriptors that only write, or append, while others
// read it through theirs, on the same machine, at all times: what a write has answered is what the
// next read sees.
func TestWritesPastThePages(t *testing.T) {
	for _, mode := range []struct {
		name  string
		flags int
	}{{"write", os.O_WRONLY}, {"append", os.O_WRONLY | os.O_APPEND}} {
		t.Run(mode.name, func(t *testing.T) {
			d := serve(t, 1)
			path := filepath.Join(d.paths[0], "f")
			seed := seedtest.One(t)
			const size = 8 << 12
			if err := os.WriteFile(path, make([]byte, size), 0o644); err != nil {
				t.Fatal(err)
			}
			var all sync.WaitGroup
			end := time.Now().Add(keptTime())
			for n := range 3 {
				r := rand.New(rand.NewPCG(seed, uint64(n)))
				f, err := os.Open(path)
				if err != nil {
					t.Fatal(err)
				}
				defer f.Close()
				all.Go(func() {
					for time.Now().Before(end) && !t.Failed() {
						_, _ = f.ReadAt(make([]byte, 100), r.Int64N(size)) // nobody looks at it
					}
				})
			}
			w, err := os.OpenFile(path, mode.flags, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer w.Close()
			f, err := os.Open(path)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			r := rand.New(rand.NewPCG(seed, 100))
			var writes int
			var length int64 = size
			for ; time.Now().Before(end); writes++ {
				b := bytes.Repeat([]byte{byte(writes%255 + 1)}, 1+r.IntN(3<<12))
				off := r.Int64N(size - 3<<12)
				if mode.flags&os.O_APPEND != 0 {
					if length > size {
						if err := os.Truncate(path, size/2+off); err != nil {
							t.Fatal(err)
						}
						length = size/2 + off
					}
					off = length
					_, err = w.Write(b)
				} else {
					_, err = w.WriteAt(b, off)
				}
				if err != nil {
					t.Fatal(err)
				}
				length = max(length, off+int64(len(b)))
				got := make([]byte, len(b))
				if _, err := f.ReadAt(got, off); err != nil {
					t.Fatal(err)
				}
				if !bytes.Equal(got, b) {
					at := slices.IndexFunc(got, func(c byte) bool { return c != b[0] })
					t.Fatalf("write %d: %d bytes at %d: byte %d is %d, want %d", writes, len(b), off, at, got[at], b[0])
				}
			}
			all.Wait()
			t.Logf("%d writes", writes)
		})
	}
}

// A program's own writes leave the file's pages in the cache. stat still shows them, and what
// another mount writes is still read.
func TestOwnWritesKeepPages(t *testing.T) {
	for name, env := range map[string][]string{"two nodes": nil, "one node": {one}} {
		t.Run(name, func(t *testing.T) {
			d := serve(t, 2, env...)
			const page, pages = 8 << 10, 256
			check := func(_ int, err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			var files [2]*os.File
			for n := range files {
				f, err := os.OpenFile(filepath.Join(d.paths[n], "table"), os.O_RDWR|os.O_CREATE, 0o644)
				check(0, err)
				defer f.Close()
				files[n] = f
			}
			want, got := make([]byte, page*pages), make([]byte, page*pages)
			check(files[0].Write(want))
			step := func(by, n int) {
				t.Helper()
				at := want[n*page:][:page]
				at[0]++
				check(files[by].WriteAt(at, int64(n*page)))
				if by == 1 || n%4 == 0 {
					check(0, files[by].Sync())
				}
				check(files[0].WriteAt(want[:page], 0))
				check(files[0].ReadAt(got, 0))
				if !bytes.Equal(got, want) {
					t.Fatalf("old bytes after mount %d wrote page %d", by, n)
				}
			}
			step(0, 4)
			step(0, 8)
			if all := d.requests(func() {
				for n := range 20 {
					step(0, n)
				}
			}); all["READ"] >= 20 {
				t.Errorf("20 writes between reads: %v", all)
			}
			for n := 1; n < 10; n++ {
				began := time.Now()
				step(0, n)
				if info, err := files[0].Stat(); err != nil || info.ModTime().Before(began) {
					t.Errorf("stat after a write at %v: %v, %v", began, info, err)
				}
				step(0, n)
				step(1, 100+n)
			}
		})
	}
}

// After the last write, reads soon need no request. Many cached pages survive that.
func TestReadsRestAfterWrites(t *testing.T) {
	const page, size, reads = 8 << 10, 16 << 20, 1000
	d := serve(t, 1)
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(d.paths[0], "table")
	all, want, got := make([]byte, size), make([]byte, page), make([]byte, page)
	check(nil, os.WriteFile(path, all, 0o644))
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	check(nil, err)
	defer f.Close()
	check(nil, f.Sync())
	write := func() {
		want[0]++
		check(f.WriteAt(want, 0))
	}
	read := func() {
		if check(f.ReadAt(got, 0)); !bytes.Equal(got, want) {
			t.Fatalf("read byte %d, want %d", got[0], want[0])
		}
	}
	checks := func() int {
		return int(d.requests(func() {
			for range reads {
				read()
			}
		})["GETATTR"])
	}
	rest := func() { // starts a nudge, and waits for it
		for range 50 {
			read()
		}
		fd, err := unix.Dup(int(f.Fd()))
		check(nil, errors.Join(err, unix.Close(fd)))
	}
	write()
	read()
	write()
	if n := checks(); n > reads/2 {
		t.Errorf("with one cached page, %d reads sent %d GETATTRs", reads, n)
	}
	check(f.ReadAt(all, 0))
	write()
	check(f.Stat())
	write()
	rest()
	if n := checks(); n > reads/2 {
		t.Errorf("after a stat, %d reads sent %d GETATTRs", reads, n)
	}
	check(f.ReadAt(all, 0))
	write()
	rest()
	if n := checks(); n > reads/2 {
		t.Errorf("with all pages cached, %d reads sent %d GETATTRs", reads, n)
	}
	if sent := d.requests(func() { check(f.ReadAt(all, 0)) }); sent["READ"] > size>>20/4 {
		t.Errorf("the cached pages were dropped: %v", sent)
	}
}

const lazyMtimeEnv = "HONEYANT_TEST_LAZY_MTIME"

// With LazyMtime, reads between writes need no request. Bytes stay coherent, and close shows the
// true mtime.
func TestLazyMtime(t *testing.T) {
	d := serve(t, 2, lazyMtimeEnv+"=1")
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	open := func(mount, flags int) *os.File {
		f, err := os.OpenFile(filepath.Join(d.paths[mount], "table"), flags, 0o644)
		check(f, err)
		t.Cleanup(func() { f.Close() })
		return f
	}
	writer, reader := open(0, os.O_RDWR|os.O_CREATE), open(0, os.O_RDONLY)
	want, got := make([]byte, 1<<20), make([]byte, 2)
	check(writer.Write(want))
	check(nil, writer.Sync())
	work := func() {
		for range 5 {
			want[0]++
			check(writer.WriteAt(want[:1], 0))
			for range 200 {
				if check(reader.ReadAt(got, 0)); !bytes.Equal(got, want[:2]) {
					t.Fatalf("read %v, want %v", got, want[:2])
				}
			}
		}
	}
	if all := d.requests(work); all["GETATTR"] > 500 {
		t.Errorf("1,000 reads between 5 writes: %v", all)
	}
	want[1] = 7
	check(open(1, os.O_WRONLY|os.O_SYNC).WriteAt(want[1:2], 1))
	if check(reader.ReadAt(got, 0)); got[1] != 7 {
		t.Error("another mount's write is not read")
	}
	work()
	began := time.Now()
	work()
	check(nil, writer.Close())
	if info, err := reader.Stat(); err != nil || info.ModTime().Before(began) {
		t.Errorf("stat after the close: %v, %v", info, err)
	}
}

// The kernel writes mapped pages back in the background. O_TRUNC cuts off the old ones, and keeps
// those that change later.
func TestTruncatingOpenOutlastsWriteback(t *testing.T) {
	const size = 256 << 10
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	d := serve(t, 2)
	path := filepath.Join(d.paths[0], "f")
	f, err := os.Create(path)
	must(err)
	defer f.Close()
	must(f.Truncate(size))
	pages, err := unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	must(err)
	defer unix.Munmap(pages)
	for round := range 40 {
		must(f.Truncate(size))
		for at := 0; at < size; at += 2 * os.Getpagesize() { // a request for each page
			pages[at] = 1
		}
		must(unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE))
		empty, err := os.OpenFile(path, os.O_RDWR|os.O_TRUNC, 0)
		must(err)
		want := make([]byte, round%2*size)
		if len(want) > 0 {
			_, err = empty.WriteAt([]byte{3}, size-1)
			must(err)
			pages[0], want[0], want[size-1] = 2, 2, 3
		}
		must(errors.Join(f.Sync(), empty.Close()))
		got, err := os.ReadFile(filepath.Join(d.paths[1], "f"))
		must(err)
		if !bytes.Equal(got, want) {
			t.Fatalf("round %d: %d bytes, %d of them from before O_TRUNC; want %d", round, len(got), bytes.Count(got, []byte{1}), len(want))
		}
	}
}
