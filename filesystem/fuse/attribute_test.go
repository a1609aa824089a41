package fuse_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// TestLargestAttribute: it goes with its name through the smallest requests, those of a machine
// with many CPUs and little memory.
func TestLargestAttribute(t *testing.T) {
	d := serve(t, 1, fmt.Sprintf("%s=%d", inflightEnv, runtime.NumCPU()*512<<10))
	path := filepath.Join(d.paths[0], "f")
	if err := os.WriteFile(path, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	name, value := "user."+strings.Repeat("n", 250), bytes.Repeat([]byte("v"), 64<<10)
	if err := unix.Setxattr(path, name, value, 0); err != nil {
		t.Fatalf("set: %v", err)
	}
	got := make([]byte, 64<<10)
	if n, err := unix.Getxattr(path, name, got); err != nil || !bytes.Equal(got[:n], value) {
		t.Errorf("get: %d bytes, %v", n, err)
	}
}
