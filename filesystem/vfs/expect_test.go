package vfs_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

// A machine writes under a lease and is cut off before the commit. Its late commit overwrites
// nothing that another machine has synced meanwhile, and succeeds if the other one only read.
func TestLateCommitOverwritesNothing(t *testing.T) {
	for _, c := range []struct {
		name        string
		append      bool
		other, want string
		err         error
	}{
		{"append", true, "synced.", "original.synced.", honeyant.Unavailable},
		{"overwrite", false, "synced.", "synced.l.", honeyant.Unavailable},
		{"read", true, "", "original.late.", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := vfstest.NewSyncLogCluster(t, 2, 1<<30)
				a, cut := wire(t, cluster)
				b, _ := cluster.OpenLeased(t, nil)
				ino := save(t, a, honeyant.RootIno, "f", []byte("original."))
				flags := vfs.OpenFlags{Write: true, Append: c.append}
				f := open(t, a, "f", flags)
				time.Sleep(2 * time.Second)
				cut.Store(true)
				time.Sleep(500 * time.Millisecond) // the lease ends before the writeback starts
				write(t, f, []byte("late."), 0)
				time.Sleep(2 * time.Second)
				g := open(t, b, "f", flags)
				write(t, g, []byte(c.other), 0)
				if err := g.Fsync(bg, false); err != nil {
					t.Fatal(err)
				}
				closeFile(t, g)
				cut.Store(false)
				if err := f.Fsync(bg, false); !errors.Is(err, c.err) {
					t.Errorf("fsync: %v, want %v", err, c.err)
				}
				closeFile(t, f)
				if got := string(load(t, b, ino)); got != c.want {
					t.Errorf("the file has %q, want %q", got, c.want)
				}
			})
		})
	}
}
