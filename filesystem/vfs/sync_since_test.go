package vfs_test

import (
	"bytes"
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta/record"
)

func takeMark(t *testing.T, v *vfs.Volume) string {
	t.Helper()
	mark, err := v.GetXattr(bg, honeyant.RootIno, record.XattrSyncMark)
	if err != nil {
		t.Fatal(err)
	}
	return string(mark)
}

func syncSince(v *vfs.Volume, mark string) error {
	_, err := v.GetXattr(bg, honeyant.RootIno, record.XattrSyncSince+mark)
	return err
}

// The machine falls silent the moment that the sync returns. Without the sync, data is lost.
func TestFilesClosedSinceAMarkSurviveTheirMachine(t *testing.T) {
	for _, synced := range []bool{true, false} {
		withSilence(t, "", func(s *silence) {
			dir := s.dir
			mark := takeMark(s.T, s.a)
			files := map[string][]byte{"small": pattern(100, 1), "large": pattern(300_000, 2)}
			save(s, s.a, dir, "small", files["small"])
			save(s, s.a, dir, "large", files["large"])
			if synced {
				s.ok(syncSince(s.a, mark))
			}
			s.cut.Store(true)
			defer s.cut.Store(false)
			kept := true
			for name, data := range files {
				a, err := s.b.Lookup(bg, dir, name)
				kept = kept && err == nil && bytes.Equal(load(s, s.b, a.Ino), data)
			}
			if kept != synced {
				s.Errorf("synced: %v, but all is kept: %v", synced, kept)
			}
		})
	}
}

func TestSyncSinceSparesOtherFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		v, s := c.OpenLeased(t, nil)
		dir := mkdir(t, v, honeyant.RootIno, "d")
		f, err := v.Open(bg, save(t, v, dir, "database", nil), readWrite)
		if err != nil {
			t.Fatal(err)
		}
		defer closeFile(t, f)
		if err := v.Sync(bg); err != nil {
			t.Fatal(err)
		}
		slow := func(context.Context, honeyant.ChunkID, int) error { time.Sleep(5 * time.Second); return nil }
		c.Chunks.BeforeWrite.Store(&slow)
		mark := takeMark(t, v)
		write(t, f, pattern(300_000, 1), 0)
		began, calls := time.Now(), s.All()
		if err := syncSince(v, mark); err != nil || time.Since(began) > 0 || s.All() != calls {
			t.Errorf("with nothing closed it took %v and %d requests: %v", time.Since(began), s.All()-calls, err)
		}
	})
}

func TestSyncSinceFailsAfterALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		v, _ := c.OpenLeased(t, nil)
		next, _ := c.OpenLeased(t, nil)
		dir := mkdir(t, v, honeyant.RootIno, "d")
		mark := takeMark(t, v)
		if syncSince(next, mark) == nil || syncSince(v, "nonsense") == nil {
			t.Error("another daemon's mark, or none, is accepted")
		}
		proveQuick(t, v, dir)
		full := func(context.Context, honeyant.ChunkID, int) error {
			return honeyant.E("write", honeyant.NoSpace, "", nil)
		}
		c.Chunks.BeforeWrite.Store(&full)
		save(t, v, dir, "upload", pattern(300_000, 1))
		for began := time.Now(); len(v.LostWrites()) == 0 && time.Since(began) < time.Hour; {
			time.Sleep(time.Second)
		}
		for range 2 { // requests that run side by side each hear of it
			if syncSince(v, mark) == nil {
				t.Errorf("it succeeds after the losses %v", v.LostWrites())
			}
		}
		if err := syncSince(v, takeMark(t, v)); err != nil {
			t.Errorf("a later mark: %v", err)
		}
	})
}
