package access

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// Open opens a file or directory for reading.
func (v *View) Open(name string) (*os.File, error) { return v.OpenFile(name, os.O_RDONLY, 0) }

// OpenDir opens a directory, and never waits for a pipe of that name. Filter its list with Shows.
func (v *View) OpenDir(name string) (*os.File, error) {
	return v.OpenFile(name, os.O_RDONLY|unix.O_DIRECTORY, 0)
}

// OpenFile opens or creates a file.
func (v *View) OpenFile(name string, flags int, perm fs.FileMode) (f *os.File, err error) {
	need := pass
	if flags&(os.O_WRONLY|os.O_RDWR|os.O_CREATE|os.O_TRUNC) != 0 {
		need = write
	}
	err = v.at("open", name, need, true, func(p place) error {
		if flags&(unix.O_PATH|unix.O_DIRECTORY) == unix.O_PATH { // would open a symlink itself
			if err := notLink(p); err != nil {
				return err
			}
		}
		only := 0
		if p.right == pass {
			only = unix.O_DIRECTORY
		}
		fd, err := openat(p, flags|only, perm)
		if err == nil {
			f = os.NewFile(uintptr(fd), p.path)
		}
		return err
	})
	return f, err
}

// notLink fails with ELOOP for a symlink, so that the walk follows it.
func notLink(p place) error {
	var s unix.Stat_t
	err := unix.Fstatat(p.dir, p.name, &s, unix.AT_SYMLINK_NOFOLLOW)
	if err == nil && s.Mode&unix.S_IFMT == unix.S_IFLNK {
		return unix.ELOOP
	}
	return err
}

// ReadFile returns a file's content.
func (v *View) ReadFile(name string) ([]byte, error) {
	f, err := v.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(f)
}

// Stat describes what a name leads to.
func (v *View) Stat(name string) (fs.FileInfo, error) { return v.stat(name, true) }

// Lstat describes a name, also if it is a symlink.
func (v *View) Lstat(name string) (fs.FileInfo, error) { return v.stat(name, false) }

func (v *View) stat(name string, follow bool) (info fs.FileInfo, err error) {
	err = v.at("stat", name, pass, follow, func(p place) error {
		fd, err := openat(p, unix.O_PATH, 0) // only package os makes what os.SameFile can compare
		if err != nil {
			return err
		}
		f := os.NewFile(uintptr(fd), name)
		defer f.Close()
		if info, err = f.Stat(); err == nil && follow && info.Mode()&fs.ModeSymlink != 0 {
			info, err = nil, unix.ELOOP
		}
		return err
	})
	return info, err
}

// Resolve returns the name that a write to name would reach. Its last part need not exist.
func (v *View) Resolve(name string) (resolved string, err error) {
	err = v.at("write", name, change, true, func(p place) error {
		rest, _ := below(p.path, v.dir)
		resolved = cmp.Or(rest, ".")
		if err := notLink(p); err != unix.ENOENT {
			return err
		}
		return nil
	})
	return resolved, err
}

// Respell returns a clean path with each part in the first of its spellings that exists, in one
// walk. The part as it is written comes first, and stays if none exists.
func (v *View) Respell(name string, spellings ...func(string) string) string {
	parts, done := strings.Split(name, "/"), 0
	w := &walk{View: v, need: pass, spell: func(p place) string {
		for i := 0; len(p.name) > unix.NAME_MAX || notLink(p) == unix.ENOENT; i++ { // spellings differ in length
			if i == len(spellings) {
				p.name = parts[done]
				break
			}
			p.name = spellings[i](parts[done])
		}
		parts[done] = p.name
		done++
		return p.name
	}}
	w.run("stat", name, func(place) error { return nil }) // what it does not reach stays
	return strings.Join(parts, "/")
}

// Readlink returns a symlink's target.
func (v *View) Readlink(name string) (target string, err error) {
	err = v.at("readlink", name, pass, false, func(p place) (err error) {
		target, err = readlink(p)
		return err
	})
	return target, err
}

// Attribute reads an extended attribute of the name itself, without opening it.
func (v *View) Attribute(name, key string, value []byte) (n int, err error) {
	err = v.at("getxattr", name, pass, false, func(p place) (err error) {
		n, err = unix.Lgetxattr(proc.Self.FD(p.dir)+"/"+p.name, key, value)
		return err
	})
	return n, err
}

// Names returns the names in a directory that the view admits, sorted.
func (v *View) Names(name string) ([]string, error) {
	dir, err := v.OpenDir(name)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(-1)
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool { return v.judge(join(dir.Name(), name), v.staging) < pass }), err
}

// Chtimes sets a file's times, except one that is zero.
func (v *View) Chtimes(name string, atime, mtime time.Time) error {
	times := []unix.Timespec{{Nsec: unix.UTIME_OMIT}, {Nsec: unix.UTIME_OMIT}}
	for i, t := range []time.Time{atime, mtime} {
		if !t.IsZero() {
			times[i] = unix.NsecToTimespec(t.UnixNano())
		}
	}
	return v.at("chtimes", name, change, true, func(p place) error {
		if err := notLink(p); err != nil {
			return err
		}
		return unix.UtimesNanoAt(p.dir, p.name, times, unix.AT_SYMLINK_NOFOLLOW)
	})
}

// Mkdir makes a directory.
func (v *View) Mkdir(name string, perm fs.FileMode) error {
	return v.at("mkdir", name, write, false, func(p place) error { return unix.Mkdirat(p.dir, p.name, uint32(perm.Perm())) })
}

// MkdirAll makes a directory and its parents in one walk, adopted and synced. It calls made, if
// that is not nil, for each new one.
func (v *View) MkdirAll(name string, made func(dir *os.File) error) error {
	w := &walk{View: v, need: pass, create: func(p place) error {
		err := fsutil.RetryEINTR(func() error { return unix.Mkdirat(p.dir, p.name, 0o777) })
		if err == nil {
			err = adopt(p)
		}
		if err == nil && made != nil {
			err = withDir(p, made)
		}
		if err != nil && err != unix.EEXIST {
			return err
		}
		return withDir(place{dir: p.dir, name: ".", path: path.Dir(p.path)}, syncDir)
	}}
	return w.run("mkdir", name+"/", func(place) error { return nil })
}

func withDir(p place, do func(*os.File) error) error {
	fd, err := openat(p, unix.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	dir := os.NewFile(uintptr(fd), p.path)
	defer dir.Close()
	return do(dir)
}

// SyncDir brings the names in a directory to stable storage.
func (v *View) SyncDir(name string) error {
	return v.at("sync", name, pass, true, func(p place) error { return withDir(p, syncDir) })
}

func syncDir(dir *os.File) error {
	if err := dir.Sync(); err != nil && !errors.Is(err, unix.EINVAL) {
		return err
	}
	return nil
}

// Symlink makes a symlink.
func (v *View) Symlink(target, name string) error {
	return v.at("symlink", name, write, false, func(p place) error { return unix.Symlinkat(target, p.dir, p.name) })
}

// both calls do with two names that the visitor may write.
func (v *View) both(op, from, to string, do func(from, to place) error) error {
	return v.at(op, from, write, false, func(a place) error {
		return v.at(op, to, write, false, func(b place) error { return do(a, b) })
	})
}

// Link makes a hard link. The old name must be writable too: the new one could change its file.
func (v *View) Link(from, to string) error {
	return v.both("link", from, to, func(a, b place) error { return unix.Linkat(a.dir, a.name, b.dir, b.name, 0) })
}

// Rename renames, and replaces what has the new name.
func (v *View) Rename(from, to string) error {
	return v.both("rename", from, to, func(a, b place) error { return unix.Renameat(a.dir, a.name, b.dir, b.name) })
}

// RenameNew renames unless the new name exists, in one step.
func (v *View) RenameNew(from, to string) error {
	return v.both("rename", from, to, func(a, b place) error { return unix.Renameat2(a.dir, a.name, b.dir, b.name, unix.RENAME_NOREPLACE) })
}

// Remove removes a file or an empty directory.
func (v *View) Remove(name string) error {
	return v.at("remove", name, write, false, func(p place) error {
		if err := unix.Unlinkat(p.dir, p.name, 0); err != unix.EISDIR {
			return err
		}
		return unix.Unlinkat(p.dir, p.name, unix.AT_REMOVEDIR)
	})
}

// Rmdir removes an empty directory, and never a file of that name.
func (v *View) Rmdir(name string) error {
	return v.at("rmdir", name, write, false, func(p place) error { return unix.Unlinkat(p.dir, p.name, unix.AT_REMOVEDIR) })
}

// RemoveAll removes a tree with the doors' temporary files in it. It calls step before each name,
// and goes on if that fails: a client that leaves still wants the tree gone.
func (v *View) RemoveAll(name string, step func() error) error {
	step()
	err := v.Remove(name)
	if errors.Is(err, unix.ENOTEMPTY) {
		if err = v.empty(name, step); err == nil {
			err = v.Remove(name)
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (v *View) empty(name string, step func() error) error {
	dir, err := v.Staging().Sub(name)
	if err != nil {
		return err
	}
	defer dir.Close()
	list, err := dir.OpenDir(".")
	if err != nil {
		return err
	}
	defer list.Close()
	for {
		const piece = 100 // names in memory at each level
		names, err := list.Readdirnames(piece)
		if err == io.EOF {
			return nil
		}
		for i := 0; i < len(names) && err == nil; i++ {
			err = dir.RemoveAll(names[i], step) // what the view hides stays, as if it did not exist
		}
		if err != nil {
			return err
		}
	}
}

// staleAfter is the age at which a temporary file counts as abandoned.
const staleAfter = 24 * time.Hour

// Stale reports whether a temporary file is abandoned. It goes by ctime, since clients set mtime.
func Stale(i fs.FileInfo, now time.Time) bool {
	changed := time.Unix(i.Sys().(*syscall.Stat_t).Ctim.Unix())
	return i.Mode().IsRegular() && !strings.HasPrefix(i.Name(), OldPrefix) && now.Sub(changed) > staleAfter
}

// RemoveStale removes name if it is an abandoned temporary file or tree. Lists call it, so the next
// one tries again if it fails.
func (v *View) RemoveStale(name string) {
	if !strings.HasPrefix(path.Base(name), TempPrefix) {
		return
	}
	all := v.Unlimited()
	if info, err := all.Lstat(name); err == nil && abandonedFile(info, time.Now()) {
		all.Remove(name)
	} else if err == nil && abandonedTree(info, time.Now()) {
		all.RemoveAll(name, func() error { return nil })
	} else if err == nil && abandonedKept(info, time.Now()) {
		all.DiscardKept(name)
	}
}
