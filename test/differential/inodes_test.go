package differential

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// inode adds a file to the answer.
func (w *worker) inode(dir int, name string, flags int) (st unix.Stat_t, err error) {
	err = unix.Fstatat(dir, name, &st, flags)
	if err != nil {
		return st, err
	}
	f := file{ID: fmt.Sprint(st.Ino), Dir: st.Mode&unix.S_IFMT == unix.S_IFDIR, Removed: st.Nlink == 0, Size: st.Size}
	if w.onExt4 { // it reuses numbers, but a handle has the generation too
		follow := unix.AT_SYMLINK_FOLLOW
		if flags&unix.AT_SYMLINK_NOFOLLOW != 0 {
			follow = 0
		}
		handle, _, err := unix.NameToHandleAt(dir, name, follow|flags&unix.AT_EMPTY_PATH)
		must(err)
		f.ID = fmt.Sprintf("%x", handle.Bytes())
	}
	w.answer.Files = append(w.answer.Files, f)
	return st, nil
}

func (w *worker) identify(dir int, name string) error {
	_, err := w.inode(dir, name, unix.AT_EMPTY_PATH)
	return err
}

// stat leaves out what POSIX leaves to the file system: blocks, and the size of a directory.
func (w *worker) stat(dir int, name string, flags int) error {
	st, err := w.inode(dir, name, flags)
	if err != nil {
		return err
	}
	f := &w.answer.Files[len(w.answer.Files)-1]
	f.Atime, f.Mtime, f.Ctime = st.Atim.Nano(), st.Mtim.Nano(), st.Ctim.Nano()
	w.say("mode %o, owner %d:%d, %d links ", st.Mode, st.Uid, st.Gid, st.Nlink)
	if !f.Dir {
		w.say("size %d ", st.Size)
	}
	if w.onExt4 {
		awaitTick(f.Ctime)
	}
	return nil
}

// awaitTick waits until the coarse clock of ext4 has passed a time. The next change then shows.
func awaitTick(after int64) {
	for {
		var now unix.Timespec
		must(unix.ClockGettime(unix.CLOCK_REALTIME_COARSE, &now))
		if now.Nano() > after {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

func (w *worker) readlink(path string) error {
	target := make([]byte, unix.PathMax)
	n, err := unix.Readlink(path, target)
	if err == nil {
		w.say("-> %s ", target[:n])
	}
	return err
}

type entry struct {
	ino  uint64
	kind byte
}

// entries lists a directory from its start, and seeks back to the second entry once.
func (w *worker) entries(fd int) (map[string]entry, error) {
	const offsetAt, lengthAt, kindAt, nameAt = 8, 16, 18, 19
	buffer := make([]byte, 512)
	_, err := unix.Getdents(fd, buffer) // a file must keep its position
	if err == nil {
		_, err = unix.Seek(fd, 0, unix.SEEK_SET)
	}
	all := map[string]entry{}
	for err == nil {
		var n int
		n, err = unix.Getdents(fd, buffer)
		if n <= 0 {
			break
		}
		for rest := buffer[:n]; len(rest) > 0; rest = rest[binary.NativeEndian.Uint16(rest[lengthAt:]):] {
			name := unix.ByteSliceToString(rest[nameAt:])
			if _, twice := all[name]; twice {
				w.say("%s twice ", name)
			}
			all[name] = entry{binary.NativeEndian.Uint64(rest), rest[kindAt]}
			if len(all) == 1 {
				_, err = unix.Seek(fd, int64(binary.NativeEndian.Uint64(rest[offsetAt:])), unix.SEEK_SET)
				break
			}
		}
	}
	return all, err
}

func (w *worker) list(fd int) error {
	all, err := w.entries(fd)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		w.say("%s(%d) ", name, all[name].kind)
	}
	return err
}

// tree describes all that is at a path and below it, in a line for each file.
func (w *worker) tree(at string) error {
	var st unix.Stat_t
	err := unix.Lstat(w.path(at), &st)
	w.say("\n%s: ", at)
	if err != nil {
		return err
	}
	var below map[string]entry
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFREG:
		err = w.with(at, unix.O_RDONLY, 0, w.readAll)
	case unix.S_IFLNK:
		err = w.readlink(w.path(at))
	case unix.S_IFDIR:
		err = w.with(at, unix.O_DIRECTORY, 0, func(fd int) (err error) {
			below, err = w.entries(fd)
			return err
		})
	}
	err = errors.Join(err, w.stat(unix.AT_FDCWD, w.path(at), unix.AT_SYMLINK_NOFOLLOW))
	if st.Mode&unix.S_IFMT != unix.S_IFLNK {
		err = errors.Join(err, w.listxattr(w.path(at), true))
	}
	for _, name := range slices.Sorted(maps.Keys(below)) {
		lookup := unix.Lstat(w.path(at)+"/"+name, &st)
		if lookup == nil && st.Ino != below[name].ino {
			w.say("lists %s as inode %#x ", name, below[name].ino)
		}
		if name != "." && name != ".." {
			err = errors.Join(err, w.tree(path.Join(at, name)))
		}
	}
	return err
}

func (w *worker) getxattr(path, name string, room int) error {
	value := make([]byte, room)
	n, err := unix.Getxattr(path, name, value)
	if err == nil {
		w.say("%d:%x ", n, value[:min(n, room)])
	}
	return err
}

func (w *worker) listxattr(path string, values bool) error {
	const room = 1024
	list := make([]byte, room)
	n, err := unix.Listxattr(path, list)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(strings.FieldsFuncSeq(string(list[:n]), func(r rune) bool { return r == 0 })) {
		w.say("%s ", name)
		if values {
			err = errors.Join(err, w.getxattr(path, name, room))
		}
	}
	return err
}
