// A name says nothing about who has it: a deleted file's can go to any other. An inode number is
// never used twice, but most programs save by a rename, which changes it. So a link knows the
// number, and the first of the files that were saved over each other. No other file has either.

package links

import (
	"io/fs"
	"os"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/meta/record"
)

// Identity tells a file and its later versions from all others.
type Identity struct {
	Ino   uint64 `json:"ino"`
	First uint64 `json:"first,omitempty"` // see record.Inode.FirstIno; 0 if the file system has none
}

func identify(f *os.File, info fs.FileInfo) (id Identity, err error) {
	id.Ino = inodeOf(info)
	if info.Mode().IsRegular() {
		id.First, err = firstInode(f)
	}
	return id, err
}

// IsOf reports whether f is the link's file or folder, or a later version of its file. folder is
// the one in which a file was opened.
func (l Link) IsOf(f *os.File, folder fs.FileInfo) (bool, error) {
	info, err := f.Stat()
	if err != nil {
		return false, err
	}
	switch {
	case l.Kind != File:
		return info.IsDir() && inodeOf(info) == l.Identity.Ino, nil
	case !info.Mode().IsRegular():
		return false, nil
	case inodeOf(info) == l.Identity.Ino, l.ByName && inodeOf(folder) == l.Dir:
		return true, nil
	}
	first, err := firstInode(f)
	return first != 0 && first == l.Identity.First, err
}

func inodeOf(info fs.FileInfo) uint64 { return info.Sys().(*syscall.Stat_t).Ino }

func firstInode(f *os.File) (uint64, error) {
	var value [20]byte
	for {
		switch n, err := unix.Fgetxattr(int(f.Fd()), record.XattrFirst, value[:]); err {
		case nil:
			return strconv.ParseUint(string(value[:n]), 10, 64)
		case unix.ENODATA, unix.ENOTSUP:
			return 0, nil
		case unix.EINTR:
		default:
			return 0, &fs.PathError{Op: "getxattr", Path: f.Name(), Err: err}
		}
	}
}
