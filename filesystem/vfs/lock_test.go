package vfs_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

// F_GETLK of a file that was just made under an exclusive lease used to be ESTALE, since the leader
// had not heard of it: SQLite asks so of the index of its write-ahead log, and took it for a disk
// error.
func TestLocksOfAFileThatTheLeaderDoesNotKnow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		v, _ := c.OpenLeased(t, nil)
		dir := mkdir(t, v, honeyant.RootIno, "d")
		made := func(name string) *vfs.File {
			_, f, err := v.Create(bg, vfs.NewNode{Parent: dir, Name: name, Mode: 0o644}, readWrite, true)
			if err != nil {
				t.Fatal(err)
			}
			return f
		}
		made("first")
		local := v.Stats().Journal.Local
		f := made("second")
		if v.Stats().Journal.Local == local {
			t.Fatal("the leader made it")
		}
		lock := posixLock(1, true)
		if granted, _, err := v.GetLock(bg, f.Ino(), lock); err != nil || !granted {
			t.Fatal(granted, err)
		}
		if err := v.SetLock(bg, made("third").Ino(), lock, false); err != nil {
			t.Fatal(err)
		}
		if err := v.SetLock(bg, f.Ino(), lock, false); err != nil {
			t.Fatal(err)
		}
		lock.Owner = 2
		if granted, other, err := v.GetLock(bg, f.Ino(), lock); err != nil || granted || other.Owner != 1 {
			t.Fatal(granted, other, err)
		}
	})
}

func lockCalls(s *vfstest.Leased) (n int64) {
	for _, code := range []meta.Code{meta.CodeLock, meta.CodeUnlock, meta.CodeGetLock, meta.CodeSwapLocks} {
		n += s.Calls[code].Load()
	}
	return n
}

func posixLock(owner uint64, write bool) filelock.Lock {
	return filelock.Lock{Kind: filelock.Posix, Write: write, Owner: owner, PID: uint32(owner), End: math.MaxInt64}
}

// Each lock and each unlock was a commit of the leader, and SQLite takes three to six for a query:
// 150 queries a second. Who is alone with a file has its locks to itself now, and others get them
// with what was written under them.
func TestLocksUnderALease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		a, asked := c.OpenLeased(t, nil)
		b, _ := c.OpenLeased(t, nil)
		f := create(t, a, "f")
		cycle := func(rounds int) {
			t.Helper()
			for n := range uint64(rounds) {
				if err := a.SetLock(bg, f.Ino(), posixLock(1+n%3, n%2 == 0), false); err != nil {
					t.Fatal(err)
				}
				if err := a.Unlock(bg, f.Ino(), posixLock(1+n%3, false)); err != nil {
					t.Fatal(err)
				}
			}
		}
		cycle(3)
		before := lockCalls(asked)
		cycle(100)
		if n := lockCalls(asked) - before; n != 0 {
			t.Errorf("the leader was asked %d times", n)
		}

		if err := a.SetLock(bg, f.Ino(), posixLock(1, true), false); err != nil {
			t.Fatal(err)
		}
		write(t, f, []byte("under the lock"), 0)
		g := open(t, b, "f", readWrite)
		kindIs(t, b.SetLock(bg, g.Ino(), posixLock(1, false), false), honeyant.Conflict)
		if granted, other, err := b.GetLock(bg, g.Ino(), posixLock(2, false)); err != nil || granted || other.PID != 1 {
			t.Fatal(granted, other, err)
		}
		got := make(chan error)
		go func() { got <- b.SetLock(bg, g.Ino(), posixLock(1, false), true) }()
		synctest.Wait()
		write(t, f, []byte("UNDER"), 0)
		if err := a.Unlock(bg, f.Ino(), posixLock(1, false)); err != nil {
			t.Fatal(err)
		}
		if err := <-got; err != nil {
			t.Fatal(err)
		}
		if s := string(readAll(t, g)); s != "UNDER the lock" {
			t.Errorf("%q", s)
		}
		closeFile(t, f)
		closeFile(t, g)
	})
}

// A file that somebody else made is taken when it is locked again and again, though nothing is
// written to it.
func TestLockedFilesAreTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		a, sa := c.OpenLeased(t, nil)
		closeFile(t, create(t, a, "f"))
		if err := errors.Join(a.Close(bg), sa.Close(bg)); err != nil {
			t.Fatal(err)
		}
		b, asked := c.OpenLeased(t, nil)
		f := open(t, b, "f", readWrite)
		cycle := func() {
			for range 30 {
				time.Sleep(100 * time.Millisecond) // others who know the file stand in the way at first
				if err := b.SetLock(bg, f.Ino(), posixLock(1, false), false); err != nil {
					t.Fatal(err)
				}
				if err := b.Unlock(bg, f.Ino(), posixLock(1, false)); err != nil {
					t.Fatal(err)
				}
			}
		}
		cycle()
		before := lockCalls(asked)
		cycle()
		if n := lockCalls(asked) - before; n != 0 {
			t.Errorf("the leader was asked %d times", n)
		}
		closeFile(t, f)
	})
}

// The leader cannot be told of the locks when the file is given back: until it is, nobody else gets
// any, and those that there are stay.
func TestLocksAreToldLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		a, asked := c.OpenLeased(t, nil)
		b, _ := c.OpenLeased(t, nil)
		f := create(t, a, "f")
		one, two := posixLock(1, true), posixLock(1, true)
		one.End, two.Start = 9, 10
		if err := a.SetLock(bg, f.Ino(), one, false); err != nil {
			t.Fatal(err)
		}
		deaf := func(op meta.Op, do func()) {
			if op.Code() != meta.CodeSwapLocks {
				do()
			}
		}
		asked.Around.Store(&deaf)
		g := open(t, b, "f", readWrite)
		kindIs(t, b.SetLock(bg, g.Ino(), two, false), honeyant.Conflict)
		asked.Around.Store(nil)
		if err := b.SetLock(bg, g.Ino(), two, true); err != nil {
			t.Fatal(err)
		}
		kindIs(t, b.SetLock(bg, g.Ino(), one, false), honeyant.Conflict)
		closeFile(t, f)
		closeFile(t, g)
	})
}

// Locked files that are given back, because they were deleted or to make room, are told of beside
// the journal: telling the leader of their locks waits for a flush, and the flushes used to wait
// for that until the deadline.
func TestLocksHoldNoFlushUp(t *testing.T) {
	for _, deleted := range []bool{true, false} {
		t.Run(fmt.Sprintf("deleted %v", deleted), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const files = 1000
				c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
				v, asked := c.OpenLeased(t, func(o *vfs.Options) { o.JournalMemory = 400_000 })
				d := mkdir(t, v, honeyant.RootIno, "d")
				slow := func(op meta.Op, do func()) {
					if _, flush := op.(*meta.Flush); flush {
						time.Sleep(5 * time.Millisecond)
					}
					do()
				}
				asked.Around.Store(&slow)
				over := make(chan struct{})
				var others sync.WaitGroup
				others.Go(func() { // there is always a change that the leader does not know
					for n := 0; ; n++ {
						select {
						case <-over:
							return
						case <-time.After(time.Millisecond):
							save(t, v, d, fmt.Sprint("other", n), nil)
						}
					}
				})
				longest, began := time.Duration(0), time.Now()
				for n := range files {
					name := fmt.Sprint(n)
					ino := save(t, v, d, name, nil)
					f, err := v.Open(bg, ino, readWrite)
					if err != nil {
						t.Fatal(err)
					}
					if err := v.SetLock(bg, ino, posixLock(1, true), false); err != nil {
						t.Fatal(err)
					}
					if err := errors.Join(f.Flush(bg, 1), f.Release(bg, 0)); err != nil {
						t.Fatal(err)
					}
					if deleted {
						if err := v.Unlink(bg, d, name); err != nil {
							t.Fatal(err)
						}
					}
					longest, began = max(longest, time.Since(began)), time.Now()
				}
				close(over)
				others.Wait()
				if longest > time.Second {
					t.Errorf("one file took %v", longest)
				}
				if asked.Calls[meta.CodeSwapLocks].Load() < files/2 {
					t.Error("the locks were not granted here: this tests nothing")
				}
			})
		})
	}
}

// Who gets the lease on a file that was open here while somebody else wrote to it sees what that
// one wrote, and appends behind it. What was remembered counted as before, since from now on nobody
// else can change the file: steps of a counter under locks were lost.
func TestLeaseOnAnOpenFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		a, asked := c.OpenLeased(t, nil)
		b, sb := c.OpenLeased(t, nil)
		closeFile(t, create(t, a, "f"))
		f, log, g := open(t, a, "f", readWrite), open(t, a, "f", vfs.OpenFlags{Write: true, Append: true}), open(t, b, "f", readWrite)
		write(t, g, []byte("old"), 0)
		if err := g.Fsync(bg, false); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second) // an open file may be read from memory for as long as a FlushInterval
		if got := string(readAll(t, f)); got != "old" {
			t.Fatalf("read %q", got)
		}
		write(t, g, []byte("newer"), 0)
		closeFile(t, g)
		if err := errors.Join(b.Close(bg), sb.Close(bg)); err != nil {
			t.Fatal(err)
		}
		for range 30 {
			if err := a.SetLock(bg, f.Ino(), posixLock(1, true), false); err != nil {
				t.Fatal(err)
			}
			if err := a.Unlock(bg, f.Ino(), posixLock(1, false)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(100 * time.Millisecond) // others who know the file stand in the way at first
		}
		if asked.Calls[meta.CodeSwapLocks].Load() == 0 {
			t.Error("the lease was not taken: this tests nothing")
		}
		write(t, log, []byte(", appended"), 0)
		if got := string(readAll(t, f)); got != "newer, appended" {
			t.Errorf("read %q", got)
		}
		closeFile(t, f)
		closeFile(t, log)
	})
}

// Three nodes count in one file under locks, each now and then alone with it for a while: no step
// is lost.
func TestCountingUnderLocks(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { countUnderLocks(t, seed) }) })
	}
}

func countUnderLocks(t *testing.T, seed uint64) {
	c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
	const nodes, bursts, steps = 3, 10, 20
	var group sync.WaitGroup
	var swapped atomic.Int64
	for n := range uint64(nodes) {
		v, asked, _ := openOverRoad(t, c, [2]uint64{seed, n}, nil)
		if n == 0 {
			closeFile(t, create(t, v, "count"))
		}
		r := rand.New(rand.NewPCG(seed, n))
		group.Go(func() {
			for range bursts {
				time.Sleep(time.Duration(r.Int64N(int64(20 * time.Second)))) // long enough for leases to be given again
				f := open(t, v, "count", readWrite)
				for range steps {
					countOn(t, v, f)
					time.Sleep(time.Duration(r.Int64N(int64(50 * time.Millisecond))))
				}
				closeFile(t, f)
			}
			swapped.Add(asked.Calls[meta.CodeSwapLocks].Load())
		})
	}
	group.Wait()
	v, _ := c.OpenLeased(t, nil)
	f := open(t, v, "count", readWrite)
	if n := binary.BigEndian.Uint64(readAll(t, f)); n != nodes*bursts*steps || swapped.Load() == 0 {
		t.Errorf("counted to %d, with %d exchanges of locks", n, swapped.Load())
	}
	closeFile(t, f)
}

// A front end skips GetAttr after a lock if the file is Current.
func TestCurrentFilesShowTheLastHoldersWrites(t *testing.T) {
	var current, behind int
	for seed := range uint64(10) {
		synctest.Test(t, func(t *testing.T) {
			c, r := vfstest.NewSyncLogCluster(t, 3, 1<<30), rand.New(rand.NewPCG(seed, 0))
			var volumes [2]*vfs.Volume
			var files [2]*vfs.File
			for n := range volumes {
				volumes[n], _, _ = openOverRoad(t, c, [2]uint64{seed, uint64(n)}, nil)
			}
			files[0] = create(t, volumes[0], "f")
			files[1] = open(t, volumes[1], "f", readWrite)
			size, n := uint64(0), 0
			for range 200 {
				if r.IntN(10) == 0 {
					n = 1 - n
					time.Sleep(time.Duration(r.Int64N(int64(20 * time.Second))))
				}
				v, f := volumes[n], files[n]
				if err := v.SetLock(bg, f.Ino(), posixLock(1, true), true); err != nil {
					t.Fatal(err)
				}
				switch cached := f.Content(nil).Size; {
				case f.Current() && cached != size:
					t.Fatalf("seed %d: a current file has %d of %d bytes", seed, cached, size)
				case f.Current():
					current++
				case cached != size:
					behind++
				}
				if r.IntN(4) == 0 { // locks alone also bring the lease
					write(t, f, []byte{1}, int64(size))
					size++
				}
				if err := v.Unlock(bg, f.Ino(), posixLock(1, false)); err != nil {
					t.Fatal(err)
				}
			}
			closeFile(t, files[0])
			closeFile(t, files[1])
		})
	}
	if current == 0 || behind == 0 {
		t.Errorf("the file was current after %d locks, and behind after %d", current, behind)
	}
}

// countOn adds one to the number in a file, under a lock.
func countOn(t *testing.T, v *vfs.Volume, f *vfs.File) {
	if err := v.SetLock(bg, f.Ino(), posixLock(1, true), true); err != nil {
		t.Error(err)
		return
	}
	var p [8]byte
	if _, err := f.ReadAt(bg, p[:], 0); err != nil {
		t.Error(err)
	}
	binary.BigEndian.PutUint64(p[:], binary.BigEndian.Uint64(p[:])+1)
	write(t, f, p[:], 0)
	if err := v.Unlock(bg, f.Ino(), posixLock(1, false)); err != nil {
		t.Error(err)
	}
}
