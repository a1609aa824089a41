// This file works on single names in a directory that is held by an O_PATH descriptor. The mount
// gets no request for such a descriptor. An os.Root opens and closes each directory of a path,
// which in a deep tree costs more requests than the work itself.

package release

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// directory is an os.Root, or a heldDir if the names have no slash.
type directory interface {
	Lstat(name string) (fs.FileInfo, error)
	Readlink(name string) (string, error)
	OpenFile(name string, flag int, mode fs.FileMode) (*os.File, error)
}

// heldDir takes single names, and follows no link.
type heldDir struct{ file *os.File }

func holdDir(root *os.Root, name string) (heldDir, error) {
	f, err := openBeneath(root, name, unix.O_PATH)
	return heldDir{f}, err
}

// openBeneath opens a directory as the root itself would, but in one system call.
func openBeneath(root *os.Root, name string, flag int) (*os.File, error) {
	top, err := root.OpenFile(".", unix.O_PATH, 0)
	if err != nil {
		return nil, err
	}
	defer top.Close()
	how := &unix.OpenHow{Flags: uint64(flag | unix.O_DIRECTORY | unix.O_CLOEXEC), Resolve: unix.RESOLVE_BENEATH}
	fd, err := unix.Openat2(int(top.Fd()), name, how)
	switch {
	case err == nil:
		return os.NewFile(uintptr(fd), path.Join(root.Name(), name)), nil
	case isAbsent(err):
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	return root.OpenFile(name, flag|unix.O_DIRECTORY, 0) // it needs no Linux 5.6, and names the fault
}

func (d heldDir) close() { _ = d.file.Close() } // it was only held

func (d heldDir) pathOf(name string) string { return path.Join(d.file.Name(), name) }

// call makes a system call on a name, again if a signal has interrupted it.
func (d heldDir) call(op, name string, call func(fd int) error) error {
	for {
		switch err := call(int(d.file.Fd())); err {
		case nil:
			return nil
		case unix.EINTR:
		default:
			return &fs.PathError{Op: op, Path: d.pathOf(name), Err: err}
		}
	}
}

func (d heldDir) Lstat(name string) (fs.FileInfo, error) {
	var st unix.Stat_t
	if err := d.call("lstat", name, func(fd int) error { return unix.Fstatat(fd, name, &st, unix.AT_SYMLINK_NOFOLLOW) }); err != nil {
		return nil, err
	}
	return &statInfo{name, syscall.Stat_t{Ino: st.Ino, Mode: st.Mode, Size: st.Size, Mtim: syscall.Timespec(st.Mtim), Ctim: syscall.Timespec(st.Ctim)}}, nil
}

func (d heldDir) Readlink(name string) (string, error) {
	target, n := make([]byte, unix.PathMax), 0
	err := d.call("readlink", name, func(fd int) (err error) {
		n, err = unix.Readlinkat(fd, name, target)
		return err
	})
	return string(target[:max(n, 0)]), err
}

func (d heldDir) OpenFile(name string, flag int, mode fs.FileMode) (*os.File, error) {
	var opened int
	err := d.call("open", name, func(fd int) (err error) {
		opened, err = unix.Openat(fd, name, flag|unix.O_NOFOLLOW|unix.O_CLOEXEC, uint32(mode))
		return err
	})
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(opened), d.pathOf(name)), nil
}

func (d heldDir) mkdir(name string, mode fs.FileMode) error {
	return d.call("mkdir", name, func(fd int) error { return unix.Mkdirat(fd, name, uint32(mode)) })
}

func (d heldDir) symlink(target, name string) error {
	return d.call("symlink", name, func(fd int) error { return unix.Symlinkat(target, fd, name) })
}

func (d heldDir) lchown(name string, id int) error {
	return d.call("chown", name, func(fd int) error { return unix.Fchownat(fd, name, id, id, unix.AT_SYMLINK_NOFOLLOW) })
}

// remove takes a file or an empty directory.
func (d heldDir) remove(name string) error {
	err := d.call("remove", name, func(fd int) error { return unix.Unlinkat(fd, name, 0) })
	if !errors.Is(err, unix.EISDIR) {
		return err
	}
	return d.call("remove", name, func(fd int) error { return unix.Unlinkat(fd, name, unix.AT_REMOVEDIR) })
}

// bring renames a name of another directory into this one. It has the flags of renameat2.
func (d heldDir) bring(from heldDir, old, name string, flags uint) error {
	return d.call("rename to", name, func(fd int) error { return unix.Renameat2(int(from.file.Fd()), old, fd, name, flags) })
}

// statInfo has what a plan needs of a file's attributes.
type statInfo struct {
	name string
	st   syscall.Stat_t
}

func (i *statInfo) Name() string       { return i.name }
func (i *statInfo) Size() int64        { return i.st.Size }
func (i *statInfo) ModTime() time.Time { return time.Unix(i.st.Mtim.Unix()) }
func (i *statInfo) IsDir() bool        { return i.Mode().IsDir() }
func (i *statInfo) Sys() any           { return &i.st }

func (i *statInfo) Mode() fs.FileMode {
	mode := fs.FileMode(i.st.Mode).Perm()
	switch i.st.Mode & unix.S_IFMT {
	case unix.S_IFREG:
		return mode
	case unix.S_IFDIR:
		return mode | fs.ModeDir
	case unix.S_IFLNK:
		return mode | fs.ModeSymlink
	}
	return mode | fs.ModeIrregular
}
