package sim

import (
	"math/rand/v2"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant/storage/disk"
)

// Image is a snapshot of a machine's disk.
type Image struct {
	files  *vfs.MemFS
	chunks *disk.Memory
	dir    string // that the node had
	copy   string // of its plain files
}

// Image takes a snapshot of the disk, as a provider does while the machine runs.
func (h *Host) Image() Image {
	h.Disk.mu.Lock()
	defer h.Disk.mu.Unlock()
	all := vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))}
	i := Image{files: h.Disk.files.CrashClone(all), chunks: h.Disk.chunks.Kill(), dir: h.dir, copy: h.c.TB.TempDir()}
	h.c.check(copyDir(h.dir, i.copy))
	return i
}

// PutBack gives a stopped node the disk of a snapshot; with store, its store too.
func (h *Host) PutBack(i Image, store bool) {
	h.boots.Add(1)
	h.dir = h.c.path(h.link, int(h.life.Add(1)))
	h.c.check(os.CopyFS(h.dir, os.DirFS(i.copy)))
	h.Disk.mu.Lock()
	h.Disk.files = i.files
	if store {
		h.Disk.chunks = i.chunks
	}
	h.Disk.mu.Unlock()
	h.c.check(h.Disk.fall(true, h.c.Rand, i.dir, h.dir))
}

// TryStart is Start for a node that may refuse.
func (h *Host) TryStart() error { return h.start() }
