package fuse_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// TestUpperDirectoryOfOverlay: overlayfs, as Docker and Podman use it, keeps changed files on a
// mount, and what was deleted stays deleted when it is mounted again.
func TestUpperDirectoryOfOverlay(t *testing.T) {
	if raw, err := os.ReadFile("/proc/filesystems"); err != nil || !strings.Contains(string(raw), "\toverlay\n") {
		t.Skip("this kernel has no overlayfs")
	}
	d := serve(t, 1)
	top := t.TempDir()
	lower, merged := filepath.Join(top, "lower"), filepath.Join(top, "merged")
	upper, work := filepath.Join(d.paths[0], "upper"), filepath.Join(d.paths[0], "work")
	for _, dir := range []string{lower + "/dir/sub", merged, upper, work} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"kept", "changed", "deleted", "moved", "dir/a", "dir/sub/b"} {
		if err := os.WriteFile(filepath.Join(lower, name), []byte("image "+name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	mount := func() {
		t.Helper()
		if err := unix.Mount("overlay", merged, "overlay", 0, fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", lower, upper, work)); err != nil {
			t.Fatalf("mounting overlayfs: %v", err)
		}
	}
	unmount := func() {
		t.Helper()
		if err := unix.Unmount(merged, 0); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() { _ = unix.Unmount(merged, unix.MNT_DETACH) }) // normally gone
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	at := func(name string) string { return filepath.Join(merged, name) }

	mount()
	must(os.WriteFile(at("changed"), []byte("container"), 0o644))
	must(os.Remove(at("deleted")))
	must(os.Rename(at("moved"), at("new")))
	must(os.WriteFile(at("dir/made"), []byte("container"), 0o755))
	must(os.RemoveAll(at("dir/sub")))
	must(os.Mkdir(at("dir/sub"), 0o755)) // opaque: what the image had in it stays away
	must(os.WriteFile(at("gone soon"), nil, 0o644))
	must(os.Remove(at("gone soon")))
	for range 2 {
		want := map[string]string{"kept": "image kept", "changed": "container", "new": "image moved", "dir/a": "image dir/a", "dir/made": "container", "dir/sub": ""}
		var got []string
		for _, dir := range []string{"", "dir", "dir/sub"} {
			all, err := os.ReadDir(at(dir))
			must(err)
			for _, e := range all {
				name := filepath.Join(dir, e.Name())
				if got = append(got, name); e.IsDir() {
					continue
				}
				content, err := os.ReadFile(at(name))
				if must(err); string(content) != want[name] {
					t.Errorf("%s holds %q, want %q", name, content, want[name])
				}
			}
		}
		if want := []string{"changed", "dir", "kept", "new", "dir/a", "dir/made", "dir/sub"}; !slices.Equal(got, want) {
			t.Errorf("there are %q, want %q", got, want)
		}
		unmount()
		mount()
	}
	unmount()
}
