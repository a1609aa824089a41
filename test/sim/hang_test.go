package sim_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/storage/disk"
	"github.com/honeyant/honeyant/test/sim"
)

// Rule 18: a machine that lives loses nothing because a disk hangs, wherever that is, while another
// machine looks at what was just written. The look waits for the bytes, which find another store in
// time.
func TestLookWhileADiskHangs(t *testing.T) {
	// The worst case: the machine stays up in the map, so the writer waits for it to the end.
	staysUp := func(cfg *config.Config) { cfg.DownAfter = 5 * time.Minute }
	sim.Run(t, sim.Options{Tune: staysUp}, func(c *sim.Cluster) {
		longest := time.Duration(0)
		for _, size := range []int{50_000, 5_000_000} {
			for _, hung := range c.Hosts() {
				longest = max(longest, lookUntilTheDiskIsMet(c, hung, size))
			}
		}
		if longest < 10*time.Second {
			t.Errorf("no look met a disk that hangs: the longest took %v", longest)
		}
	})
}

// lookUntilTheDiskIsMet writes files until one is placed on the disk that hangs: placement is
// random. It returns how long the look at that file took.
func lookUntilTheDiskIsMet(c *sim.Cluster, hung *sim.Host, size int) time.Duration {
	const files = 40
	for i := range files {
		dir := fmt.Sprintf("%d-%v-%d", size, hung.ID, i) // of its own: nobody else has looked at it
		wrote, looked := writeAndLook(c, hung, dir, bytes.Repeat([]byte(dir), size/len(dir)))
		if wrote+looked >= honeyant.StoreTimeout {
			return looked
		}
	}
	c.TB.Fatalf("none of %d files of %d bytes met the disk of %v", files, size, hung.ID)
	return 0
}

// writeAndLook writes a file on one machine while a disk hangs, and checks what another one sees.
func writeAndLook(c *sim.Cluster, hung *sim.Host, dir string, data []byte) (wrote, looked time.Duration) {
	t, ctx, name := c.TB, c.TB.Context(), dir+"/f"
	writer, other := sim.Files{Host: c.Host(2), Unsynced: true}, sim.Files{Host: c.Host(3)}
	if err := writer.Mkdir(ctx, dir); err != nil {
		t.Fatal(err)
	}
	heal := hung.Disk.Chunks().Inject(disk.Fault{Op: disk.OpSync, Delay: time.Minute})
	began := time.Now()
	if err := writer.Create(ctx, name, data); err != nil {
		t.Fatal(err)
	}
	wrote = time.Since(began)
	attr, err := other.Stat(ctx, name)
	looked = time.Since(began) - wrote
	t.Logf("%s: written in %v, seen after %v", name, wrote, looked)
	if err != nil || attr.Size != uint64(len(data)) {
		t.Errorf("%s: seen with %d bytes of %d: %v", name, attr.Size, len(data), err)
	}
	if err := writer.Sync(ctx); err != nil {
		t.Errorf("%s: %v", name, err)
	}
	heal()
	if got, err := other.Get(ctx, name); err != nil || !bytes.Equal(got, data) {
		t.Errorf("%s: %d bytes of %d: %v", name, len(got), len(data), err)
	}
	sim.Sleep(time.Minute) // what hangs is over
	return wrote, looked
}
