package kvtest

import (
	"bytes"
	"errors"
	"io"
	"path"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// FlipBit damages the last file in dir that matches pattern, in the first part of what it holds,
// and returns its path.
func FlipBit(t testing.TB, disk vfs.FS, dir, pattern string) string {
	t.Helper()
	names, err := disk.List(dir)
	names = slices.DeleteFunc(names, func(name string) bool {
		ok, _ := path.Match(pattern, name)
		return !ok
	})
	if len(names) == 0 {
		t.Fatalf("no %s in %s: %v", pattern, dir, err)
	}
	file := disk.PathJoin(dir, slices.Max(names))
	f, err := disk.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	whole, err := io.ReadAll(f)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	FlipBitAt(t, disk, file, int64(len(bytes.TrimRight(whole, "\x00"))/8))
	return file
}

// FlipBitAt durably changes one bit of a file, in place.
func FlipBitAt(t testing.TB, disk vfs.FS, file string, at int64) {
	t.Helper()
	f, err := disk.OpenReadWrite(file, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	var b [1]byte
	if _, err = f.ReadAt(b[:], at); err == nil {
		b[0] ^= 4
		_, err = f.WriteAt(b[:], at)
	}
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		t.Fatal(err)
	}
}
