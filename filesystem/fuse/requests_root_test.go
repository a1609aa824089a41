// These tests cover the root of a mount, which is an inner root where the kernel needs that.

package fuse_test

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/fuse/nudge"
	"github.com/honeyant/honeyant/internal/host/proc"
)

func TestPathsCostNoRequest(t *testing.T) {
	const user, paths = 1001, 500
	d := serve(t, 1)
	prepare(t, d.paths[0])
	calm()
	requests := d.requests(func() {
		succeed(t, asUser(user, func() (err error) {
			for n := 0; n < paths && err == nil; n++ {
				err = unix.Stat(filepath.Join(d.paths[0], "a/b/small"), new(unix.Stat_t))
			}
			return err
		}))
	})
	total := 0
	for _, n := range requests {
		total += n
	}
	// The four inodes are asked for at first, and again when their timeouts end.
	if t.Logf("%d paths: %v", paths, requests); total > paths/5 {
		t.Errorf("%d paths cost %d requests", paths, total)
	}
}

// aclWithout returns an access ACL that is like mode 755, but gives one user nothing.
func aclWithout(user uint32) []byte {
	const owner, named, group, mask, other, noID = 1, 2, 4, 0x10, 0x20, 1<<32 - 1
	acl := binary.LittleEndian.AppendUint32(nil, 2)
	for _, e := range [][3]uint32{{owner, 7, noID}, {named, 0, user}, {group, 5, noID}, {mask, 5, noID}, {other, 5, noID}} {
		acl = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(acl, e[0]|e[1]<<16), e[2])
	}
	return acl
}

func TestRightsOfTheRootHoldAtOnceOnEachMount(t *testing.T) {
	const user, access = 1001, "system.posix_acl_access"
	for name, env := range map[string][]string{"inner": {notCalm}, "plain": {notCalm, plainRootEnv + "=1"}} {
		t.Run(name, func(t *testing.T) {
			d := serve(t, 2, env...)
			root := d.paths[0]
			succeed(t, os.WriteFile(filepath.Join(root, "f"), nil, 0o644))
			expect := func(after string, want error) {
				t.Helper()
				for range 3 { // the kernel caches what it may
					for _, mount := range d.paths {
						if err := openAs(user, filepath.Join(mount, "f"), unix.O_RDONLY); !errors.Is(err, want) {
							t.Errorf("after %s, on %s: %v, want %v", after, mount, err, want)
						}
					}
				}
			}
			expect("the start", nil)
			succeed(t, unix.Setxattr(root, access, aclWithout(user), 0))
			expect("an ACL", unix.EACCES)
			succeed(t, unix.Removexattr(root, access))
			expect("its removal", nil)
			succeed(t, unix.Chmod(root, 0o750), unix.Chown(root, 0, 4242))
			expect("chmod", unix.EACCES)
			succeed(t, unix.Chown(root, user, -1))
			expect("chown", nil)
		})
	}
}

func TestTheMountsRootIsTheVolumes(t *testing.T) {
	d := serve(t, 2, notCalm)
	here, there := d.paths[0], d.paths[1]
	succeed(t, os.MkdirAll(here+"/a/b", 0o755), os.WriteFile(here+"/a/f", nil, 0o644))
	if _, err := os.Stat(there + "/f"); !errors.Is(err, unix.ENOENT) { // the kernel keeps that
		t.Fatal(err)
	}
	succeed(t, os.Rename(here+"/a/f", here+"/f"), unix.Access(there+"/f", unix.F_OK))
	succeed(t, unix.Renameat2(unix.AT_FDCWD, here+"/a/b", unix.AT_FDCWD, here+"/b", unix.RENAME_NOREPLACE))

	// The other kernel has never seen this directory, and finds its way up by "..".
	handle, _, err := unix.NameToHandleAt(unix.AT_FDCWD, here+"/b", 0)
	succeed(t, err)
	mount := int(openFor(t, there, os.O_RDONLY).Fd())
	dir, err := unix.OpenByHandleAt(mount, handle, unix.O_RDONLY)
	succeed(t, err)
	defer unix.Close(dir)
	var above, parent unix.Stat_t
	succeed(t, unix.Fstatat(dir, "../..", &above, 0), unix.Stat(filepath.Dir(there), &parent))
	if path, _ := os.Readlink(proc.Self.FD(dir)); path != there+"/b" || above.Ino != parent.Ino || above.Dev != parent.Dev {
		t.Errorf("the directory is at %s, and has inode %d two levels up, not %d", path, above.Ino, parent.Ino)
	}

	table, err := proc.Mounts()
	succeed(t, err)
	for _, m := range table {
		if m.Point == there && m.Root != "/" {
			t.Errorf("the mount table has %+v", m)
		}
		if m.Point == there && m.Inner {
			if fd, err := unix.OpenByHandleAt(mount, nudge.FuseHandle(1, 0), unix.O_RDONLY); err != unix.ESTALE {
				t.Errorf("the outer root is opened as %d: %v", fd, err)
			}
		}
	}
}
