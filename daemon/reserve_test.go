package daemon

import (
	"os"
	"testing"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/diskspace"
	"github.com/honeyant/honeyant/storage/disk"
)

// Rule 9: a store on the disk of the metadata never sees what is kept for these.
func TestReserveIsTakenOutOfTheStore(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		name                   string
		size, reserve, visible int64
	}{
		{"a large disk keeps a twentieth", 40 << 30, 0, 38 << 30},
		{"a small one 512 MiB", 4 << 30, 0, 4<<30 - 512*mib},
		{"a tiny one a quarter", 1 << 30, 0, 768 * mib},
		{"as configured", 4 << 30, 1 << 30, 3 << 30},
		{"more than there is", 1 << 30, 2 << 30, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			fs := reserved{disk.NewMemory(c.size), storeReserve(&config.Config{Dir: dir, MetadataReserve: config.Size(c.reserve)}, dir, diskspace.Kubelet(dir))}
			space, err := fs.Space()
			if err != nil || space.Free != c.visible || space.Total != c.visible {
				t.Errorf("%+v %v, want %d bytes", space, err, c.visible)
			}
		})
	}
	if dir := t.TempDir(); !sameDisk(dir, dir) || sameDisk(dir, dir+"/none") || sameDisk(dir, "/proc") {
		t.Error("sameDisk does not know disks")
	}
}

func TestAStoreStaysClearOfAKubeletsLimit(t *testing.T) {
	const size = 100 << 30
	dir := t.TempDir()
	for _, c := range []struct {
		metadata       string
		before, beside int64 // GiB
	}{{dir, 95, 80}, {"/proc", 100, 80}} {
		root := t.TempDir()
		fs := reserved{disk.NewMemory(size), storeReserve(&config.Config{Dir: c.metadata}, dir, diskspace.Kubelet(root))}
		before, _ := fs.Space()
		err := os.MkdirAll(root+"/var/lib/kubelet", 0o700)
		if beside, _ := fs.Space(); err != nil || before.Free != c.before<<30 || beside.Free != c.beside<<30 {
			t.Errorf("%+v: %+v before the kubelet, %+v beside it, %v", c, before, beside, err)
		}
	}
}
