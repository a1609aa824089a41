package cheap

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/provision/localcluster"
)

const (
	bytesPerSecond = 70e6
	requestTime    = 2 * time.Millisecond // at least
	flushTime      = 3 * time.Millisecond
	readAheadKiB   = "128" // as on a virtual disk; a loop device may read megabytes
)

// Disk is a slow disk that can stall. Unlike a frozen file system, it then blocks reads too. It is
// a file under a loop device, which this process serves over FUSE.
type Disk struct {
	gofs.Inode
	image *os.File
	read  atomic.Int64

	mu   sync.Mutex // is held during a stall
	free time.Time  // when the last request will be done
}

func attach(m *localcluster.Machine) (*Disk, error) {
	dir := filepath.Join(m.Colony.Dir, m.Name+"-block")
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, err
	}
	image, err := os.OpenFile(m.Image, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	d, root := &Disk{image: image}, &gofs.Inode{}
	server, err := gofs.Mount(dir, root, &gofs.Options{
		OnAdd: func(ctx context.Context) {
			root.AddChild("disk", root.NewPersistentInode(ctx, d, gofs.StableAttr{Mode: syscall.S_IFREG}), true)
		},
		MountOptions: gofuse.MountOptions{MaxWrite: 512 << 10, DirectMount: true, DisableXAttrs: true, FsName: "honeyant-test-disk"},
	})
	if err != nil {
		return nil, errors.Join(err, image.Close())
	}
	go func() {
		server.Wait() // for the colony's sweep
		image.Close()
	}()
	if err := m.AttachDisk(filepath.Join(dir, "disk")); err != nil {
		return nil, err
	}
	return d, limitReadAhead(m)
}

// limitReadAhead lasts until the test ends. A loop device would keep it for its next user.
func limitReadAhead(m *localcluster.Machine) error {
	var s unix.Stat_t
	if err := unix.Stat(m.Disk, &s); err != nil {
		return err
	}
	setting := fmt.Sprintf("/sys/dev/block/%d:%d/queue/read_ahead_kb", unix.Major(s.Dev), unix.Minor(s.Dev))
	before, err := os.ReadFile(setting)
	if err != nil {
		return err
	}
	m.Colony.T.Cleanup(func() { m.Colony.Must(os.WriteFile(setting, before, 0)) })
	return os.WriteFile(setting, []byte(readAheadKiB), 0)
}

// Stall holds up all requests. Call end also if the test fails: no process can die in a request.
func (d *Disk) Stall() (end func()) {
	d.mu.Lock()
	return d.mu.Unlock
}

// BytesRead counts from the disk's start.
func (d *Disk) BytesRead() int64 { return d.read.Load() }

// work waits for the earlier requests, and for this one.
func (d *Disk) work(takes time.Duration) {
	d.mu.Lock()
	wait := max(0, time.Until(d.free)) + takes
	d.free = time.Now().Add(wait)
	d.mu.Unlock()
	time.Sleep(wait)
}

func transferTime(data []byte) time.Duration {
	return max(requestTime, time.Duration(len(data))*time.Second/bytesPerSecond)
}

// Getattr implements gofs.NodeGetattrer.
func (d *Disk) Getattr(_ context.Context, _ gofs.FileHandle, out *gofuse.AttrOut) syscall.Errno {
	var s syscall.Stat_t
	err := syscall.Stat(d.image.Name(), &s)
	out.FromStat(&s)
	return gofs.ToErrno(err)
}

// Open implements gofs.NodeOpener.
func (d *Disk) Open(context.Context, uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	return nil, gofuse.FOPEN_DIRECT_IO, 0
}

// Read implements gofs.NodeReader.
func (d *Disk) Read(_ context.Context, _ gofs.FileHandle, to []byte, offset int64) (gofuse.ReadResult, syscall.Errno) {
	d.work(transferTime(to))
	n, err := d.image.ReadAt(to, offset)
	if err != nil && err != io.EOF {
		return nil, gofs.ToErrno(err)
	}
	d.read.Add(int64(n))
	return gofuse.ReadResultData(to[:n]), 0
}

// Write implements gofs.NodeWriter.
func (d *Disk) Write(_ context.Context, _ gofs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	d.work(transferTime(data))
	n, err := d.image.WriteAt(data, offset)
	return uint32(n), gofs.ToErrno(err)
}

// Fsync implements gofs.NodeFsyncer. The image need not outlive the host, so it is not synced.
func (d *Disk) Fsync(context.Context, gofs.FileHandle, uint32) syscall.Errno {
	d.work(flushTime)
	return 0
}
