// No folder can be renamed across the border of a quota, but its files can.
//
// Invariant: files are only renamed, onto no other file, and only empty folders are removed. So
// each file is in one of the two folders, wherever a move is cut off.

package access

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/door"
)

// MoveAcross moves a folder whose rename has failed with EXDEV to a name that does not exist. After
// a failure it moves the files back. It calls step before each name, and goes on if that fails: a
// client that leaves does not want half a move.
func (v *View) MoveAcross(from, to string, step func() error) error {
	m := &mover{rename: func(a, b place) error {
		step()
		return renameNew(a, b)
	}}
	return v.both("rename", from, to, m.moveOrUndo)
}

func renameNew(from, to place) error {
	return retry(func() error { return unix.Renameat2(from.dir, from.name, to.dir, to.name, unix.RENAME_NOREPLACE) })
}

type mover struct {
	rename    func(from, to place) error
	began     bool // the new folder is this move's
	isUndoing bool // folders may exist on both sides
}

func (m *mover) moveOrUndo(from, to place) error {
	err := m.moveFolder(from, to)
	if err == nil || !m.began {
		return err
	}
	m.isUndoing = true
	if failed := m.moveFolder(to, from); failed != nil {
		return fmt.Errorf("%w; some files stay in the new folder", err)
	}
	return err
}

func (m *mover) move(from, to place) error {
	err := m.rename(from, to)
	if err == unix.EXDEV || err == unix.EEXIST && m.isUndoing {
		return m.moveFolder(from, to)
	}
	if err != unix.ENOENT {
		return err
	}
	// An upload that has ended meanwhile has another name, and the next pass finds that.
	gone := retry(func() error { return unix.Fstatat(from.dir, from.name, new(unix.Stat_t), unix.AT_SYMLINK_NOFOLLOW) })
	if gone == unix.ENOENT {
		return nil
	}
	return err
}

func (m *mover) moveFolder(from, to place) error {
	old, err := openFolder(from)
	if err == unix.ENOTDIR || err == unix.ELOOP { // a file with several names
		return unix.EXDEV
	}
	if err != nil {
		return err
	}
	defer old.Close()
	if !m.isUndoing {
		if err := checkNoSettings(old); err != nil {
			return err
		}
	}
	info, err := old.Stat()
	if err != nil {
		return err
	}
	fresh, err := m.makeLike(to, old, info)
	if err != nil {
		return err
	}
	defer fresh.Close()
	if err := m.moveEntries(old, fresh); err != nil {
		return err
	}
	modified := unix.NsecToTimeval(info.ModTime().UnixNano())
	_ = unix.Futimes(int(fresh.Fd()), []unix.Timeval{modified, modified}) // only the owner may
	if err := fresh.Sync(); err != nil {
		return err
	}
	return retry(func() error { return unix.Unlinkat(from.dir, from.name, unix.AT_REMOVEDIR) })
}

// checkNoSettings keeps a folder's policy or trash time, which would end with the old folder.
func checkNoSettings(dir *os.File) error {
	configured, err := door.Configured(dir)
	if configured {
		return unix.EXDEV
	}
	return err
}

// moveEntries passes over a folder until that is empty, so it also finds what arrives meanwhile.
func (m *mover) moveEntries(from, to *os.File) error {
	for {
		found, err := m.pass(from, to)
		if err != nil || !found {
			return err
		}
	}
}

// pass ends at the first failure. An undoing one goes on, to bring back all that it can.
func (m *mover) pass(from, to *os.File) (found bool, failure error) {
	if _, err := from.Seek(0, io.SeekStart); err != nil {
		return false, err
	}
	for {
		const piece = 1000 // names in memory at each level
		names, err := from.Readdirnames(piece)
		if err == io.EOF {
			return found, failure
		}
		if err != nil {
			return found, err
		}
		found = true
		for _, name := range names {
			err := m.move(place{dir: int(from.Fd()), name: name}, place{dir: int(to.Fd()), name: name})
			if err != nil && !m.isUndoing {
				return found, err
			}
			failure = cmp.Or(failure, err)
		}
	}
}

// makeLike makes a folder with the owner, mode and attributes of another.
func (m *mover) makeLike(at place, model *os.File, info fs.FileInfo) (*os.File, error) {
	err := retry(func() error { return unix.Mkdirat(at.dir, at.name, 0o700) })
	if err == unix.EEXIST && m.isUndoing {
		return openFolder(at)
	}
	if err != nil {
		return nil, err
	}
	m.began = true
	dir, err := openFolder(at)
	if err != nil {
		return nil, err
	}
	err = errors.Join(give(at, statOf(info).Uid, statOf(info).Gid), dir.Chmod(info.Mode()), CopyAttributes(dir, model), copyDefaultACL(dir, model))
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
}

func copyDefaultACL(to, from *os.File) error {
	const name = "system.posix_acl_default"
	value := make([]byte, 64<<10)
	return retry(func() error {
		n, err := unix.Fgetxattr(int(from.Fd()), name, value)
		if err == unix.ENODATA || err == unix.ENOTSUP {
			return nil
		}
		if err != nil {
			return err
		}
		return unix.Fsetxattr(int(to.Fd()), name, value[:n], 0)
	})
}

func openFolder(p place) (*os.File, error) {
	var fd int
	err := retry(func() (err error) {
		fd, err = unix.Openat(p.dir, p.name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		return err
	})
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), p.name), nil
}
