package sim_test

import (
	"bytes"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/storage/disk"
	"github.com/honeyant/honeyant/test/sim"
)

// A machine whose store dies, and which is stopped then, takes nothing with it that its programs
// have written, whether they waited for it or not, and whether it led or not.
func TestStoreDiesAndMachineStops(t *testing.T) {
	for _, fsync := range []bool{true, false} {
		sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
			ctx := c.TB.Context()
			for _, leads := range []bool{false, true} {
				dying, other := c.Leader(), c.Leader()
				for _, h := range c.Hosts() {
					if h == c.Leader() {
						continue
					}
					if leads {
						other = h
					} else {
						dying = h
					}
				}
				files := sim.Files{Host: dying, Unsynced: true, Fsync: fsync}
				dir := fmt.Sprint("leads=", leads)
				if err := files.Mkdir(ctx, dir); err != nil {
					t.Fatal(err)
				}
				said := map[string][]byte{}
				for n := range 40 {
					if n == 20 {
						for _, op := range []disk.Op{disk.OpCreate, disk.OpWrite, disk.OpSync, disk.OpSyncDir, disk.OpReserve} {
							dying.Disk.Chunks().Inject(disk.Fault{Op: op, Err: syscall.EIO})
						}
					}
					name, data := fmt.Sprintf("%s/%d", dir, n), bytes.Repeat(fmt.Append(nil, n, " "), 1+c.Rand.IntN(20_000))
					if err := files.Create(ctx, name, data); err != nil {
						t.Errorf("%s: %v", name, err)
						continue
					}
					said[name] = data
					sim.Sleep(time.Duration(c.Rand.IntN(100)) * time.Millisecond)
				}
				c.Stop(dying.ID)
				for name, want := range said {
					if got, err := (sim.Files{Host: other}).Get(ctx, name); err != nil || !bytes.Equal(got, want) {
						t.Errorf("fsync=%v, %s: %d of %d bytes, %v", fsync, name, len(got), len(want), err)
					}
				}
				c.Start(dying.ID)
				c.Settle()
			}
		})
	}
}
