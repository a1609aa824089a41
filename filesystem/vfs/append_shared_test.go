package vfs_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

// sharedLog is a file that both rivals have open for appending.
type sharedLog struct {
	*rivals
	f, g    *vfs.File // of a and b
	written []byte
}

func withSharedLog(t *testing.T, name string, test func(*sharedLog)) {
	withRivals(t, name, func(r *rivals) {
		flags := vfs.OpenFlags{Read: true, Write: true, Append: true}
		closeFile(r, create(r, r.a, "log"))
		l := &sharedLog{rivals: r, f: open(r, r.a, "log", flags), g: open(r, r.b, "log", flags)}
		defer l.f.Release(bg, 0)
		defer l.g.Release(bg, 0)
		r.c.SlowCommits(logCommit)
		test(l)
	})
}

const logCommit = 10 * time.Millisecond

// add appends lines.
func (l *sharedLog) add(f *vfs.File, lines int) {
	for range lines {
		line := fmt.Appendln(nil, len(l.written))
		write(l, f, line, 0)
		l.written = append(l.written, line...)
	}
}

// has checks what the second machine sees.
func (l *sharedLog) has(want []byte) {
	l.Helper()
	a, err := l.b.GetAttr(bg, l.g.Ino())
	l.ok(err)
	if got := readAll(l.T, l.g); !bytes.Equal(got, want) || a.Size != uint64(len(want)) {
		l.Fatalf("the log has the size %d and the bytes %q, want %q", a.Size, got, want)
	}
}

// However long a machine has appended alone, each line is durable on return.
func TestAppendsToASharedLog(t *testing.T) {
	withSharedLog(t, "are visible on return", func(l *sharedLog) {
		for range 90 { // until the file has too many extents for a lease
			l.add(l.f, 5)
			l.has(l.written)
		}
	})
	for _, lines := range []int{1, 4, 5, 8, 100} {
		withSharedLog(t, fmt.Sprint("outlive a silence/", lines), func(l *sharedLog) {
			l.add(l.f, lines)
			l.cutOff()
			l.has(l.written)
			l.add(l.g, 1)
			l.cut.Store(false)
			l.add(l.f, lines)
			l.ok(l.f.Fsync(bg, false))
			l.has(l.written)
		})
	}
	withSharedLog(t, "wait out a silence, and overwrite nothing", func(l *sharedLog) {
		write(l, l.f, make([]byte, 2*honeyant.InlineLimit), 0)
		l.add(l.f, 20)
		early := slices.Concat(make([]byte, 2*honeyant.InlineLimit), l.written)
		l.cutOff()
		appended := make(chan error)
		go func() {
			_, err := l.f.WriteAt(bg, []byte("late"), 0, vfs.WriteFlags{})
			appended <- err
		}()
		write(l, l.g, []byte("other"), 0)
		l.cut.Store(false)
		l.ok(<-appended)
		l.has(append(early, "otherlate"...))
	})
}

// Machines append in bursts, with long pauses.
func TestAppendersLoseNoLine(t *testing.T) {
	withSharedLog(t, "bursts", func(l *sharedLog) {
		const bursts, lines = 12, 40
		var all sync.WaitGroup
		for n, f := range []*vfs.File{l.f, l.g} {
			all.Go(func() {
				chance := rand.New(rand.NewPCG(uint64(n), 1))
				start := time.Now()
				for i := range bursts * lines {
					if i%lines == 0 {
						time.Sleep(time.Until(start.Add(time.Duration(i/lines)*62*time.Second + time.Duration(chance.IntN(300))*time.Millisecond)))
					}
					write(l, f, []byte{byte(n), byte(i)}, 0)
					time.Sleep(time.Duration(chance.IntN(5)) * time.Millisecond)
				}
				l.ok(f.Flush(bg, 0))
			})
		}
		all.Wait()
		_, err := l.b.GetAttr(bg, l.g.Ino())
		l.ok(err)
		var seen [2]int
		for line := range slices.Chunk(readAll(l.T, l.g), 2) {
			if line[1] != byte(seen[line[0]]) {
				l.Fatalf("line %v follows %v", line, seen)
			}
			seen[line[0]]++
		}
		if seen != [2]int{bursts * lines, bursts * lines} {
			l.Errorf("lines of each machine: %v", seen)
		}
	})
}
