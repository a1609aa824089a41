package fuse_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// TestHandlesOutliveTheMount: a file handle is good at another mount of the volume, whose kernel
// has never heard of the inode, wherever the file is now, and until it is deleted.
func TestHandlesOutliveTheMount(t *testing.T) {
	d := serve(t, 2, one)
	there, err := unix.Open(d.paths[1], unix.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(there)
	if err := os.MkdirAll(filepath.Join(d.paths[0], "a/b/dir"), 0o755); err != nil {
		t.Fatal(err)
	}
	file, dir := filepath.Join(d.paths[0], "a/b/file"), filepath.Join(d.paths[0], "a/b/dir")
	if err := os.WriteFile(file, []byte("content"), 0o644); err != nil {
		t.Fatal(err)
	}
	handle := func(path string) unix.FileHandle {
		t.Helper()
		h, _, err := unix.NameToHandleAt(unix.AT_FDCWD, path, 0)
		if err != nil {
			t.Fatal(err)
		}
		return h
	}
	ofFile, ofDir := handle(file), handle(dir)
	if err := os.Rename(filepath.Join(d.paths[0], "a/b"), filepath.Join(d.paths[0], "c")); err != nil {
		t.Fatal(err)
	}
	fd, err := unix.OpenByHandleAt(there, ofFile, unix.O_RDONLY)
	if err != nil {
		t.Fatalf("the file's handle: %v", err)
	}
	got := make([]byte, 20)
	if n, err := unix.Read(fd, got); err != nil || string(got[:n]) != "content" {
		t.Errorf("read %q, %v", got[:n], err)
	}
	_ = unix.Close(fd) // only read
	fd, err = unix.OpenByHandleAt(there, ofDir, unix.O_RDONLY)
	if err != nil {
		t.Fatalf("the directory's handle: %v", err)
	}
	link, err := os.Readlink(filepath.Join("/proc/self/fd", strconv.Itoa(fd)))
	if want := filepath.Join(d.paths[1], "c/dir"); err != nil || !strings.HasSuffix(link, want) {
		t.Errorf("the directory is at %s, want %s (%v)", link, want, err)
	}
	_ = unix.Close(fd) // likewise
	if err := os.Remove(filepath.Join(d.paths[0], "c/file")); err != nil {
		t.Fatal(err)
	}
	if fd, err := unix.OpenByHandleAt(there, ofFile, unix.O_RDONLY); err != unix.ESTALE {
		t.Errorf("the handle of a deleted file: descriptor %d, %v", fd, err)
	}
}
