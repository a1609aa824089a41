package namespaces_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant/provision/localcluster"
)

// blockBytes is what a power cut keeps or loses as a whole.
const blockBytes = 4096

// volatile is a disk with a write cache: what was not flushed is lost, in any part, when the
// power is cut. It is the one file of a FUSE file system under a loop device, because this
// needs no device mapper. It can be slow, too.
type volatile struct {
	gofs.Inode
	image  *os.File
	server *gofuse.Server

	mu    sync.Mutex // guards the fields below; held during I/O: one request at a time, as a disk
	cache map[int64][]byte
	off   bool          // no power: every request fails
	slow  time.Duration // each write and flush takes so much longer
	size  int64
	cuts  int // so far
}

// newVolatile mounts the machine's disk on a volatile one, and returns it.
func newVolatile(m *machine) (*volatile, error) {
	f, err := os.OpenFile(m.Image, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	v := &volatile{image: f, cache: map[int64][]byte{}, size: info.Size()}
	at := filepath.Join(m.Colony.Dir, m.Name+"-block")
	if err := os.MkdirAll(at, 0o755); err != nil {
		return nil, err
	}
	root := &gofs.Inode{}
	v.server, err = gofs.Mount(at, root, &gofs.Options{
		OnAdd: func(ctx context.Context) {
			root.AddChild("disk", root.NewPersistentInode(ctx, v, gofs.StableAttr{Mode: syscall.S_IFREG}), true)
		},
		MountOptions: gofuse.MountOptions{MaxWrite: 256 << 10, DirectMount: true, FsName: "honeyant-test-disk"},
	})
	if err != nil {
		return nil, err
	}
	return v, m.AttachDisk(filepath.Join(at, "disk"))
}

// close waits until the colony's sweep has unmounted the disk.
func (v *volatile) close() error {
	gone := make(chan struct{})
	go func() { v.server.Wait(); close(gone) }()
	select {
	case <-gone:
		return v.image.Close()
	case <-time.After(10 * time.Second):
		return fmt.Errorf("%s is still in use", v.image.Name())
	}
}

// Getattr implements gofs.NodeGetattrer.
func (v *volatile) Getattr(_ context.Context, _ gofs.FileHandle, out *gofuse.AttrOut) syscall.Errno {
	out.Mode, out.Size, out.Nlink = syscall.S_IFREG|0o600, uint64(v.size), 1
	return 0
}

// Open implements gofs.NodeOpener.
func (v *volatile) Open(context.Context, uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.cuts, gofuse.FOPEN_DIRECT_IO, 0
}

// dead reports whether the power was cut since a handle was opened. The file system of before a cut
// lives on if another mount namespace has copied its mount, and would overwrite the journal of the
// new one. v.mu is held.
func (v *volatile) dead(h gofs.FileHandle) bool { return v.off || h != v.cuts }

// Read implements gofs.NodeReader.
func (v *volatile) Read(_ context.Context, h gofs.FileHandle, dest []byte, off int64) (gofuse.ReadResult, syscall.Errno) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.dead(h) {
		return nil, syscall.EIO
	}
	if off >= v.size {
		return gofuse.ReadResultData(nil), 0
	}
	dest = dest[:min(int64(len(dest)), v.size-off)]
	if _, err := v.image.ReadAt(dest, off); err != nil {
		return nil, syscall.EIO
	}
	for at := off / blockBytes * blockBytes; at < off+int64(len(dest)); at += blockBytes {
		if block, ok := v.cache[at]; ok {
			from := max(at, off)
			copy(dest[from-off:], block[from-at:])
		}
	}
	return gofuse.ReadResultData(dest), 0
}

// Write implements gofs.NodeWriter.
func (v *volatile) Write(_ context.Context, h gofs.FileHandle, data []byte, off int64) (uint32, syscall.Errno) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.wait()
	if v.dead(h) {
		return 0, syscall.EIO
	}
	for rest := data; len(rest) > 0; {
		at := off / blockBytes * blockBytes
		block, ok := v.cache[at]
		if !ok {
			block = make([]byte, blockBytes)
			if _, err := v.image.ReadAt(block, at); err != nil {
				return 0, syscall.EIO
			}
			v.cache[at] = block
		}
		n := copy(block[off-at:], rest)
		rest, off = rest[n:], off+int64(n)
	}
	return uint32(len(data)), 0
}

// Fsync implements gofs.NodeFsyncer: it is the flush of the disk's cache.
func (v *volatile) Fsync(_ context.Context, h gofs.FileHandle, _ uint32) syscall.Errno {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.wait()
	if v.dead(h) {
		return syscall.EIO
	}
	return v.flush(func() bool { return true })
}

// flush writes the blocks of the cache that keep chooses; the others stay in it.
func (v *volatile) flush(keep func() bool) syscall.Errno {
	for at, block := range v.cache {
		if !keep() {
			continue
		}
		if _, err := v.image.WriteAt(block, at); err != nil {
			return syscall.EIO
		}
		delete(v.cache, at)
	}
	return 0
}

// wait is the slowness; v.mu is held.
func (v *volatile) wait() {
	if v.slow > 0 {
		<-time.After(v.slow)
	}
}

// drag makes every write and flush slower.
func (v *volatile) drag(by time.Duration) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.slow = by
}

// cut takes the power away: half of what was not flushed is lost, which half is chance. It
// returns how many blocks were.
func (v *volatile) cut(chance *rand.Rand) (lost int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.off = true
	v.cuts++
	v.flush(func() bool { return chance.IntN(2) == 0 })
	lost = len(v.cache)
	clear(v.cache)
	return lost
}

// power gives it back.
func (v *volatile) power() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.off = false
}

// black is a machine after its power is gone: the processes are dead, the kernel knows nothing
// of the disk any more.
func black(m *machine) {
	m.Colony.T.Helper()
	if m.Running() {
		m.Kill()
	}
	m.Colony.Must(localcluster.Run("umount", m.Disk))
}

// relight mounts the disk of a black machine again, which replays its journal, and starts the
// daemon.
func relight(m *machine, v *volatile) {
	m.Colony.T.Helper()
	v.power()
	if err := m.AttachDisk(filepath.Join(m.Colony.Dir, m.Name+"-block", "disk")); err != nil {
		m.Colony.T.Fatalf("the local file system did not survive the power cut: %v", err)
	}
	m.Launch()
}
