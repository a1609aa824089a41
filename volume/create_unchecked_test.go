package volume_test

import (
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/testing/synclogtest"
	"github.com/honeyant/honeyant/volume"
)

// Another machine may make a symbolic link between the kernel's lookup and its create. open(2) must
// then follow the link, and only O_EXCL may give EEXIST.
func TestUncheckedCreateMeetsASymlink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := synclogtest.NewCluster(t, 2, 1<<30)
		v := c.Open(t, func(*volume.Options) {})
		_, err := v.Make(bg, volume.NewNode{Parent: honeyant.RootIno, Name: "f", Mode: honeyant.ModeSymlink | 0o777, Target: "g"})
		if err != nil {
			t.Fatal(err)
		}
		n := volume.NewNode{Parent: honeyant.RootIno, Name: "f", Mode: 0o644, Unchecked: true}
		for exclusive, want := range map[bool]honeyant.Kind{false: honeyant.Stale, true: honeyant.Exist} {
			_, _, err := v.Create(bg, n, volume.OpenFlags{Write: true}, exclusive)
			if honeyant.KindOf(err) != want {
				t.Errorf("exclusive: %v: got %v, want %v", exclusive, err, want)
			}
		}
	})
}
