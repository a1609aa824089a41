package daemon

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/diskspace"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/disk"
)

const (
	probeFile   = "PROBE"     // in the node's directory and in each store; its content means nothing
	probeWait   = time.Second // then the report says that the write is in progress
	probeMemory = time.Minute // for which a slow write is remembered
)

// probe tests a disk by overwriting one byte and syncing it. That needs no space and no commit of
// the file system's journal. A write that hangs keeps its goroutine, and no second one starts.
type probe struct {
	write   func() (health.Disk, error)
	retired atomic.Bool // its store has failed

	mu      sync.Mutex    // guards all below
	running chan struct{} // closed when the write in progress ends; nil if there is none
	began   time.Time
	ended   time.Time
	slowAt  time.Time
	last    health.Disk
	err     error
}

// start begins a write unless one is in progress. end is closed when that write ends.
func (p *probe) start() (end <-chan struct{}, began time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running == nil {
		p.running, p.began = make(chan struct{}), time.Now()
		go p.run()
	}
	return p.running, p.began
}

func (p *probe) run() {
	found, err := p.write()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended, p.err = time.Now(), err
	p.last.Full, p.last.Tight, p.last.Free, p.last.Error = found.Full, found.Tight, found.Free, found.Error
	p.last.NoInodes, p.last.Refusal = found.NoInodes, found.Refusal
	if took := p.ended.Sub(p.began); took >= p.last.Slowest || p.ended.Sub(p.slowAt) > probeMemory {
		p.last.Slowest, p.slowAt = took, p.ended
	}
	close(p.running)
	p.running = nil
}

// settle waits for the write in progress, for as long as the disk takes.
func (p *probe) settle() {
	p.mu.Lock()
	running := p.running
	p.mu.Unlock()
	if running != nil {
		<-running
	}
}

// state returns how the disk stands now, and the error of the last write.
func (p *probe) state() (health.Disk, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	d := p.last
	d.Age = min(time.Since(p.ended), time.Hour)
	if p.running != nil {
		d.Waiting = time.Since(p.began)
	}
	return d, p.err
}

// probeAll tests disks side by side, and waits until each write has ended or is probeWait old.
func probeAll(ctx context.Context, probes []*probe) []health.Disk {
	disks := make([]health.Disk, len(probes))
	var all sync.WaitGroup
	for i, p := range probes {
		all.Go(func() {
			end, began := p.start()
			ctx, cancel := context.WithDeadline(ctx, began.Add(probeWait))
			defer cancel()
			select {
			case <-end:
			case <-ctx.Done():
			}
			disks[i], _ = p.state()
		})
	}
	all.Wait()
	return disks
}

// diskRefuses tells the errors of a disk from those of the process, such as too many open files.
func diskRefuses(err error) (syscall.Errno, bool) {
	var errno syscall.Errno
	errors.As(err, &errno)
	return errno, errno == syscall.EIO || errno == syscall.EROFS
}

// metadataProbe tests the disk of the metadata. fs must not encrypt: that forbids overwriting.
func metadataProbe(fs vfs.FS, dir string, room func() (full, tight bool)) *probe {
	return &probe{last: health.Disk{Path: dir, Metadata: true}, write: func() (d health.Disk, err error) {
		f, err := fs.OpenReadWrite(filepath.Join(dir, probeFile), vfs.WriteCategoryUnspecified)
		if err == nil {
			if _, err = f.WriteAt([]byte{'\n'}, 0); err == nil {
				err = f.SyncData()
			}
			err = errors.Join(err, f.Close())
		}
		if errno, refused := diskRefuses(err); refused {
			d.Error = errno.Error()
		}
		d.Full, d.Tight = room()
		if lacksInodes(fs, dir) {
			d.NoInodes, d.Full, d.Tight = true, true, true
		}
		if use, err := fs.GetDiskUsage(config.Layout(dir).Meta()); err == nil {
			d.Free = int64(use.AvailBytes)
		}
		return d, err
	}}
}

// errStoreGone means that a store's directory was emptied or unmounted while the daemon ran.
var errStoreGone = errors.New("the store's directory is gone")

// probeStore tests the disk of a store. An I/O error is that of the store, not of the machine: see
// stores.usage. Any other refusal may pass, and makes the machine unfit meanwhile.
func probeStore(fs disk.FS, path string, store *chunk.Store) (d health.Disk, err error) {
	err = overwriteProbe(fs)
	if _, died := diskRefuses(err); died || errors.Is(err, errStoreGone) {
		return d, err
	}
	exhausted := diskspace.Of(path).Exhausted()
	err = store.TestWrite(err != nil || exhausted)
	if errno, died := diskRefuses(err); err != nil && !died {
		d.Refusal, d.NoInodes = honeyant.Plain(err), exhausted && errno == syscall.ENOSPC
		if errno != 0 {
			d.Refusal = errno.Error()
		}
	}
	return d, err
}

func overwriteProbe(fs disk.FS) error {
	f, err := fs.Open("STORE")
	if errors.Is(err, honeyant.NotExist) {
		return errStoreGone
	}
	if err == nil {
		_ = f.Close() // nothing was written
	}
	if f, err = fs.Open(probeFile); errors.Is(err, honeyant.NotExist) {
		f, err = fs.Create(probeFile)
	}
	if err != nil {
		return err
	}
	if _, err = f.WriteAt([]byte{'\n'}, 0); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
