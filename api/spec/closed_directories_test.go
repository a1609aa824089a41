//go:build linux

package spec

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// openReadOnly opens a directory through a read-only mount, which only a thread of its own sees.
func openReadOnly(dir string) (d *os.File, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // the thread ends with this goroutine
		if err = syscall.Unshare(syscall.CLONE_NEWNS); err != nil {
			return
		}
		for _, m := range []struct {
			at    string
			flags uintptr
		}{{"/", syscall.MS_REC | syscall.MS_PRIVATE}, {dir, syscall.MS_BIND}, {dir, syscall.MS_BIND | syscall.MS_REMOUNT | syscall.MS_RDONLY}} {
			if err = syscall.Mount(dir, m.at, "", m.flags, ""); err != nil {
				return
			}
		}
		d, err = os.Open(dir)
	}()
	<-done
	return d, err
}

func TestADirectoryOnAReadOnlyMountPassesWithANote(t *testing.T) {
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	d, err := openReadOnly(dir)
	if errors.Is(err, syscall.EPERM) {
		t.Skip("it needs root, and a mount namespace")
	}
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	closed := Closed{}
	said, err := closed.Close(d, "")
	if err != nil || len(closed) > 0 || !strings.HasPrefix(said, dir+" is read-only, so other users can read it") {
		t.Errorf("it says %q, and has closed %v: %v", said, closed, err)
	}
}

// withInode is a file with another number.
type withInode struct {
	fs.FileInfo
	ino honeyant.Ino
}

func (f withInode) Sys() any { return &syscall.Stat_t{Ino: uint64(f.ino)} }

func TestOnAWritableMountOnlySnapshotsAndLinkedBucketsHaveAFixedMode(t *testing.T) {
	d, err := os.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	const live honeyant.Ino = 7 // it may be read-only for a time, while another machine owns it
	for ino, want := range map[honeyant.Ino]bool{live: false, live.ForSnapshot(): true, live | meta.LinkedBit: true} {
		if got := hasFixedMode(d, withInode{ino: ino}); got != want {
			t.Errorf("the inode %#x has a fixed mode: %t", uint64(ino), got)
		}
	}
}
