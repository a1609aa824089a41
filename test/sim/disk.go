package sim

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/honeyant/honeyant/storage/disk"
)

// Disk is what a machine stores on: files for metadata and their log, and a directory of
// chunks. Safe for concurrent use.
type Disk struct {
	mu     sync.Mutex // guards all below
	files  *vfs.MemFS
	chunks *disk.Memory
	slow   time.Duration
	hang   chan struct{} // not nil: syncs wait until it is closed
	broken error         // what the probe's sync fails with
	undo   []func()
	syncs  int64
}

// syncTime is what each sync of a healthy store takes.
const syncTime = time.Millisecond

func newDisk(dir string) *Disk {
	d := &Disk{files: vfs.NewCrashableMem(), chunks: disk.NewMemory(0)}
	d.chunks.Inject(disk.Fault{Op: disk.OpSync, Delay: syncTime})
	if err := makeDirs(d.files, dir); err != nil {
		panic(err) // memory does not fail
	}
	return d
}

// makeDirs makes a directory with its parents, durably.
func makeDirs(fs vfs.FS, path string) error {
	if err := fs.MkdirAll(path, 0o700); err != nil {
		return err
	}
	for {
		d, err := fs.OpenDir(path)
		if err != nil {
			return err
		}
		if err := errors.Join(d.Sync(), d.Close()); err != nil {
			return err
		}
		if path == filepath.Dir(path) {
			return nil
		}
		path = filepath.Dir(path)
	}
}

// Chunks returns the store's directory at present.
func (d *Disk) Chunks() *disk.Memory {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.chunks
}

// Files returns the file system of metadata and log at present. Of its syncs only those of the
// log and the probe have faults: the others happen under locks of Pebble, and fake time stands
// still while a goroutine waits for a lock.
func (d *Disk) Files() vfs.FS {
	d.mu.Lock()
	defer d.mu.Unlock()
	return errorfs.Wrap(thinLogs{d.files}, errorfs.InjectorFunc(func(op errorfs.Op) error {
		sync := op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData || op.Kind == errorfs.OpFileSyncTo
		if sync && (strings.HasSuffix(op.Path, ".log") || filepath.Base(op.Path) == "PROBE") {
			d.mu.Lock()
			slow, hang, broken := d.slow, d.hang, d.broken
			d.syncs++
			d.mu.Unlock()
			if hang != nil {
				<-hang
			}
			if slow > 0 && !closingLog() {
				Sleep(slow)
			}
			if !strings.HasSuffix(op.Path, ".log") {
				return broken
			}
		}
		return nil
	}))
}

// Syncs counts the syncs of the log and of the metadata's probe.
func (d *Disk) Syncs() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.syncs
}

// closingLog reports whether Pebble calls to close a log. It holds a lock for that, which its
// background work may want. Even a database without a log of its own syncs an empty one then.
func closingLog() bool {
	var callers [16]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for {
		frame, more := frames.Next()
		if closing := strings.HasSuffix(frame.Function, "(*LogWriter).closeInternal"); closing || !more {
			return closing
		}
	}
}

// Slow makes each sync of the disk take so long, until Undo.
func (d *Disk) Slow(each time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.slow = each
	d.undo = append(d.undo, d.chunks.Inject(disk.Fault{Op: disk.OpSync, Delay: each}))
}

// SetSyncTime makes each sync take exactly so long, in the log and in the store, until Undo. Slow
// adds to the time of a healthy store.
func (d *Disk) SetSyncTime(each time.Duration) {
	d.Slow(each - syncTime)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.slow = each
}

// Undo takes all faults back.
func (d *Disk) Undo() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.slow, d.hang, d.broken = 0, nil, nil
	for _, undo := range d.undo {
		undo()
	}
	d.undo = nil
}

// fall replaces the disks by what a crash leaves of them, with the metadata below to instead
// of from. Faults do not survive it.
func (d *Disk) fall(process bool, rng *rand.Rand, from, to string) error {
	d.Undo()
	d.mu.Lock()
	defer d.mu.Unlock()
	if process {
		d.files = d.files.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rng})
		d.chunks = d.chunks.Kill()
	} else {
		d.files = d.files.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50 * rng.IntN(2), RNG: rng})
		d.chunks = d.chunks.Crash(rng)
	}
	d.chunks.Inject(disk.Fault{Op: disk.OpSync, Delay: syncTime})
	if err := d.files.Rename(from, to); err != nil {
		return err
	}
	return makeDirs(d.files, to)
}
