package fuse_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// TestSetuidAndDevices: programs that run as their owner, and device files, work on a mount that
// allows them, as in a root directory for chroot(2), and on no other.
func TestSetuidAndDevices(t *testing.T) {
	id, err := exec.LookPath("id")
	if err != nil {
		t.Skip(err)
	}
	program, err := os.ReadFile(id)
	if err != nil {
		t.Fatal(err)
	}
	for _, allowed := range []bool{false, true} {
		var env []string
		if allowed {
			env = append(env, allowEnv+"=1")
		}
		d := serve(t, 1, env...)
		null := filepath.Join(d.paths[0], "null")
		if err := unix.Mknod(null, unix.S_IFCHR|0o666, int(unix.Mkdev(1, 3))); err != nil {
			t.Fatal(err)
		}
		if _, err := os.ReadFile(null); (err == nil) != allowed {
			t.Errorf("allowed: %v; reading a device: %v", allowed, err)
		}
		own := filepath.Join(d.paths[0], "id")
		if err := os.WriteFile(own, program, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := unix.Chmod(own, 0o4755); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(own, "-u")
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 12345, Gid: 12345}}
		out, err := cmd.CombinedOutput()
		want := map[bool]string{false: "12345", true: "0"}[allowed]
		if got := strings.TrimSpace(string(out)); err != nil || got != want {
			t.Errorf("allowed: %v; a setuid program of root's runs as user %s, want %s (%v)", allowed, got, want, err)
		}
	}
}
