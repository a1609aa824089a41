package vfs_test

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

// The lease goes back while a program has its lock. The commit then still goes to the journal.
func TestUnlockIsDurableWhileTheLeaseGoesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, asked, b, d := twoNodes(t)
		ino := save(t, a, d, "f", []byte("0"))
		f, err := a.Open(bg, ino, readWrite)
		if err != nil {
			t.Fatal(err)
		}
		defer closeFile(t, f)
		lock := filelock.Lock{Kind: filelock.Posix, Write: true, Owner: 1, End: math.MaxInt64}
		if err := a.SetLock(bg, ino, lock, false); err != nil {
			t.Fatal(err)
		}
		write(t, f, []byte("1"), 0)
		slow, read := make(chan struct{}), make(chan error)
		hold := func(op meta.Op, do func()) {
			if op.Code() == meta.CodeFlush {
				<-slow
			}
			do()
		}
		asked.Around.Store(&hold)
		go func() { _, err := b.GetAttr(bg, ino); read <- err }()
		time.Sleep(200 * time.Millisecond) // the turn is over
		write(t, f, []byte("2"), 0)
		unlocked := make(chan error, 1)
		go func() { unlocked <- a.Unlock(bg, ino, lock) }()
		if time.Sleep(200 * time.Millisecond); len(unlocked) > 0 {
			t.Error("the unlock has returned before the leader had the bytes")
		}
		close(slow)
		for _, err := range []error{<-unlocked, <-read} {
			if err != nil {
				t.Error(err)
			}
		}
	})
}
