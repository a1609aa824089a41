package fuse_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/seedtest"
)

// A database that opens its tables for each connection keeps their pages. stat shows each write.
func TestPagesOutlastStatAndOpen(t *testing.T) {
	const page, size, rounds = 8 << 10, 8 << 20, 20
	d := serve(t, 2)
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(d.paths[0], "table")
	want, got := make([]byte, size), make([]byte, size)
	f, err := os.Create(path)
	check(nil, err)
	check(f.Write(want))
	check(nil, f.Sync())
	created, err := f.Stat()
	check(nil, errors.Join(err, f.Close()))
	var last os.FileInfo
	connect := func(round int) {
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		check(nil, err)
		began := time.Now()
		want[round*page]++
		check(f.WriteAt(want[round*page:][:page], int64(round*page)))
		for range round % 3 * 50 {
			check(f.ReadAt(got[:page], 0))
		}
		if check(f.ReadAt(got, 0)); !bytes.Equal(got, want) {
			t.Fatalf("round %d: old bytes", round)
		}
		if round%2 == 0 {
			check(nil, f.Sync())
		}
		check(nil, f.Close())
		if last, err = os.Stat(path); err != nil || last.ModTime().Before(began) {
			t.Fatalf("stat after a write at %v: %v, %v", began, last, err)
		}
	}
	connect(0)
	if all := d.requests(func() {
		for round := range rounds {
			connect(round)
		}
	}); all["READ"] >= rounds*size>>20/4 {
		t.Errorf("%d connections: %v", rounds, all)
	}
	other, err := os.Stat(filepath.Join(d.paths[1], "table"))
	check(nil, err)
	atime := func(info os.FileInfo) syscall.Timespec { return info.Sys().(*syscall.Stat_t).Atim }
	if atime(other) != atime(created) || atime(last) != atime(created) {
		t.Errorf("the atime went from %v to %v, and to %v elsewhere", atime(created), atime(last), atime(other))
	}
}

// A large file is mostly written through its pages, and at times in every other way. Meanwhile
// others read it and stat it. Each open sees all that was closed before.
func TestProtectedPagesAreNeverOld(t *testing.T) {
	for name, env := range map[string][]string{"two nodes": nil, "one node": {one}, "no leases": {noLeases}, "lazy": {lazyMtimeEnv + "=1"}} {
		t.Run(name, func(t *testing.T) {
			const size = 3 << 19
			d := serve(t, 2, env...)
			check := func(_ any, err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			at := func(n int) string { return filepath.Join(d.paths[n], "table") }
			seed := seedtest.One(t)
			r, want := rand.New(rand.NewPCG(seed, 1)), make([]byte, size)
			check(nil, os.WriteFile(at(0), want, 0o644))
			write := func(by, flags int) {
				f, err := os.OpenFile(at(by), flags, 0)
				check(nil, err)
				b, off := bytes.Repeat([]byte{byte(r.Uint32())}, 1+r.IntN(20_000)), r.IntN(len(want))
				if flags&os.O_APPEND != 0 {
					off = len(want)
					check(f.Write(b))
				} else {
					check(f.WriteAt(b, int64(off)))
				}
				want = append(want, b[copy(want[off:], b):]...)
				if flags == os.O_RDWR {
					for range r.IntN(2) * 40 {
						check(f.ReadAt(b[:1], 0))
					}
				}
				check(nil, f.Close())
			}
			var onlookers sync.WaitGroup
			defer onlookers.Wait()
			steps := 0
			for end := time.Now().Add(keptTime()); time.Now().Before(end); steps++ {
				if r.IntN(4) == 0 {
					onlookers.Go(func() {
						if f, err := os.Open(at(0)); err == nil {
							defer f.Close()
							for off := range int64(100) {
								_, _ = f.ReadAt(make([]byte, 100), off*size/100) // nobody looks at it
								_, _ = f.Stat()
							}
						}
					})
				}
				switch by := r.IntN(2); r.IntN(20) {
				case 0:
					write(by, os.O_WRONLY)
				case 1:
					write(by, os.O_WRONLY|os.O_APPEND)
				case 2:
					want = want[:min(len(want), size-r.IntN(10_000))]
					check(nil, os.Truncate(at(by), int64(len(want))))
				case 3:
					info, err := os.Stat(at(0))
					check(nil, err)
					write(1, os.O_RDWR)
					check(nil, os.Chtimes(at(1), time.Time{}, info.ModTime()))
				default:
					write(0, os.O_RDWR)
				}
				f, err := os.OpenFile(at(0), os.O_RDWR, 0)
				check(nil, err)
				got := make([]byte, len(want)+1)
				n, _ := f.ReadAt(got, 0)
				if check(nil, f.Close()); !bytes.Equal(got[:n], want) {
					t.Fatalf("step %d: old bytes among %d, want %d", steps, n, len(want))
				}
			}
			t.Logf("%d steps", steps)
		})
	}
}
