package vfs_test

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

// The writer, under its lease, shows the same times before the commit as all do after it.
func TestAWriteEndsADateInTheFuture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 3, 1<<30)
		v, _ := c.OpenLeased(t, nil)
		other, _ := c.OpenLeased(t, nil)
		here, there := vfstest.OverVolume(v), vfstest.OverVolume(other)
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		vfstest.WriteFile(t, here, "f", []byte("1111"))
		a, err := here.Stat("f")
		must(err)
		_, err = v.SetAttr(t.Context(), &meta.SetAttr{Ino: a.Ino, Valid: meta.SetMtime, Mtime: honeyant.TimeOf(time.Now().Add(8 * time.Hour))})
		must(err)
		f, err := here.Open("f", os.O_WRONLY)
		must(err)
		for _, text := range []string{"2222", "3333"} {
			time.Sleep(10 * time.Millisecond)
			written := honeyant.TimeOf(time.Now())
			dated := func(when string, fs vfstest.FS) {
				a, err := fs.Stat("f")
				if err != nil || a.Mtime != written || a.Ctime != written {
					t.Errorf("%s, %s: mtime %v and ctime %v, want %v: %v", text, when, a.Mtime, a.Ctime, written, err)
				}
			}
			_, err = f.WriteAt([]byte(text), 0)
			must(err)
			dated("before the commit", here)
			must(f.Sync())
			dated("after it", here)
			dated("elsewhere", there)
			if got := vfstest.ReadFile(t, there, "f"); string(got) != text {
				t.Errorf("the other machine reads %q, want %q", got, text)
			}
		}
		must(f.Close())
	})
}
