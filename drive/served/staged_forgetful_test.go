// A killed process loses nothing that the kernel has, so it cannot show a missing fsync. This FUSE
// file system passes all calls to a directory, and notes what a power cut would leave: a file's
// bytes as of its last fsync, and a directory's names as of its own.

package served_test

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	loopback "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/meta/record"
)

// tree has the contents of files by their paths.
type tree map[string]string

type forgetful struct {
	fuse.RawFileSystem
	t       *testing.T
	mount   string
	backing string

	mu      sync.Mutex
	bytes   map[uint64]string            // synced, by inode
	names   map[uint64]map[string]uint64 // likewise
	ordered map[uint64]bool              // see door.Upload; nil unless it plays a colony
	hasty   []tree                       // after each rename: the present names with the synced bytes
	failIn  int                          // the sync that brings this to 0 fails
}

func mountForgetful(t *testing.T, colony bool) *forgetful {
	if os.Geteuid() != 0 || unix.Access("/dev/fuse", unix.W_OK) != nil {
		t.Skip("needs root and /dev/fuse")
	}
	f := &forgetful{t: t, mount: t.TempDir(), backing: t.TempDir(), bytes: map[uint64]string{}, names: map[uint64]map[string]uint64{}}
	if colony {
		f.ordered = map[uint64]bool{}
	}
	f.RawFileSystem = loopback.NewNodeFS(must(loopback.NewLoopbackRoot(f.backing)), &loopback.Options{RootStableAttr: &loopback.StableAttr{Ino: inodeOf(f.backing)}})
	server := must(fuse.NewServer(f, f.mount, &fuse.MountOptions{DirectMountStrict: true, DisabledCapabilities: fuse.CAP_PASSTHROUGH}))
	go server.Serve()
	t.Cleanup(func() { must(0, unix.Unmount(f.mount, unix.MNT_DETACH)) })
	must(0, server.WaitMount())
	return f
}

func inodeOf(name string) uint64 { return must(os.Lstat(name)).Sys().(*syscall.Stat_t).Ino }

// pin keeps the backing file system from using a number again.
func (f *forgetful) pin(name string) uint64 {
	held := must(os.OpenFile(name, unix.O_PATH|unix.O_NOFOLLOW, 0))
	f.t.Cleanup(func() { held.Close() })
	return inodeOf(name)
}

func (f *forgetful) walk(do func(name string)) {
	must(0, filepath.WalkDir(f.backing, func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.Type() != fs.ModeSymlink {
			do(name)
		}
		return err
	}))
}

func (f *forgetful) store(name string) {
	ino := f.pin(name)
	if !must(os.Lstat(name)).IsDir() {
		f.bytes[ino] = string(must(os.ReadFile(name)))
		return
	}
	f.names[ino] = map[string]uint64{}
	for _, e := range must(os.ReadDir(name)) {
		f.names[ino][e.Name()] = f.pin(name + "/" + e.Name())
	}
}

// sync stores a node, and calls then with its name and inode.
func (f *forgetful) sync(node fuse.InHeader, then func(name string, ino uint64)) fuse.Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failIn--
	if f.failIn == 0 {
		return fuse.EIO
	}
	var attr fuse.AttrOut
	status := f.GetAttr(nil, &fuse.GetAttrIn{InHeader: node}, &attr)
	f.walk(func(name string) {
		if inodeOf(name) == attr.Ino {
			f.store(name)
			then(name, attr.Ino)
		}
	})
	return status
}

func (f *forgetful) Fsync(_ <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	return f.sync(in.InHeader, func(name string, ino uint64) {
		if f.ordered[ino] {
			f.store(path.Dir(name))
		}
	})
}

func (f *forgetful) FsyncDir(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	return f.Fsync(cancel, in)
}

func (f *forgetful) GetXAttr(cancel <-chan struct{}, in *fuse.InHeader, name string, value []byte) (uint32, fuse.Status) {
	if name != record.XattrUpload || f.ordered == nil {
		return f.RawFileSystem.GetXAttr(cancel, in, name, value)
	}
	return uint32(copy(value, "1")), f.sync(*in, func(_ string, ino uint64) { f.ordered[ino] = true })
}

// Rename notes the worst moment for a power cut: a name may reach the disk without any sync.
func (f *forgetful) Rename(cancel <-chan struct{}, in *fuse.RenameIn, from, to string) fuse.Status {
	status := f.RawFileSystem.Rename(cancel, in, from, to)
	f.mu.Lock()
	defer f.mu.Unlock()
	left := tree{}
	f.walk(func(name string) { left[must(filepath.Rel(f.backing, name))] = f.bytes[inodeOf(name)] })
	f.hasty = append(f.hasty, left)
	return status
}

// settle makes everything durable. The nth sync from now on fails, unless n is 0.
func (f *forgetful) settle(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.walk(f.store)
	f.hasty, f.failIn = nil, n
}

// cut returns what a power cut leaves now, what one could have left since settle, and whether the
// failing sync has come.
func (f *forgetful) cut() (now tree, earlier []tree, failed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now = tree{}
	var collect func(at string, dir uint64)
	collect = func(at string, dir uint64) {
		for name, ino := range f.names[dir] {
			now[at+name] = f.bytes[ino]
			collect(at+name+"/", ino)
		}
	}
	collect("", inodeOf(f.backing))
	return now, f.hasty, f.failIn <= 0
}
