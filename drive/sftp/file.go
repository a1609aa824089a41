package sftp

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"syscall"

	"github.com/pkg/sftp"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

// file is an open file or directory.
type file struct {
	f       *os.File
	s       *session
	view    *access.View // that opened it; closed, but it still judges
	name    string
	handle  string
	opened  fs.FileInfo
	version io.ReaderAt // that reads must still find; nil if the session changes the file itself
	writes  bool
	old     *oldVersion
	patch   *patchedFile
	written int64
	parent  *os.File // of a new file outside a colony, until its name is synced
	appends bool
	dirty   bool
	failed  error // of a sync; the system tells it only once
}

func (s *session) Fileread(r *sftp.Request) (io.ReaderAt, error)  { return s.OpenFile(r) }
func (s *session) Filewrite(r *sftp.Request) (io.WriterAt, error) { return s.OpenFile(r) }

func (s *session) OpenFile(r *sftp.Request) (sftp.WriterAtReaderAt, error) {
	p, flags := r.Pflags(), os.O_RDONLY
	p.Write = p.Write || p.Trunc
	for flag, set := range map[int]bool{
		os.O_RDWR: p.Write && p.Read, os.O_WRONLY: p.Write && !p.Read, os.O_APPEND: p.Append,
		os.O_CREATE: p.Creat, os.O_TRUNC: p.Trunc, os.O_EXCL: p.Excl,
	} {
		if set {
			flags |= flag
		}
	}
	return s.open(r.Filepath, flags)
}

// open opens a file for a new handle.
func (s *session) open(name string, flags int) (*file, error) {
	if s.handles.Load() >= maxHandles {
		return nil, fmt.Errorf("a session may have %d open files", maxHandles)
	}
	f := &file{s: s, name: name, writes: flags != os.O_RDONLY && flags != syscall.O_DIRECTORY, appends: flags&os.O_APPEND != 0, dirty: flags&(os.O_CREATE|os.O_TRUNC) != 0}
	var isNew bool
	err := s.at(name, func(root *access.View, name string) (err error) {
		f.view = root
		if f.f, isNew, err = openPlain(root, name, flags&^os.O_TRUNC, s.mode(0o666)); err != nil {
			return err
		}
		if f.opened, err = f.f.Stat(); err == nil && isNew {
			// In a colony, the sync of a new file makes its name durable too.
			if err = root.Adopt(name); err == nil && !s.dir.InColony(f.opened) {
				f.parent, err = root.OpenDir(served.Parent(name))
			}
		}
		if err == nil && !f.writes && !s.isWriting(f.opened) {
			var info fs.FileInfo
			info, err = door.Stat(f.f)
			f.version = served.Steady(f.f, info)
		}
		if err == nil && f.writes {
			err = f.noteVersion(root, name)
		}
		return err
	})
	if err == nil && flags&os.O_TRUNC != 0 && (!isNew || f.opened.Size() > 0) {
		err = plain(f.truncate(0))
	}
	if err != nil {
		f.abandon()
		return nil, err
	}
	if f.dirty && s.dir.InColony(f.opened) {
		s.change.End()
		s.change = served.BeginChange()
	}
	if f.writes {
		door.Yield(f.f)
		s.changes(f.opened)
	}
	s.opened = f
	s.handles.Add(1)
	return f, nil
}

// abandon closes what has been opened for a file that has no handle.
func (f *file) abandon() {
	f.forgetVersion()
	for _, open := range []*os.File{f.f, f.parent} {
		if open != nil {
			open.Close()
		}
	}
}

// changes lets the session read on in a file that it changes itself, as programs on sshfs do.
func (s *session) changes(info fs.FileInfo) {
	for _, f := range s.files {
		if os.SameFile(f.opened, info) {
			f.version = nil
		}
	}
}

func (s *session) isWriting(info fs.FileInfo) bool {
	for _, f := range s.files {
		if f.writes && os.SameFile(f.opened, info) {
			return true
		}
	}
	return false
}

// stat moves the handle on to the version that the client is told of, so that sshfs can follow a
// growing file.
func (f *file) stat() (fs.FileInfo, error) {
	info, err := door.Stat(f.f)
	if err == nil && f.version != nil {
		f.version = served.Steady(f.f, info)
	}
	return info, plain(err)
}

// openPlain opens only files and directories: a pipe would hang, a device lead outside. It refuses
// to change a setuid or setgid program, which would keep that bit if root writes to it.
func openPlain(root *access.View, name string, flags int, mode fs.FileMode) (f *os.File, isNew bool, err error) {
	info, err := root.Stat(name)
	isNew = errors.Is(err, fs.ErrNotExist)
	if err != nil && !isNew {
		return nil, false, err
	}
	if err == nil && !info.IsDir() && (!info.Mode().IsRegular() || flags != os.O_RDONLY && isPrivileged(info)) {
		return nil, false, syscall.EPERM
	}
	f, err = root.OpenFile(name, flags|syscall.O_NONBLOCK, mode)
	return f, isNew, err
}

func isPrivileged(info fs.FileInfo) bool {
	return !info.IsDir() && info.Mode()&(fs.ModeSetuid|fs.ModeSetgid) != 0
}

func (f *file) ReadAt(p []byte, at int64) (int, error) {
	if f.s.kind() != typeRead { // the library goes by the handle, whatever the request is
		return 0, syscall.EBADF
	}
	from := io.ReaderAt(f.f)
	if f.version != nil {
		from = f.version
	}
	n, err := from.ReadAt(p, at)
	return n, plain(err)
}

func (f *file) WriteAt(p []byte, at int64) (n int, err error) {
	if f.s.kind() != typeWrite {
		return 0, syscall.EBADF
	}
	f.dirty = true
	if f.appends {
		n, err = f.f.Write(p)
		return n, f.explain(err)
	}
	if err := f.keepBeforePatch(at); err != nil {
		return 0, err
	}
	n, err = f.f.WriteAt(p, at)
	f.written += int64(n)
	return n, f.explain(err)
}

// explain is plain, and names the quota that has refused a write.
func (f *file) explain(err error) error {
	if errors.Is(err, syscall.EDQUOT) {
		return f.s.at(f.name, func(*access.View, string) error { return err })
	}
	return plain(err)
}

// ListAt returns the next entries; the library asks for them in order.
func (f *file) ListAt(list []fs.FileInfo, _ int64) (int, error) {
	for {
		some, err := f.f.Readdir(len(list))
		some = slices.DeleteFunc(some, f.hides)
		if len(some) > 0 || err != nil {
			return copy(list, some), plain(err)
		}
	}
}

// hides reports whether a listing leaves an entry out. It also removes what a crash has left.
func (f *file) hides(entry fs.FileInfo) bool {
	if access.IsKept(entry.Name()) {
		f.s.at(f.name, func(root *access.View, dir string) error {
			root.RemoveStale(path.Join(dir, entry.Name()))
			return nil
		})
	}
	return !f.view.Shows(f.f, entry.Name())
}

func (f *file) sync() error {
	err := f.s.change.Sync(f.f)
	if f.parent != nil {
		err = cmp.Or(err, f.parent.Sync(), f.parent.Close())
	}
	f.parent, f.dirty, f.failed = nil, false, cmp.Or(f.failed, plain(err))
	return f.failed
}

// Close syncs what was written: few clients ask for that, and all take a close for success.
func (f *file) Close() error {
	if f.dirty || f.parent != nil {
		f.sync()
	}
	f.noteOwnChanges()
	f.forgetVersion()
	delete(f.s.files, f.handle)
	f.s.handles.Add(-1)
	return cmp.Or(f.failed, plain(f.f.Close()))
}
