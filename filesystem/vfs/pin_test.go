package vfs_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

func TestPinKeepsAFileButDoesNotUseItsTree(t *testing.T) {
	withClaimants(t, func(t *testing.T, a, b claimant) {
		a.ok(a.take("db", false))
		a.put("db/f")
		file, err := a.Stat("db/f")
		a.ok(err)
		pin := vfs.NewPin(a.v, file.Ino)
		a.ok(pin.Register(t.Context()))
		if open, _ := vfs.OwnersOf(a.v).Opened(file.Tree); open || file.Tree == 0 {
			t.Errorf("tree %d counts as used: %v", file.Tree, open)
		}
		a.ok(a.release("db"))
		time.Sleep(5 * time.Second)
		b.ok(b.v.Unlink(t.Context(), b.ino("db"), "f"))
		time.Sleep(time.Minute)
		_, err = b.v.GetAttr(t.Context(), file.Ino)
		a.ok(err, pin.Release(t.Context()))
		time.Sleep(time.Minute)
		_, err = a.v.GetAttr(t.Context(), file.Ino)
		a.fails("after the release", err, honeyant.Stale)
	})
}
