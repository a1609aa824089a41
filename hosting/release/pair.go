// This file has the system calls between two directories, which os.Root lacks.

package release

import (
	"errors"
	"os"
	"path"
	"syscall"

	"golang.org/x/sys/unix"
)

// pair is two open directories. Its methods take single names, and follow no link.
type pair struct{ from, to *os.File }

func openPair(fromRoot *os.Root, fromDir string, toRoot *os.Root, toDir string) (pair, error) {
	from, err := fromRoot.OpenFile(fromDir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return pair{}, err
	}
	to, err := toRoot.OpenFile(toDir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return pair{}, errors.Join(err, from.Close())
	}
	return pair{from, to}, nil
}

func (d pair) close() { _, _ = d.from.Close(), d.to.Close() } // they were only opened

// rename has the flags of renameat2.
func (d pair) rename(from, to string, flags uint) error {
	return d.call("rename", from, to, func(a, b int) error { return unix.Renameat2(a, from, b, to, flags) })
}

// link gives a file the same name in the second directory, and returns its inode.
func (d pair) link(name string) (uint64, error) {
	var st unix.Stat_t
	err := d.call("link", name, name, func(a, b int) error { return unix.Linkat(a, name, b, name, 0) })
	if err == nil {
		err = d.call("stat", name, name, func(_, b int) error { return unix.Fstatat(b, name, &st, unix.AT_SYMLINK_NOFOLLOW) })
	}
	return st.Ino, err
}

func (d pair) call(op, from, to string, call func(fromDir, toDir int) error) error {
	for {
		switch err := call(int(d.from.Fd()), int(d.to.Fd())); err {
		case nil:
			return nil
		case unix.EINTR:
		default:
			return &os.LinkError{Op: op, Old: path.Join(d.from.Name(), from), New: path.Join(d.to.Name(), to), Err: err}
		}
	}
}

// rename moves a path of one root to one of another.
func rename(fromRoot *os.Root, from string, toRoot *os.Root, to string, flags uint) error {
	dirs, err := openPair(fromRoot, path.Dir(from), toRoot, path.Dir(to))
	if err != nil {
		return err
	}
	defer dirs.close()
	return dirs.rename(path.Base(from), path.Base(to), flags)
}
