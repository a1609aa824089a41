package daemon

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant/internal/config"
)

type diskWith struct {
	vfs.FS
	free uint64
}

func (d *diskWith) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: d.free}, nil
}

func TestFullDiskIsToldOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, told := &diskWith{free: 150}, 0
		d := &diskWatch{cfg: &config.Config{MetadataReserve: 100 * fullPart}, fs: disk, log: discard, onFull: func() { told++ }}
		if full, tight := d.room(); full || !tight || d.isFull() {
			t.Errorf("full %v, tight %v", full, tight)
		}
		if disk.free = 99; d.isFull() {
			t.Error("it looks at the disk for each change")
		}
		for range 2 {
			if time.Sleep(fullLook); !d.isFull() || told != 1 {
				t.Errorf("full: %v, told %d times", d.isFull(), told)
			}
		}
	})
}
