package vfs_test

import (
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

// Another machine may make a symbolic link between the kernel's lookup and its create. open(2) must
// then follow the link, and only O_EXCL may give EEXIST.
func TestUncheckedCreateMeetsASymlink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		v := c.Open(t, func(*vfs.Options) {})
		_, err := v.Make(bg, vfs.NewNode{Parent: honeyant.RootIno, Name: "f", Mode: honeyant.ModeSymlink | 0o777, Target: "g"})
		if err != nil {
			t.Fatal(err)
		}
		n := vfs.NewNode{Parent: honeyant.RootIno, Name: "f", Mode: 0o644, Unchecked: true}
		for exclusive, want := range map[bool]honeyant.Kind{false: honeyant.Stale, true: honeyant.Exist} {
			_, _, err := v.Create(bg, n, vfs.OpenFlags{Write: true}, exclusive)
			if honeyant.KindOf(err) != want {
				t.Errorf("exclusive: %v: got %v, want %v", exclusive, err, want)
			}
		}
	})
}
