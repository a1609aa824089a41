package vfs_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

func TestSuite(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*vfs.Options)
	}{
		{"Default", nil},
		{"LittleMemory", func(o *vfs.Options) { o.WriteMemory, o.ReadMemory = 64<<10, 64<<10 }},
		{"ShortInterval", func(o *vfs.Options) { o.FlushInterval = time.Millisecond }},
	} {
		t.Run(c.name, func(t *testing.T) {
			vfstest.Suite(t, func(t *testing.T) (a, b vfstest.FS) {
				cluster := vfstest.NewSyncLogCluster(t, 3, 1<<30)
				return vfstest.OverVolume(cluster.Open(t, c.change)), vfstest.OverVolume(cluster.Open(t, c.change))
			})
		})
	}
}

func TestSuiteOneVolume(t *testing.T) {
	vfstest.Suite(t, func(t *testing.T) (a, b vfstest.FS) {
		fs := vfstest.OverVolume(vfstest.NewSyncLogCluster(t, 1, 1<<30).Open(t, nil))
		return fs, fs
	})
}

// The suite is a statement about any POSIX file system: it must hold for the one of this machine.
func TestSuiteOnLocalDisk(t *testing.T) {
	vfstest.Suite(t, func(t *testing.T) (a, b vfstest.FS) {
		fs := vfstest.OverPath(t.TempDir())
		return fs, fs
	})
}
