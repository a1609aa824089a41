package vfs_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// Both machines agree on the first inode of a file, whoever saves it and whatever they have cached.
func TestFirstInodeSurvivesOnlyRenamesOverIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		a, _ := c.OpenLeased(t, nil)
		b, _ := c.OpenLeased(t, nil)
		chance := rand.New(rand.NewPCG(1, 1))
		either := func() *vfs.Volume { return []*vfs.Volume{a, b}[chance.IntN(2)] }
		newFile := func(v *vfs.Volume, name string) honeyant.Ino {
			f := create(t, v, name)
			defer closeFile(t, f)
			return f.Ino()
		}
		rename := func(v *vfs.Volume, from, to string) {
			if err := v.Rename(bg, &meta.Rename{OldParent: honeyant.RootIno, OldName: from, NewParent: honeyant.RootIno, NewName: to}); err != nil {
				t.Fatal(err)
			}
		}
		expect := func(ino, first honeyant.Ino) {
			t.Helper()
			v := either()
			if _, err := v.Lookup(bg, honeyant.RootIno, "file"); err != nil {
				t.Fatal(err)
			}
			got, err := v.GetXattr(bg, ino, record.XattrFirst)
			if err != nil || string(got) != fmt.Sprint(uint64(first)) {
				t.Fatalf("the first inode of %d is %s, %v; want %d", ino, got, err, first)
			}
		}
		first := newFile(a, "file")
		for round := range 100 {
			v := either()
			ino := newFile(v, "temp")
			if chance.IntN(2) == 0 {
				expect(ino, ino)
			}
			if chance.IntN(4) == 0 {
				rename(v, "file", fmt.Sprint("aside", round))
				first = ino
			}
			rename(v, "temp", "file")
			time.Sleep(time.Duration(chance.IntN(2)) * time.Second)
			expect(ino, first)
		}
	})
}
