package fuse_test

import (
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestPathDescriptorOfARenamedFile(t *testing.T) {
	d := serve(t, 2)
	name := func(node, n int) string { return fmt.Sprint(d.paths[node], "/", n) }
	if err := os.WriteFile(name(0, 0), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	for n := range 5 {
		if err := os.Rename(name(1, n), name(1, n+1)); err != nil {
			t.Fatal(err)
		}
		fd, err := unix.Open(name(0, n+1), unix.O_PATH, 0)
		if err != nil {
			t.Fatal(err)
		}
		if err := unix.Fstat(fd, new(unix.Stat_t)); err != nil {
			t.Errorf("fstat after rename %d: %v", n, err)
		}
		unix.Close(fd)
	}
}
