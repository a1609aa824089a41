package fuse_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/test/posix"
)

// An overlayfs passes changes on with the rights of whoever mounted it.
func TestSetIDThroughAnOverlay(t *testing.T) {
	if raw, err := os.ReadFile("/proc/filesystems"); err != nil || !strings.Contains(string(raw), "\toverlay\n") {
		t.Skip("this kernel has no overlayfs")
	}
	d := serve(t, 1)
	at := func(name string) string {
		t.Helper()
		dir := filepath.Join(d.paths[0], name)
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	merged := t.TempDir()
	if err := os.Chmod(filepath.Dir(merged), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("overlay", merged, "overlay", 0, fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", t.TempDir(), at("upper"), at("work"))); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(merged, unix.MNT_DETACH) }) // it is mounted
	posix.Run(t, merged, posix.Options{Only: "setid/"})
}
