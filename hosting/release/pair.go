// This file renames between two open directories, which os.Root cannot do.

package release

import (
	"errors"
	"os"
	"path"
	"syscall"

	"golang.org/x/sys/unix"
)

// pair is two open directories. A rename takes single names, and follows no link.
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
	for {
		switch err := unix.Renameat2(int(d.from.Fd()), from, int(d.to.Fd()), to, flags); err {
		case nil:
			return nil
		case unix.EINTR:
		default:
			return &os.LinkError{Op: "rename", Old: path.Join(d.from.Name(), from), New: path.Join(d.to.Name(), to), Err: err}
		}
	}
}
