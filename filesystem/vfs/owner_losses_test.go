package vfs_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
)

// A database that comes back to a machine must not stop for what its killed predecessor lost there.
func TestANewOwnerIsNotToldOfTheOldOnesLosses(t *testing.T) {
	withClaimants(t, func(t *testing.T, a, b claimant) {
		a.ok(a.take("db", false))
		a.put("db/wal", "db/open", "outside")
		dir := a.ino("db")
		killed := []*vfs.File{a.dirty("db/wal", "new"), a.dirty("outside", "new")}
		open := a.dirty("db/open", "new")
		a.ok(a.v.SetLock(t.Context(), killed[1].Ino(), posixLock(1, true), false)) // or it loses nothing
		write(t, killed[1], []byte("new"), 0)
		taken := make(chan struct{})
		silent := func(_ meta.Op, do func()) { <-taken; do() }
		a.s.Around.Store(&silent)
		_, err := vfs.OwnersOf(b.v).Take(t.Context(), dir, "", true)
		close(taken)
		b.ok(err)
		time.Sleep(time.Second)
		a.ok(a.v.Reset(t.Context(), a.c.NewLeased(t, nil)))
		for _, f := range killed {
			a.fails("the release that no program sees", f.Release(t.Context(), 0), honeyant.Unavailable)
		}
		b.ok(b.release("db"))
		a.ok(a.take("db", false))
		fsync := func(path string) error { return a.dirty(path, "next").Fsync(t.Context(), false) }
		if err := fsync("db/wal"); err != nil {
			t.Errorf("the new owner's fsync: %v", err)
		}
		a.fails("fsync outside the tree", fsync("outside"), honeyant.Unavailable)
		a.fails("fsync of an old descriptor", open.Fsync(t.Context(), false), honeyant.Unavailable)
		if lost := a.v.LostWrites(); len(lost) != 3 {
			t.Errorf("on record: %+v", lost)
		}
	})
}
