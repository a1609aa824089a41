package fuse

import (
	"syscall"
	"testing"
	"testing/synctest"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
)

// The wait that would close a cycle fails, also behind an earlier one for the same lock.
func TestOnlyTheWaitThatClosesACycleFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSharedFile(t)
		set := func(owner, at uint64, kind uint32) chan gofuse.Status {
			in := &gofuse.LkIn{InHeader: f.header(0), Fh: f.fh, Owner: owner, Lk: gofuse.FileLock{Start: at, End: at, Typ: kind}}
			done := make(chan gofuse.Status, 1)
			go func() { done <- f.fs.SetLkw(nil, in) }()
			synctest.Wait()
			return done
		}
		want := func(done chan gofuse.Status, s gofuse.Status) {
			t.Helper()
			if got := <-done; got != s {
				t.Errorf("%v, want %v", got, s)
			}
		}
		want(set(1, 1, syscall.F_WRLCK), gofuse.OK)
		want(set(2, 2, syscall.F_WRLCK), gofuse.OK)
		bystander, first := set(3, 1, syscall.F_WRLCK), set(1, 2, syscall.F_WRLCK)
		want(set(2, 1, syscall.F_WRLCK), gofuse.Status(syscall.EDEADLK))
		want(set(2, 2, syscall.F_UNLCK), gofuse.OK)
		want(first, gofuse.OK)
		want(set(1, 1, syscall.F_UNLCK), gofuse.OK)
		want(bystander, gofuse.OK)
		if n := len(f.fs.waits.of); n > 0 {
			t.Errorf("%d waits are still recorded", n)
		}
	})
}

func TestACycleIsFoundThroughEitherReader(t *testing.T) {
	const writer = 3
	for _, reader := range []uint64{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			f := newSharedFile(t)
			set := func(owner, at uint64, kind uint32, want syscall.Errno) {
				in := &gofuse.LkIn{InHeader: f.header(0), Fh: f.fh, Owner: owner, Lk: gofuse.FileLock{Start: at, End: at, Typ: kind}}
				answer := make(chan gofuse.Status, 1)
				go func() { answer <- f.fs.SetLkw(nil, in) }()
				synctest.Wait()
				got := syscall.EINPROGRESS
				if len(answer) > 0 {
					got = syscall.Errno(<-answer)
				}
				if got != want {
					t.Errorf("owner %d at byte %d: %v, want %v", owner, at, got, want)
				}
			}
			set(1, 0, syscall.F_RDLCK, 0)
			set(2, 0, syscall.F_RDLCK, 0)
			set(writer, 10, syscall.F_WRLCK, 0)
			set(writer, 0, syscall.F_WRLCK, syscall.EINPROGRESS)
			set(reader, 10, syscall.F_WRLCK, syscall.EDEADLK)
			set(1, 0, syscall.F_UNLCK, 0)
			set(2, 0, syscall.F_UNLCK, 0)
			set(writer, 10, syscall.F_UNLCK, 0)
		})
	}
}
