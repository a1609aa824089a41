package fuse_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

const immutable = 0x10 // FS_IMMUTABLE_FL

// touch makes a file without Go's poller, which would ask the mount that this process serves.
func touch(path string) error {
	fd, err := unix.Open(path, unix.O_CREAT|unix.O_WRONLY|unix.O_CLOEXEC, 0o644)
	if err != nil {
		return err
	}
	return unix.Close(fd)
}

// flagsOf reads a directory's flags, or skips where the file system has none.
func flagsOf(t *testing.T, dir string) uint32 {
	t.Helper()
	f, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	flags, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS)
	if err != nil {
		t.Skipf("%s has no flags: %v", dir, err)
	}
	return flags
}

// A guarded mount point is the volume or an error: while no daemon serves it, after a restart of
// the machine, and with old files below it. Unmount gives the directory back as it was.
func TestGuardedMountPoint(t *testing.T) {
	needFuse(t)
	cluster := vfstest.NewCluster(t, 1, 1<<30)
	volume := cluster.Open(t, nil)
	dir := filepath.Join(t.TempDir(), "colony")
	if err := os.MkdirAll(filepath.Join(dir, "old"), 0o750); err != nil {
		t.Fatal(err)
	}
	before, empty := flagsOf(t, dir), t.TempDir()
	t.Cleanup(func() { _ = fuse.Unmount(context.Background(), dir) }) // normally gone
	refused := func(when string, want error) {
		t.Helper()
		if err := touch(filepath.Join(dir, "f")); !errors.Is(err, want) {
			t.Errorf("%s: a file is made: %v, want %v", when, err, want)
		}
	}
	mount := func(o fuse.MountOptions) *fuse.Mount {
		t.Helper()
		m, err := fuse.NewMount(t.Context(), fuse.New(volume, fuse.Options{KernelCache: o.Force}), dir, o)
		if err != nil {
			t.Fatal(err)
		}
		if err := touch(filepath.Join(dir, "f")); err != nil {
			t.Error(err)
		}
		return m
	}
	within(t, 60*time.Second, "mounting and unmounting", func() {
		var limit unix.Rlimit
		succeed(t, unix.Getrlimit(unix.RLIMIT_FSIZE, &limit))
		succeed(t, unix.Setrlimit(unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: 256 << 20, Max: limit.Max})) // less than an inbox
		_, err := fuse.NewMount(t.Context(), fuse.New(volume, fuse.Options{}), empty, fuse.MountOptions{Guard: true})
		succeed(t, unix.Setrlimit(unix.RLIMIT_FSIZE, &limit))
		if err == nil {
			t.Error("it is mounted without memory for requests")
		}
		if mounted(t, empty) || flagsOf(t, empty) != before {
			t.Error("a mount that failed leaves its guard")
		}
		if err := fuse.Guard(t.Context(), dir, slog.New(slog.DiscardHandler)); err != nil {
			t.Error(err)
		}
		refused("before the first mount", unix.ENOTCONN)
		if _, err := os.ReadDir(dir); !errors.Is(err, unix.ENOTCONN) {
			t.Errorf("the bare directory is listed: %v", err)
		}
		if _, err := fuse.NewMount(t.Context(), fuse.New(volume, fuse.Options{}), dir, fuse.MountOptions{Guard: true}); !errors.Is(err, honeyant.NotEmpty) {
			t.Errorf("mounted over old files unasked: %v", err)
		}
		for _, when := range []string{"after the first mount", "after the second"} {
			m := mount(fuse.MountOptions{Guard: true, Force: true})
			if names := fuse.Beneath(dir, 10); !slices.Equal(names, []string{"old"}) {
				t.Errorf("below the mount are %q", names)
			}
			if err := m.Close(); err != nil {
				t.Error(err)
			}
			refused(when, unix.ENOTCONN)
		}

		// A restart of the machine takes all mounts away.
		if err := unix.Unmount(dir, 0); err != nil || mounted(t, dir) {
			t.Errorf("still mounted: %v", err)
		}
		refused("after a restart of the machine", unix.EPERM)
		m := mount(fuse.MountOptions{Guard: true, Force: true})
		if err := unix.Unmount(dir, 0); err != nil { // umount(8)
			t.Error(err)
		}
		refused("after umount(8)", unix.ENOTCONN)
		if err := m.Close(); err != nil {
			t.Error(err)
		}

		if err := fuse.Unmount(t.Context(), dir); err != nil {
			t.Error(err)
		}
		if mounted(t, dir) || flagsOf(t, dir) != before {
			t.Errorf("mounted %v, flags %x, want %x", mounted(t, dir), flagsOf(t, dir), before)
		}
		if n, err := unix.Llistxattr(dir, nil); err != nil || n != 0 {
			t.Errorf("%d bytes of attributes are left, %v", n, err)
		}
		if err := fuse.Unmount(t.Context(), dir); !errors.Is(err, honeyant.NotExist) {
			t.Errorf("unmounted again: %v", err)
		}
		if err := os.Remove(filepath.Join(dir, "old")); err != nil {
			t.Error(err)
		}
		if err := mount(fuse.MountOptions{}).Close(); err != nil {
			t.Error(err)
		}
		if err := touch(filepath.Join(dir, "f")); err != nil {
			t.Errorf("a mount without a guard leaves one: %v", err)
		}
	})
}

// A mount point may be named by symbolic links, also while it does not answer.
func TestGuardThroughLinks(t *testing.T) {
	needFuse(t)
	top := t.TempDir()
	dir, link, second := filepath.Join(top, "colony"), filepath.Join(top, "link"), filepath.Join(top, "second")
	if err := errors.Join(os.Mkdir(dir, 0o755), os.Symlink("colony", link), os.Symlink(link, second)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = fuse.Unmount(context.Background(), dir) }) // normally gone
	for range 2 {
		if err := fuse.Guard(t.Context(), second, slog.New(slog.DiscardHandler)); err != nil || !mounted(t, dir) {
			t.Errorf("guarded by a link: %v", err)
		}
	}
	if err := fuse.Unmount(t.Context(), second); err != nil || mounted(t, dir) {
		t.Errorf("unmounted by a link: %v", err)
	}
	if err := errors.Join(os.Remove(second), os.Symlink("second", second)); err != nil {
		t.Fatal(err)
	}
	if err := fuse.Guard(t.Context(), second, slog.New(slog.DiscardHandler)); !errors.Is(err, honeyant.Invalid) {
		t.Errorf("a link to itself: %v", err)
	}
}

// A directory that somebody else made immutable stays so.
func TestGuardKeepsOthersFlags(t *testing.T) {
	needFuse(t)
	dir := t.TempDir()
	set := func(flags uint32) {
		f, err := os.Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if err := unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, int(flags)); err != nil {
			t.Skip(err)
		}
	}
	before := flagsOf(t, dir)
	set(before | immutable)
	defer set(before)
	if err := fuse.Guard(t.Context(), dir, slog.New(slog.DiscardHandler)); err != nil {
		t.Error(err)
	}
	if err := fuse.Unmount(t.Context(), dir); err != nil {
		t.Error(err)
	}
	if flags := flagsOf(t, dir); flags != before|immutable {
		t.Errorf("flags %x, want %x", flags, before|immutable)
	}
}
