// Package engine has what tests need to run Debian's Docker without changing the host: its flags,
// its control groups, and images made of the host's files.
package engine

import (
	"crypto/rand"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// Env names the directory that test/docker/unpack.sh has filled.
const Env = "HONEYANT_TEST_DOCKER"

// Root returns that directory, or skips the test.
func Root(t *testing.T, target string) string {
	t.Helper()
	root := os.Getenv(Env)
	if root == "" {
		t.Skip("runs Docker engines: run make " + target)
	}
	return root
}

// Flags returns the arguments of a dockerd that makes no bridge and no firewall rule, and keeps its
// containers in the control group parent. They must use the network "host".
func Flags(parent string) []string {
	return []string{"--iptables=false", "--ip-forward=false", "--ip-masq=false", "--bridge=none", "--userland-proxy=false", "--storage-driver=vfs",
		"--exec-opt=native.cgroupdriver=cgroupfs", "--cgroup-parent=" + parent}
}

// Group returns a name for control groups. Those that begin with it are removed when the test ends,
// so call it before starting the machines.
func Group(t *testing.T) string {
	name := "honeyant-test-" + rand.Text()[:8]
	t.Cleanup(func() {
		var groups []string
		_ = filepath.WalkDir("/sys/fs/cgroup", func(path string, d fs.DirEntry, err error) error { // others come and go
			if err == nil && d.IsDir() && strings.Contains(path, "/"+name) {
				groups = append(groups, path)
			}
			return nil
		})
		const dying = 20 * time.Second
		began := time.Now()
		for _, group := range slices.Backward(groups) {
			for err := os.Remove(group); err != nil && !os.IsNotExist(err); err = os.Remove(group) {
				if time.Since(began) > dying {
					t.Errorf("a control group is left: %v", err)
					break
				}
				<-time.After(50 * time.Millisecond)
			}
		}
	})
	return name
}

// Image returns a tar file for `docker import`. It has BusyBox, and what the shell script adds to
// the present directory.
func Image(t *testing.T, root, script string) string {
	t.Helper()
	dir := t.TempDir()
	cmd := exec.Command("sh", "-ec", `umask 022; mkdir -p image/bin image/etc image/tmp; cd image; chmod 1777 tmp
		cp "$0/bin/busybox" bin/
		for name in $(bin/busybox --list); do [ -e "bin/$name" ] || ln -s busybox "bin/$name"; done
		`+script+"\ntar -cf ../image.tar .", root)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("making an image: %v: %s", err, out)
	}
	return filepath.Join(dir, "image.tar")
}
