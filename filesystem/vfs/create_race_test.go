package vfs_test

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

// An exclusive create waits for the leader. Its file counts as open meanwhile, whoever removes it.
func TestCreateOpensAFileThatIsRemovedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		v, _, _ := openOverBoundedRoad(t, c, [2]uint64{1, 2}, 20*time.Millisecond, 20, nil)
		fs := vfstest.OverVolume(v)
		for n := range 300 {
			name := fmt.Sprint(n, ".lock")
			var remover sync.WaitGroup
			remover.Go(func() {
				for errors.Is(fs.Remove(name), honeyant.NotExist) {
					time.Sleep(100 * time.Microsecond)
				}
			})
			f, err := fs.Open(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL)
			if remover.Wait(); err == nil {
				_, err = f.WriteAt([]byte("pid"), 0)
				err = errors.Join(err, f.Close())
			}
			if err != nil {
				t.Fatal(name, err)
			}
		}
	})
}
