// This file opens a folder's history in snapshots and the trash. A visitor needs the right to write
// the folder now, and sees only the time in which it was the same directory at the same path.
// Hidden names stay hidden, and no symlink in the history is followed.

package access

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/meta/record"
)

// History is the past of one of a visitor's folders. Its names are those of the view.
type History struct {
	view *View

	// These are zero outside a colony.
	Folder   string   // the real path of the folder, or of the colony's mount if that lies in it
	inVolume string   // the same from the volume's root
	ino      uint64   // of that directory
	volume   *os.File // the volume's root; nil if only a part of it is mounted
}

// OpenPast returns the past of the outermost folder in which the visitor may write a name. The name
// must be clean. It need not exist.
func OpenPast(v *View, name string) (*History, error) {
	p, at := &History{view: v}, path.Join(v.dir, name)
	switch has := v.whole(at); {
	case has < pass:
		return nil, &fs.PathError{Op: "open", Path: name, Err: unix.ENOENT}
	case has < change:
		return nil, &fs.PathError{Op: "open", Path: name, Err: unix.EACCES}
	}
	point := ""
	for candidate := range v.secrets.colonies {
		if within(at, candidate) && len(candidate) > len(point) {
			point = candidate
		}
	}
	if point == "" {
		return p, nil
	}
	folder := at
	for folder != point && folder != v.dir && v.granted(path.Dir(folder)) >= change {
		folder = path.Dir(folder)
	}
	rest, _ := below(folder, v.dir)
	dir, err := v.OpenFile(cmp.Or(rest, "."), unix.O_PATH|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	info, err := dir.Stat()
	if err != nil || dir.Name() != folder { // a symlink has no past
		return p, err
	}
	rest, _ = below(folder, point)
	p.Folder, p.inVolume, p.ino = folder, path.Join(v.secrets.colonies[point], rest), statOf(info).Ino
	p.volume = v.secrets.openVolume(point, info)
	return p, nil
}

func statOf(info fs.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }

// openVolume returns the root of the volume that is mounted at point and has the file of, or nil.
// The mount itself may show only a part: systemd mounts each of ReadWritePaths once more.
func (s *secrets) openVolume(point string, of fs.FileInfo) *os.File {
	for ; ; point = path.Dir(point) {
		if s.colonies[point] == "/" {
			root, err := os.OpenFile(point, unix.O_PATH|unix.O_DIRECTORY, 0)
			if err != nil {
				return nil
			}
			if info, err := root.Stat(); err == nil && statOf(info).Dev == statOf(of).Dev {
				return root
			}
			root.Close()
		}
		if point == "/" {
			return nil
		}
	}
}

// Close ends the use of the past.
func (p *History) Close() {
	if p.volume != nil {
		p.volume.Close()
	}
}

// HasVolume reports whether the snapshots and the trash of a colony can be read.
func (p *History) HasVolume() bool { return p.volume != nil }

// Admits reports whether the visitor may see the past of a name that lies in the folder.
func (p *History) Admits(name string) bool {
	return p.view.whole(path.Join(p.view.dir, name)) >= change
}

// WasOwn reports whether the visitor may see what a name held at a time. A drive or folder shows
// nothing from before it was given. One that he has by his name was somebody else's before he had
// that name.
func (v *View) WasOwn(name string, at time.Time) bool {
	if !v.limited && len(v.folders) == 0 {
		return true
	}
	return slices.ContainsFunc(v.folders, func(f users.Folder) bool {
		private := f.Private || f.User == v.user && strings.EqualFold(path.Base(f.Path), v.user)
		if at.Before(f.Since) || private && at.Before(v.since) {
			return false
		}
		return folderRight(f, path.Join(v.dir, name)) >= change
	})
}

// Below returns a name's path from Folder.
func (p *History) Below(name string) string {
	rest, _ := below(path.Join(p.view.dir, name), p.Folder)
	return rest
}

// Snapshot names a snapshot. A later one has a higher number, also under the same name.
type Snapshot struct {
	Name   string
	Number uint64 // of its top directory
}

// Snapshots returns the complete snapshots, the newest first. It leaves out those made of clones,
// which do not tell which directory a folder was.
func (p *History) Snapshots() (all []Snapshot, _ error) {
	if p.volume == nil {
		return nil, nil
	}
	home, err := OpenBeneath(p.volume, honeyant.SnapshotDir, os.O_RDONLY|unix.O_DIRECTORY)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer home.Close()
	infos, err := home.Readdir(-1)
	for _, info := range infos {
		if number := statOf(info).Ino; record.InView(number) {
			all = append(all, Snapshot{info.Name(), number})
		}
	}
	slices.SortFunc(all, func(a, b Snapshot) int { return cmp.Compare(b.Number, a.Number) })
	return all, err
}

// Frozen is the visitor's folder in a snapshot.
type Frozen struct {
	Dir   *os.File // the caller closes it
	Began time.Time
	base  uint64
}

// Original returns the number that a file of the snapshot had among the live ones.
func (f Frozen) Original(info fs.FileInfo) uint64 { return statOf(info).Ino - f.base }

// OpenSnapshot opens the folder in a snapshot. It fails with ENOENT unless the snapshot was taken
// of name or above it, and the folder was the same directory then.
func (p *History) OpenSnapshot(s Snapshot, name string) (f Frozen, err error) {
	missing := &fs.PathError{Op: "open", Path: name, Err: unix.ENOENT}
	if p.volume == nil || !record.InView(s.Number) || strings.Contains(s.Name, "/") {
		return f, missing
	}
	top, err := OpenBeneath(p.volume, honeyant.SnapshotDir+"/"+s.Name, os.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return f, err
	}
	defer top.Close()
	if info, err := top.Stat(); err != nil || statOf(info).Ino != s.Number {
		return f, cmp.Or[error](err, missing)
	}
	note, err := readNote(top)
	if err != nil || !within(path.Join(p.inVolume, p.Below(name)), parse.UnescapePath(note.Path)) {
		return f, cmp.Or[error](err, missing)
	}
	if !p.view.WasOwn(name, note.Began) {
		return f, missing
	}
	f = Frozen{Began: note.Began, base: s.Number - uint64(honeyant.RootIno)}
	if f.Dir, err = OpenBeneath(top, p.inVolume, unix.O_PATH|unix.O_DIRECTORY); err != nil {
		return f, err
	}
	if info, err := f.Dir.Stat(); err != nil || f.Original(info) != p.ino&^record.LinkRoot {
		f.Dir.Close()
		return Frozen{}, cmp.Or[error](err, missing)
	}
	return f, nil
}

// snapshotNote is the part of record.XattrSnapshot that matters here.
type snapshotNote struct {
	Path  string
	Began time.Time
}

func readNote(top *os.File) (note snapshotNote, err error) {
	text, n := make([]byte, honeyant.MaxXattr), 0
	err = fsutil.RetryEINTR(func() (err error) {
		n, err = unix.Fgetxattr(int(top.Fd()), record.XattrSnapshot, text)
		return err
	})
	if err != nil {
		return note, &fs.PathError{Op: "getxattr", Path: top.Name(), Err: err}
	}
	err = json.Unmarshal(text[:n], &note)
	return note, err
}

// OpenDeleted opens the file that had a number, at the place in the trash that the leader has named
// for an entry of Folder. Another file gets that place once the entry is gone.
func (p *History) OpenDeleted(place string, ino uint64) (*os.File, error) {
	f, err := OpenBeneath(p.volume, place, os.O_RDONLY|unix.O_NONBLOCK)
	if err != nil {
		return nil, err
	}
	if info, err := f.Stat(); err != nil || statOf(info).Ino != uint64(honeyant.Ino(ino).ForSnapshot()) {
		f.Close()
		return nil, cmp.Or[error](err, &fs.PathError{Op: "open", Path: path.Base(place), Err: unix.ENOENT})
	}
	return f, nil
}

// OpenBeneath opens a path below a directory, and follows neither a symlink nor "..". It judges
// nothing else.
func OpenBeneath(dir *os.File, name string, flags int) (*os.File, error) {
	start := int(dir.Fd())
	fd, parts := start, split(name)
	for i, part := range parts {
		how := unix.O_PATH | unix.O_DIRECTORY
		if i == len(parts)-1 {
			how = flags
		}
		next, err := -1, error(unix.ENOENT)
		if part != ".." {
			next, err = openat(place{dir: fd, name: part}, how, 0)
		}
		if fd != start {
			unix.Close(fd)
		}
		if err != nil {
			return nil, &fs.PathError{Op: "open", Path: path.Base(name), Err: err}
		}
		fd = next
	}
	return os.NewFile(uintptr(fd), path.Join(dir.Name(), name)), nil
}
