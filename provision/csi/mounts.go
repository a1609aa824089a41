package csi

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/internal/host/proc"
)

const colonyType = "fuse.honeyant"

var readTable = proc.Mounts // tests replace it

// mounts is what the kernel's table says about a volume and a target path. A mount of the volume
// is dead if the daemon has mounted the colony anew since: it has another device then.
type mounts struct {
	target    string
	colony    bool     // the colony is mounted
	layers    int      // mounts of the volume at the target, dead ones included
	foreign   bool     // something else is mounted there
	published bool     // the uppermost is alive
	readOnly  bool     // and cannot be written
	writers   []string // where the volume has live mounts that can
}

// mountsOf touches no mount, so it works while the daemon is away.
func (d *Driver) mountsOf(id, target string) (m mounts, _ error) {
	if !filepath.IsAbs(target) {
		return m, invalid("the path %.200q is not absolute", target)
	}
	all, err := readTable()
	if err != nil {
		return m, err
	}
	var colony proc.Mount
	point := resolve(d.mount)
	for _, one := range all {
		if one.Point == point {
			colony = one
		}
	}
	m.target, m.colony = resolve(target), colony.Type == colonyType
	root := "/" + volumes.Dir + "/" + id
	for _, one := range all {
		ours := one.Type == colonyType && one.PathOf(one.Point) == root
		alive := ours && one.Device() == colony.Device()
		if alive && !one.ReadOnly {
			m.writers = append(m.writers, one.Point)
		}
		if one.Point == m.target {
			m.layers++
			m.foreign, m.published, m.readOnly = m.foreign || !ours, alive, one.ReadOnly
		}
	}
	return m, nil
}

// resolve returns a mount point as the table has it.
func resolve(path string) string {
	path = filepath.Clean(path)
	if dir, err := filepath.EvalSymlinks(filepath.Dir(path)); err == nil {
		return filepath.Join(dir, filepath.Base(path))
	}
	return path
}

// bind mounts a directory at the target. The mount has its options before it appears: a later
// change would not reach the kubelet's namespace. A dead mount stays below it, so that no container
// ever starts on the bare directory.
func (m mounts) bind(dir string, attrs uint64) error {
	if m.layers == 0 {
		if err := os.Mkdir(m.target, 0o750); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	tree, err := unix.OpenTree(unix.AT_FDCWD, dir, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC|unix.AT_SYMLINK_NOFOLLOW)
	if err == nil {
		defer unix.Close(tree)
		err = unix.MountSetattr(tree, "", unix.AT_EMPTY_PATH, &unix.MountAttr{Attr_set: attrs, Propagation: unix.MS_PRIVATE})
	}
	if err == nil {
		err = unix.MoveMount(tree, "", unix.AT_FDCWD, m.target, unix.MOVE_MOUNT_F_EMPTY_PATH)
	}
	switch err {
	case nil:
		return nil
	case unix.ENOSYS, unix.EPERM:
		return status.Errorf(codes.FailedPrecondition, "cannot mount: %v; the driver needs Linux 5.12 or newer, and a privileged container", err)
	}
	return &os.LinkError{Op: "mount", Old: dir, New: m.target, Err: err}
}

// unbind removes the target with its mounts.
func (m mounts) unbind() error {
	if m.foreign {
		return status.Errorf(codes.FailedPrecondition, "%s has a mount that is not this volume", m.target)
	}
	for range m.layers {
		if err := unix.Unmount(m.target, unix.UMOUNT_NOFOLLOW); err != nil {
			return &fs.PathError{Op: "umount", Path: m.target, Err: err}
		}
	}
	if err := unix.Rmdir(m.target); err != nil && err != unix.ENOENT {
		return &fs.PathError{Op: "rmdir", Path: m.target, Err: err}
	}
	return nil
}
