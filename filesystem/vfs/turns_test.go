package vfs_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta/lease"
)

// Machines that keep a file open and lock it again and again take turns: few locks reach the
// leader, each machine gets its share, and no count is lost.
func TestLocksInTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		var counts [3]int64
		var asked atomic.Int64
		var group sync.WaitGroup
		var v *vfs.Volume
		c.SlowCommits(time.Millisecond)
		start := time.Now().Add(time.Second)
		end := start.Add(2 * time.Second)
		for n := range counts {
			own, s := c.OpenLeased(t, nil)
			if v = own; n == 0 {
				closeFile(t, create(t, v, "count"))
			}
			f := open(t, own, "count", readWrite)
			group.Go(func() {
				time.Sleep(time.Until(start))
				for time.Now().Before(end) {
					began := time.Now()
					countOn(t, own, f)
					if took := time.Since(began); took > 300*time.Millisecond {
						t.Errorf("machine %d waited %v", n, took)
					}
					counts[n]++
					time.Sleep(100 * time.Microsecond)
				}
				closeFile(t, f)
				asked.Add(lockCalls(s))
			})
		}
		group.Wait()
		all := counts[0] + counts[1] + counts[2]
		f := open(t, v, "count", readWrite)
		defer closeFile(t, f)
		if n := int64(binary.BigEndian.Uint64(readAll(t, f))); n != all || slices.Min(counts[:]) < all/5 || asked.Load() > all/3 {
			t.Errorf("counted to %d in %v steps, with %d lock requests", n, counts, asked.Load())
		}
	})
}

// A turn takes no promise from a file that is open elsewhere.
func TestTurnInAFileThatIsOpenElsewhere(t *testing.T) {
	for name, last := range map[string]func(a *vfs.Volume, cut *atomic.Bool) error{
		"what was unlocked survives a crash": func(_ *vfs.Volume, cut *atomic.Bool) error { cut.Store(true); return nil },
		"it outlives its name": func(a *vfs.Volume, _ *atomic.Bool) error {
			return errors.Join(a.Unlink(bg, honeyant.RootIno, "count"), a.Sync(bg))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
				a, cut := wire(t, c)
				defer cut.Store(false)
				b, _ := c.OpenLeased(t, nil)
				closeFile(t, create(t, a, "count"))
				f, g := open(t, a, "count", readWrite), open(t, b, "count", readWrite)
				closeFile(t, create(t, a, "one")) // two changes, to hold the directory again
				closeFile(t, create(t, a, "two"))
				for range 10 {
					countOn(t, a, f)
				}
				if h := c.Leader.Holders(lease.OpenFile{Volume: honeyant.MainVolume, Ino: f.Ino()}); len(h) != 1 || !h[0].Exclusive {
					t.Fatalf("leases: %+v", h)
				}
				closeFile(t, f)
				if err := last(a, cut); err != nil {
					t.Fatal(err)
				}
				time.Sleep(5 * time.Second)
				if got := readAll(t, g); len(got) != 8 || binary.BigEndian.Uint64(got) != 10 {
					t.Errorf("the file has %x", got)
				}
				closeFile(t, g)
			})
		})
	}
}

// Machines that open a log for each line take turns in it. A reader that keeps it open prevents
// that, and must not slow them much.
func TestAppendsInTurns(t *testing.T) {
	const machines, lines, commit = 3, 1000, time.Millisecond
	for _, followed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
			reader, _ := c.OpenLeased(t, nil)
			closeFile(t, create(t, reader, "log"))
			limit := lines * commit * 3 / 4
			if followed {
				defer closeFile(t, open(t, reader, "log", readWrite))
				limit = 2 * machines * lines * commit
			}
			c.SlowCommits(commit)
			var group sync.WaitGroup
			start := time.Now().Add(time.Second)
			for n := range machines {
				v, _ := c.OpenLeased(t, nil)
				group.Go(func() {
					time.Sleep(time.Until(start))
					for i := range lines {
						f := open(t, v, "log", vfs.OpenFlags{Write: true, Append: true})
						if _, err := f.WriteAt(bg, []byte{byte(n), byte(i)}, 0, vfs.WriteFlags{}); err != nil {
							t.Error(err)
						}
						time.Sleep(50 * time.Microsecond)
						closeFile(t, f)
					}
				})
			}
			group.Wait()
			if took := time.Since(start); took > limit {
				t.Errorf("followed: %v: took %v of fake time, want at most %v", followed, took, limit)
			}
			f := open(t, reader, "log", readWrite)
			defer closeFile(t, f)
			var seen [machines]int
			for line := range slices.Chunk(readAll(t, f), 2) {
				if line[1] != byte(seen[line[0]]) {
					t.Fatalf("line %v follows %v", line, seen)
				}
				seen[line[0]]++
			}
			if seen != [machines]int{lines, lines, lines} {
				t.Errorf("lines of each machine: %v", seen)
			}
		})
	}
}

// A directory that was changed once, and then only lies on the path, stays shared.
func TestPathIsNotTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		a, _ := c.OpenLeased(t, nil)
		b, _ := c.OpenLeased(t, nil)
		mkdir(t, a, honeyant.RootIno, "work")
		for range 20 {
			for _, v := range []*vfs.Volume{b, a} {
				if _, err := v.Lookup(bg, honeyant.RootIno, "work"); err != nil {
					t.Fatal(err)
				}
			}
			if h := c.Leader.Holders(lease.OpenFile{Volume: honeyant.MainVolume, Ino: honeyant.RootIno}); len(h) == 1 && h[0].Exclusive {
				t.Fatalf("lookups took the root: %+v", h)
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
}

// A machine that makes one file whenever another has seen the last does not wait for further
// changes. One that makes many takes whole turns again.
func TestSingleChangesEndTheirTurnAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		c.SlowCommits(time.Millisecond)
		writer, _ := c.OpenLeased(t, nil)
		reader, _ := c.OpenLeased(t, nil)
		put := func(name string) { // without O_EXCL, which would wait for the leader
			_, f, err := writer.Create(bg, vfs.NewNode{Parent: honeyant.RootIno, Name: name, Mode: 0o644}, readWrite, false)
			if err != nil {
				t.Fatal(err)
			}
			closeFile(t, f)
			time.Sleep(100 * time.Microsecond)
		}
		see := func(name string) time.Duration {
			began := time.Now()
			if _, err := reader.Lookup(bg, honeyant.RootIno, name); err != nil {
				t.Error(err)
			}
			return time.Since(began)
		}
		var took []time.Duration
		for n := range 20 {
			put(fmt.Sprint("first", n)) // in fake time, this has the time of the grant
			put(fmt.Sprint("single", n))
			took = append(took, see(fmt.Sprint("single", n)))
			time.Sleep(100 * time.Microsecond)
		}
		if slices.Max(took[10:]) > 3*time.Millisecond {
			t.Errorf("the other machine waited %v", took)
		}
		var done atomic.Bool
		var looking sync.WaitGroup
		looking.Go(func() {
			for !done.Load() {
				see("single0")
				time.Sleep(350 * time.Microsecond)
			}
		})
		began := time.Now()
		for n := range 500 {
			put(fmt.Sprint("many", n))
		}
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("500 files took %v", took)
		}
		done.Store(true)
		looking.Wait()
	})
}

// A small file goes to the leader with its name. A larger one does not keep its directory waiting
// for the stores.
func TestANewFileIsVisibleAfterOneCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const commit = 10 * time.Millisecond
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		writer, _ := c.OpenLeased(t, nil)
		reader, _ := c.OpenLeased(t, nil)
		put := func(dir honeyant.Ino, name string, data []byte) {
			_, f, err := writer.Create(bg, vfs.NewNode{Parent: dir, Name: name, Mode: 0o644}, readWrite, false)
			if err != nil {
				t.Fatal(err)
			}
			write(t, f, data, 0)
			closeFile(t, f)
		}
		c.SlowCommits(commit)
		small := bytes.Repeat([]byte("x"), honeyant.InlineLimit)
		put(honeyant.RootIno, "small", small)
		put(honeyant.RootIno, "large", append(small, 'y')) // last, or the other would be its marker
		failWrites(c, honeyant.Unavailable)
		time.Sleep(100 * time.Millisecond) // the turn is over
		began := time.Now()
		got := readFile(t, reader, honeyant.RootIno, "small")
		if took := time.Since(began); took >= 2*commit || !bytes.Equal(got, small) {
			t.Errorf("read %d bytes after %v", len(got), took)
		}
		failWrites(c, nil)
		if got := readFile(t, reader, honeyant.RootIno, "large"); len(got) != len(small)+1 {
			t.Errorf("the large file has %d bytes", len(got))
		}
	})
}

// If another machine looks after each new file, the commit starts at the close.
func TestAnAwaitedFileIsCommittedAtItsClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const commit = 5 * time.Millisecond // so that the files follow each other within a turn
		c, writer, reader, d := settled(t)
		c.SlowCommits(commit)
		put := func(n int) {
			_, f, err := writer.Create(bg, vfs.NewNode{Parent: d, Name: fmt.Sprint(n), Mode: 0o644}, readWrite, false)
			if err != nil {
				t.Fatal(err)
			}
			write(t, f, pattern(honeyant.InlineLimit, n), 0)
			closeFile(t, f)
			time.Sleep(2 * commit)
		}
		for n := range 10 {
			if _, err := writer.GetAttr(bg, d); err != nil { // as the kernel does; it takes the lease
				t.Fatal(err)
			}
			if time.Sleep(time.Millisecond); n < 3 {
				put(-1 - n) // in fake time, this has the time of the grant
			}
			put(n)
			began := time.Now()
			if sees(t, reader, d, fmt.Sprint(n), pattern(honeyant.InlineLimit, n)); n > 5 && time.Since(began) >= commit {
				t.Errorf("file %d was visible after %v", n, time.Since(began))
			}
		}
		synctest.Wait() // a change that meets the lease on its way back resets the guess
		for n := range 10 {
			put(10 + n)
		}
		if dirty := writer.Stats().DirtyBytes; dirty != 9*honeyant.InlineLimit {
			t.Errorf("once nobody looks, %d bytes wait for a shared commit", dirty)
		}
	})
}
