package fuse_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// mappedAt shows dir at a new path with all IDs raised by shift, as for a container that has a user
// namespace.
func mappedAt(t *testing.T, dir string, shift int) string {
	t.Helper()
	ids := []syscall.SysProcIDMap{{ContainerID: 0, HostID: shift, Size: 65536}}
	keeper := exec.Command("sleep", "600")
	keeper.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER, UidMappings: ids, GidMappings: ids}
	if err := keeper.Start(); err != nil {
		t.Skip("needs user namespaces: ", err)
	}
	users, err1 := os.Open(fmt.Sprintf("/proc/%d/ns/user", keeper.Process.Pid))
	_, _ = keeper.Process.Kill(), keeper.Wait() // the descriptor keeps the namespace
	tree, err2 := unix.OpenTree(unix.AT_FDCWD, dir, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
	at := dir + "-mapped"
	if err := errors.Join(err1, err2, os.Mkdir(at, 0o755)); err != nil {
		t.Fatal(err)
	}
	defer users.Close()
	defer unix.Close(tree)
	if err := unix.MountSetattr(tree, "", unix.AT_EMPTY_PATH, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_IDMAP, Userns_fd: uint64(users.Fd())}); err != nil {
		t.Fatalf("mapping the mount: %v", err)
	}
	if err := unix.MoveMount(tree, "", unix.AT_FDCWD, at, unix.MOVE_MOUNT_F_EMPTY_PATH); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(at, unix.MNT_DETACH) }) // the daemon's end reports one that stays
	return at
}

func TestIDMappedMount(t *testing.T) {
	var name unix.Utsname
	var major, minor int
	_ = unix.Uname(&name) // it cannot fail
	if _, _ = fmt.Sscanf(unix.ByteSliceToString(name.Release[:]), "%d.%d", &major, &minor); major*100+minor < 612 {
		t.Skip("needs Linux 6.12")
	}
	const shift = 100000
	plain := serve(t, 1).paths[0]
	if err := errors.Join(os.Chmod(plain, 0o777), os.WriteFile(plain+"/secret", nil, 0o600), os.WriteFile(plain+"/setuid", []byte("x"), 0o600),
		unix.Chmod(plain+"/setuid", 0o4777)); err != nil {
		t.Fatal(err)
	}
	mapped := mappedAt(t, plain, shift)
	user := exec.Command("sh", "-ec", "echo data >file; mkdir dir; ln -s file link; mkfifo fifo; mv file dir; ln dir/file file; : >setuid; if cat secret; then exit 1; fi")
	user.Dir, user.SysProcAttr = mapped, &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: shift + 5, Gid: shift + 6}}
	if out, err := user.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if err := os.Chown(mapped+"/secret", shift+5, shift+6); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"file", "dir", "link", "fifo", "secret"} {
		for dir, base := range map[string]uint32{plain: 0, mapped: shift} {
			var st unix.Stat_t
			if err := unix.Lstat(filepath.Join(dir, name), &st); err != nil || st.Uid != base+5 || st.Gid != base+6 {
				t.Errorf("%s/%s belongs to %d:%d, %v; want %d:%d", dir, name, st.Uid, st.Gid, err, base+5, base+6)
			}
		}
	}
	if info, err := os.Stat(plain + "/setuid"); err != nil || info.Mode()&os.ModeSetuid != 0 {
		t.Errorf("after a truncation by a user: %v, %v", info, err)
	}
	if err := os.WriteFile(mapped+"/unmapped", nil, 0o644); !errors.Is(err, unix.EOVERFLOW) {
		t.Errorf("a user outside the mapping makes a file: %v", err)
	}
}

// The kernel names no caller in LISTXATTR once it allows ID-mapped mounts.
func TestOnlyRootListsTrustedNames(t *testing.T) {
	dir := serve(t, 1).paths[0]
	if err := errors.Join(unix.Setxattr(dir, "trusted.a", nil, 0), unix.Setxattr(dir, "user.a", nil, 0)); err != nil {
		t.Fatal(err)
	}
	for uid, want := range map[int]string{0: "trusted.a user.a ", 1000: "user.a "} {
		got := make(chan string)
		go func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			_ = unix.Setfsuid(uid) // it never reports an error
			list := make([]byte, 100)
			n, err := unix.Listxattr(dir, list)
			_ = unix.Setfsuid(0)
			got <- fmt.Sprint(strings.ReplaceAll(string(list[:max(n, 0)]), "\x00", " "), err)
		}()
		if got := <-got; got != want+"<nil>" {
			t.Errorf("user %d lists %q, want %q", uid, got, want)
		}
	}
}
