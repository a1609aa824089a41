package fuse_test

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// until waits for a condition.
func until(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not within a minute: %s", what)
		}
	}
}

// bindHere binds a file or directory in the test's mount namespace.
func bindHere(t *testing.T, source, point string) (unbind func()) {
	t.Helper()
	succeed(t, unix.Mount(source, point, "", unix.MS_BIND, ""))
	unbind = sync.OnceFunc(func() { succeed(t, unix.Unmount(point, unix.MNT_DETACH)) })
	t.Cleanup(unbind)
	return unbind
}

// bindInContainer binds a file in a new mount namespace, and returns a path that leads to it.
func bindInContainer(t *testing.T, source, point string) (path string, end func()) {
	t.Helper()
	box := exec.Command("sh", "-c", `mount --bind "$0" "$1" && echo && exec cat`, source, point)
	box.SysProcAttr, box.Stderr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}, os.Stderr
	in, err := box.StdinPipe()
	succeed(t, err)
	out, err := box.StdoutPipe()
	succeed(t, err, box.Start())
	end = sync.OnceFunc(func() { succeed(t, in.Close(), box.Wait()) })
	t.Cleanup(end)
	_, err = bufio.NewReader(out).ReadString('\n')
	succeed(t, err)
	return fmt.Sprintf("/proc/%d/root%s", box.Process.Pid, point), end
}

// watchInode returns a function that tells whether the colony has deleted a file's present inode.
func watchInode(t *testing.T, path string) (deleted func() bool) {
	f := openFor(t, path, unix.O_PATH)
	return func() bool {
		err := unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH|unix.AT_STATX_FORCE_SYNC, unix.STATX_SIZE, new(unix.Statx_t))
		return err == unix.ESTALE || err == unix.ENOENT
	}
}

func saveByRename(path string) error {
	if err := os.WriteFile(path+".new", []byte("new"), 0o644); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// A bound file keeps its content when it loses its name, and goes with its last mount.
func TestBoundFileOutlivesItsName(t *testing.T) {
	d, outside := serve(t, 2), t.TempDir()
	mounts := proc.WatchMounts()
	defer mounts.Close()
	_, seesAll := mounts.Changed()
	old := bytes.Repeat([]byte("old "), 20_000)
	pins := func() int { n, _ := strconv.Atoi(d.ask("open")); return n }
	var paths []string
	var ends []func()
	var deleted []func() bool
	for _, kind := range []string{"container", "subpath", "nested"} {
		for editor, mount := range slices.Backward(d.paths) {
			for how, lose := range map[string]func(string) error{"saved": saveByRename, "removed": os.Remove} {
				name := fmt.Sprint(kind, "-", how, "-on-", editor)
				source, point := filepath.Join(d.paths[0], name), filepath.Join(outside, name)
				if kind == "nested" {
					point = source + ".point"
				}
				succeed(t, os.WriteFile(source, old, 0o644), os.WriteFile(point, nil, 0o644))
				if editor == 1 { // otherwise the first machine keeps its exclusive lease
					deleted = append(deleted, watchInode(t, filepath.Join(mount, name)))
				}
				time.Sleep(200 * time.Millisecond) // checks are rationed, and the last case may have had many
				if kind == "subpath" {             // as a kubelet does
					f := openFor(t, source, unix.O_PATH)
					ends, source = append(ends, bindHere(t, fmt.Sprint("/proc/self/fd/", f.Fd()), point)), point
				}
				path, end := bindInContainer(t, source, point)
				paths, ends = append(paths, path), append(ends, end)
				if kind == "nested" && editor == 1 || kind != "subpath" && !seesAll { // see posix.md
					until(t, "the daemon notices "+name, func() bool { return pins() >= len(paths) })
				}
				succeed(t, lose(filepath.Join(mount, name)))
			}
		}
	}

	// The bound files would not outlast this one.
	unbound := filepath.Join(d.paths[1], "unbound")
	succeed(t, os.WriteFile(unbound, old, 0o644))
	reaped := watchInode(t, unbound)
	succeed(t, saveByRename(filepath.Join(d.paths[0], "unbound")))
	until(t, "a replaced file is deleted", reaped)
	for _, path := range paths {
		if got, err := os.ReadFile(path); !bytes.Equal(got, old) {
			t.Errorf("%s has %d bytes instead of its old content: %v", filepath.Base(path), len(got), err)
		}
	}

	for _, end := range ends {
		end()
	}
	until(t, "the daemon lets go of the files", func() bool { return pins() == 0 })
	for _, gone := range deleted {
		until(t, "a file without name or mount is deleted", gone)
	}
}

// Paths through a bind mount never look up its root. Had that name expired, the next lookup on the
// host would detach what has been mounted inside since.
func TestMountInsideBoundDirectoryStays(t *testing.T) {
	d, inside := serve(t, 2, notCalm), t.TempDir()
	app, secrets := filepath.Join(d.paths[0], "volumes/app"), filepath.Join(inside, "secrets")
	succeed(t, os.MkdirAll(filepath.Join(app, "secrets"), 0o755))
	bindHere(t, app, inside)
	facts(app)
	succeed(t, os.WriteFile(filepath.Join(d.paths[1], "volumes/unrelated"), nil, 0o644))
	succeed(t, unix.Mount("memory", secrets, "tmpfs", 0, ""))
	facts(app)
	succeed(t, os.WriteFile(filepath.Join(secrets, "key"), nil, 0o600))
	if leaked, err := os.ReadDir(filepath.Join(d.paths[1], "volumes/app/secrets")); len(leaked) > 0 || err != nil {
		t.Errorf("the inner mount is gone, and the other machine sees %v: %v", leaked, err)
	}
}
