package fuse

import (
	"syscall"
	"testing"
	"testing/synctest"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
)

// The next open file may get the owner ID of a closed one, and lock before that one's RELEASE.
func TestLateReleaseLeavesTheNextFileItsLock(t *testing.T) {
	for name, kind := range map[string]struct{ lock, release uint32 }{"F_OFD_SETLK": {}, "flock": {gofuse.LK_FLOCK, releaseFlock}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newSharedFile(t)
				open := func() uint64 {
					var out gofuse.OpenOut
					if s := f.fs.Open(nil, &gofuse.OpenIn{InHeader: f.header(0), Flags: syscall.O_RDWR}, &out); s != gofuse.OK {
						t.Fatal(s)
					}
					return out.Fh
				}
				lock := func(fh, owner uint64, want gofuse.Status) {
					t.Helper()
					in := &gofuse.LkIn{InHeader: f.header(0), Fh: fh, Owner: owner, LkFlags: kind.lock, Lk: gofuse.FileLock{End: toEnd, Typ: syscall.F_WRLCK}}
					if s := f.fs.SetLk(nil, in); s != want {
						t.Errorf("owner %d: %v, want %v", owner, s, want)
					}
				}
				release := func(fh, owner uint64) {
					f.fs.Release(nil, &gofuse.ReleaseIn{InHeader: f.header(0), Fh: fh, ReleaseFlags: kind.release, LockOwner: owner})
				}
				closed, next, rival := f.fh, open(), open()
				lock(closed, 1, gofuse.OK)
				lock(next, 1, gofuse.OK)
				release(closed, 1)
				lock(rival, 2, gofuse.EAGAIN)
				release(next, 1)
				lock(rival, 2, gofuse.OK)
				release(rival, 2)
				if n := len(f.fs.lockCalls.latest); n > 0 {
					t.Errorf("%d owners are still remembered", n)
				}
			})
		})
	}
}
