package fuse_test

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

// A mount that ends with its daemon has the request loop of all others.
func TestMountWithoutHolderHasTheSameLoop(t *testing.T) {
	needFuse(t)
	v := vfstest.NewCluster(t, 3, 1<<30).Open(t, func(*vfs.Options) {})
	m, err := fuse.NewMount(t.Context(), fuse.New(v, fuse.Options{}), t.TempDir(), fuse.MountOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	if m.CanLeave() {
		t.Fatal("it can be left to another daemon")
	}
	until(t, "the daemon's own loop runs", ownLoopRuns)
}

func ownLoopRuns() bool {
	var stacks strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1) // a Builder cannot fail
	return strings.Contains(stacks.String(), "filesystem/fuse.(*server).loop")
}

// A daemon without root has that loop too, and corrects the kernel's pages and size.
func TestMountWithoutRootHasTheSameLoop(t *testing.T) {
	needFuse(t)
	const nobody = 65534
	if os.Getenv(insideEnv) == "" {
		t.Fatal("the tests have no mount namespace of their own")
	}
	top, err := os.MkdirTemp("/tmp", "honeyant-fuse-")
	succeed(t, err)
	t.Cleanup(func() { succeed(t, unix.Unmount(top, unix.MNT_DETACH), os.Remove(top)) })
	succeed(t, unix.Mount("memory", top, "tmpfs", 0, "mode=1777"))
	// The namespace gets the device and the settings of a machine whose users may mount.
	device, settings := filepath.Join(top, "fuse"), filepath.Join(top, "fuse.conf")
	succeed(t, unix.Mknod(device, unix.S_IFCHR, int(unix.Mkdev(10, 229))), os.Chmod(device, 0o666), os.WriteFile(settings, []byte("user_allow_other\n"), 0o644))
	for from, to := range map[string]string{device: "/dev/fuse", settings: "/etc/fuse.conf"} {
		succeed(t, unix.Mount(from, to, "", unix.MS_BIND, ""))
		t.Cleanup(func() { succeed(t, unix.Unmount(to, unix.MNT_DETACH)) })
	}
	d := &daemon{t: t, paths: []string{filepath.Join(top, "m1"), filepath.Join(top, "m2")}, user: &syscall.Credential{Uid: nobody, Gid: nobody}}
	for _, path := range d.paths {
		succeed(t, os.Mkdir(path, 0o755), os.Chown(path, nobody, nobody))
	}
	d.start("TMPDIR=" + top)
	t.Cleanup(d.stop)
	there := openFor(t, filepath.Join(d.paths[1], "f"), os.O_RDWR|os.O_CREATE)
	here := openFor(t, filepath.Join(d.paths[0], "f"), os.O_RDONLY)
	for round, size := range []int{5000, 5000, 9000} {
		want := bytes.Repeat([]byte{byte(round)}, size)
		replaceContent(t, there, want)
		succeed(t, there.Sync(), unix.Flock(int(here.Fd()), unix.LOCK_SH))
		expectContent(t, here, want)
		succeed(t, unix.Flock(int(here.Fd()), unix.LOCK_UN))
	}
	if d.ask("loop") != "true" {
		t.Error("the daemon has another loop")
	}
}
