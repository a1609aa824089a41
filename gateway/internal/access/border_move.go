// No folder can be renamed across the border of a quota, but its files can.
//
// Invariant: files are only renamed, onto no other file, and only empty folders are removed. So
// each file is in one of the two folders, wherever a move is cut off.

package access

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// MoveAcross moves a folder whose rename has failed with EXDEV to a name that does not exist. After
// a failure it moves the files back. It calls step before each name, and goes on if that fails: a
// client that leaves does not want half a move.
func (v *View) MoveAcross(from, to string, step func() error) error {
	return v.both("rename", from, to, func(a, b place) error {
		m := &mover{step: step}
		err := m.moveFolder(a, b)
		if err != nil && m.began {
			m.isUndoing = true
			return errors.Join(err, m.moveFolder(b, a))
		}
		return err
	})
}

type mover struct {
	step      func() error
	began     bool // the new folder is this move's
	isUndoing bool // folders may exist on both sides
}

func (m *mover) move(from, to place) error {
	m.step()
	err := retry(func() error { return unix.Renameat2(from.dir, from.name, to.dir, to.name, unix.RENAME_NOREPLACE) })
	if err == unix.EXDEV || err == unix.EEXIST && m.isUndoing {
		return m.moveFolder(from, to)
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

// moveEntries begins anew after each piece, so it also finds what has arrived meanwhile.
func (m *mover) moveEntries(from, to *os.File) error {
	for {
		if _, err := from.Seek(0, io.SeekStart); err != nil {
			return err
		}
		const piece = 1000 // names in memory at each level
		names, err := from.Readdirnames(piece)
		if err == io.EOF {
			return nil
		}
		for i := 0; i < len(names) && err == nil; i++ {
			err = m.move(place{dir: int(from.Fd()), name: names[i]}, place{dir: int(to.Fd()), name: names[i]})
		}
		if err != nil {
			return err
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
	err = errors.Join(give(at, statOf(info).Uid, statOf(info).Gid), dir.Chmod(info.Mode()), CopyAttributes(dir, model))
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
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
