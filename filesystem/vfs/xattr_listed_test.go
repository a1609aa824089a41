package vfs_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

func TestListedXattrsDoNotOutliveAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 1, 1<<30)
		w := c.Open(t, nil)
		dir := mkdir(t, w, honeyant.RootIno, "d")
		var files []honeyant.Ino
		for i := range 5 {
			files = append(files, makeFile(t, w, dir, fmt.Sprint(i), nil))
		}
		v, s := c.OpenLeased(t, nil)
		for _, value := range []string{"old", "new"} {
			for _, ino := range files {
				if err := w.SetXattr(bg, &meta.SetXattr{Ino: ino, Name: "user.a", Value: []byte(value)}); err != nil {
					t.Fatal(err)
				}
			}
			if _, _, err := v.List(bg, dir, 0, 100); err != nil {
				t.Fatal(err)
			}
			for _, ino := range files {
				if got, err := v.GetXattr(bg, ino, "user.a"); string(got) != value {
					t.Errorf("%q, %v; want %q", got, err, value)
				}
			}
		}
		if n := s.Calls[meta.CodeGetXattr].Load() + s.Calls[meta.CodeListXattr].Load(); n > 0 {
			t.Errorf("%d requests for single attributes", n)
		}
	})
}
