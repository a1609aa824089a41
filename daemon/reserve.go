package daemon

import (
	"log/slog"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/diskspace"
	"github.com/honeyant/honeyant/storage/disk"
)

// reserved hides a part of a disk from a store, whatever its capacity, or from the cache.
type reserved struct {
	disk.FS
	kept func(total int64) int64
}

// Space implements disk.FS.
func (r reserved) Space() (disk.Space, error) {
	s, err := r.FS.Space()
	kept := min(r.kept(s.Total), s.Total)
	return disk.Space{Total: s.Total - kept, Free: max(0, s.Free-kept)}, err
}

// storeReserve returns what the store at path leaves free: the metadata reserve on their disk (rule
// 9), and beside a kubelet that much above its limit. A kubelet may be installed at any time.
func storeReserve(cfg *config.Config, path string, k diskspace.Kubelet) func(total int64) int64 {
	metadata := sameDisk(cfg.Dir, path)
	return func(total int64) int64 {
		if needs := k.Needs(path, total); needs > 0 || metadata {
			return needs + cfg.MetadataReserveOf(total)
		}
		return 0
	}
}

// CopiesOnWrite passes on what the disk says, which embedding the interface would hide.
func (r reserved) CopiesOnWrite() bool {
	dir, ok := r.FS.(*disk.Dir)
	return ok && dir.CopiesOnWrite()
}

// sameDisk reports whether two directories are on one file system; not if one of them cannot be
// seen.
func sameDisk(a, b string) bool {
	x, okA := deviceOf(a)
	y, okB := deviceOf(b)
	return okA && okB && x == y
}

func deviceOf(path string) (uint64, bool) {
	info, err := os.Stat(path)
	if err != nil {
		return 0, false
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, false
	}
	return uint64(st.Dev), true
}

const (
	// fullPart is how much of the reserve is left when changes are refused. The stores leave the
	// whole of it to the metadata, which grow into it; the last part is for deletes, for the raft
	// log and for snapshots.
	fullPart = 4
	fullLook = time.Second // between two looks at the disk
)

// diskWatch tells whether the metadata's disk is full, and looks at it at most once in fullLook.
type diskWatch struct {
	dir    config.Layout
	cfg    *config.Config
	fs     vfs.FS
	log    *slog.Logger
	onFull func()

	mu     sync.Mutex // guards the rest
	looked time.Time
	full   bool
}

// isFull reports whether the metadata reserve is used up (rule 9).
func (d *diskWatch) isFull() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if now := time.Now(); now.Sub(d.looked) >= fullLook {
		d.looked = now
		was := d.full
		d.full, _ = d.room()
		if d.full && !was {
			d.log.Error("the metadata disk is full; only deletes are accepted until a voter with room leads")
			d.onFull()
		}
	}
	return d.full
}

// room looks at the disk. tight: less than twice of what counts as full is left.
func (d *diskWatch) room() (full, tight bool) {
	use, err := d.fs.GetDiskUsage(d.dir.Meta())
	if err != nil {
		return false, false
	}
	least := d.cfg.MetadataReserveOf(int64(use.TotalBytes)) / fullPart
	return int64(use.AvailBytes) < least, int64(use.AvailBytes) < 2*least
}
