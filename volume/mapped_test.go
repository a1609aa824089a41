package volume_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/internal/testing/synclogtest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume"
)

func TestMappedWritesWithoutALockAreNoted(t *testing.T) {
	oneByte := meta.FileLock{Kind: meta.LockPosix, Owner: 1, Write: true, Start: 100, End: 100}
	whole := meta.FileLock{Kind: meta.LockFlock, Owner: 1, Write: true, End: 1<<63 - 1}
	for name, c := range map[string]struct {
		lock   *meta.FileLock
		unlock string // before or after the write
		listed bool
	}{
		"no lock":                  {nil, "", true},
		"a byte that stays locked": {&oneByte, "", true}, // as LMDB marks its process
		"a record lock":            {&oneByte, "after", false},
		"a lock on all":            {&whole, "", false},
		"a late writeback":         {&whole, "before", false},
	} {
		synctest.Test(t, func(t *testing.T) {
			v, _ := synclogtest.NewCluster(t, 2, 1<<30).OpenLeased(t, nil)
			ok := func(err error) {
				if err != nil {
					t.Fatal(name, err)
				}
			}
			f, opened := create(t, v, "f"), time.Now()
			write(t, f, pattern(4096, 1), 0)
			time.Sleep(time.Minute)
			if c.lock != nil {
				ok(v.SetLock(bg, f.Ino(), *c.lock, false))
			}
			if c.unlock == "before" {
				ok(v.Unlock(bg, f.Ino(), *c.lock))
			}
			_, err := f.WriteAt(bg, pattern(4096, 2), 0, volume.WriteFlags{Cached: true, By: t})
			ok(err)
			if c.unlock == "after" {
				ok(v.Unlock(bg, f.Ino(), *c.lock))
			}
			time.Sleep(time.Minute)
			closeFile(t, f)
			list := v.Mappings()
			if len(list) > 0 != c.listed {
				t.Fatalf("%s: %+v", name, list)
			}
			for _, m := range list {
				if m.Name != "f" || !m.Opened.Equal(opened) || m.Wrote.Sub(opened) != time.Minute || m.Closed.Sub(opened) != 2*time.Minute {
					t.Errorf("%s: %+v", name, m)
				}
			}
		})
	}
}

// A program that starts again must not wipe out what its last run did.
func TestMappingsOfEarlierOpensStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, _ := synclogtest.NewCluster(t, 2, 1<<30).OpenLeased(t, nil)
		closeFile(t, create(t, v, "f"))
		for n := range 6 {
			f := open(t, v, "f", readWrite)
			for range 2 {
				if _, err := f.WriteAt(bg, pattern(100, n), 0, volume.WriteFlags{Cached: true, By: t}); err != nil {
					t.Fatal(err)
				}
			}
			closeFile(t, f)
			if list := v.Mappings(); len(list) != min(n+1, 4) {
				t.Fatalf("%+v", list)
			}
		}
		time.Sleep(time.Hour + time.Second)
		if len(v.Mappings()) > 0 {
			t.Error("they stay for more than an hour")
		}
	})
}
