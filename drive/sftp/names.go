package sftp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/pkg/sftp"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

// at calls do with the served directory and a client's path in it.
func (s *session) at(name string, do func(root *access.View, name string) error) error {
	if err := access.CheckPath(served.Local(name)); err != nil {
		return err
	}
	root, err := s.dir.View(access.WithExpose(context.Background(), s.Expose), access.Visitor{Name: s.user, Users: s.users})
	if err != nil {
		s.log.Error("SFTP cannot reach its directory", "error", err.Error())
		return errors.New("the files cannot be reached; try again later")
	}
	defer root.Close()
	err = do(root, served.Local(name))
	if _, named := errors.AsType[*access.QuotaError](err); !named {
		err = root.QuotaError(served.Local(name), err)
	}
	return plain(err)
}

// plain returns an error without the machine's paths.
func plain(err error) error {
	if errors.Is(err, access.ErrLeadsOut) {
		return fmt.Errorf("%w: %w", sftp.ErrSSHFxNoSuchFile, access.ErrLeadsOut)
	}
	if said := access.Cause(err); said != "" {
		return errors.New(said)
	}
	if served.Missing(err) {
		return syscall.ENOENT
	}
	if no, ok := errors.AsType[syscall.Errno](err); ok {
		return no
	}
	return err
}

// one is the answer to a stat.
type one struct{ fs.FileInfo }

func (o one) ListAt(list []fs.FileInfo, _ int64) (int, error) {
	list[0] = o.FileInfo
	return 1, io.EOF
}

func (s *session) Filelist(r *sftp.Request) (sftp.ListerAt, error) {
	switch {
	case r.Method == "List":
		return s.open(r.Filepath, syscall.O_DIRECTORY)
	case s.kind() == typeFstat:
		info, err := s.file().stat()
		return one{info}, err
	}
	return ask(s, r.Filepath, func(root *access.View, name string) (one, error) {
		info, err := root.Stat(name)
		return one{info}, err
	})
}

func (s *session) Lstat(r *sftp.Request) (sftp.ListerAt, error) {
	info, err := ask(s, r.Filepath, (*access.View).Lstat)
	return one{info}, err
}

func (s *session) Readlink(name string) (string, error) { return ask(s, name, (*access.View).Readlink) }

// ask is at for calls with a result.
func ask[T any](s *session, name string, do func(*access.View, string) (T, error)) (result T, err error) {
	err = s.at(name, func(root *access.View, name string) (err error) {
		result, err = do(root, name)
		return err
	})
	return result, err
}

func (s *session) StatVFS(*sftp.Request) (*sftp.StatVFS, error) {
	dir, err := ask(s, "/", (*access.View).OpenDir)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	var v unix.Statfs_t
	err = served.Call("statfs", "/", func() error { return unix.Fstatfs(int(dir.Fd()), &v) })
	return &sftp.StatVFS{
		Bsize: uint64(v.Bsize), Frsize: uint64(v.Frsize), Blocks: v.Blocks, Bfree: v.Bfree, Bavail: v.Bavail,
		Files: v.Files, Ffree: v.Ffree, Favail: v.Ffree, Namemax: uint64(v.Namelen),
	}, plain(err)
}

func (s *session) PosixRename(r *sftp.Request) error { return s.Filecmd(r) }

func (s *session) Filecmd(r *sftp.Request) error {
	if s.kind() == typeFsetstat {
		f := s.file()
		if err := f.view.MayChange(f.f); err != nil {
			return plain(err)
		}
		f.dirty = true
		return plain(f.setAttributes(r))
	}
	return s.at(r.Filepath, func(root *access.View, name string) error {
		switch r.Method {
		case "Setstat":
			return s.setAttributesAt(root, name, r)
		case "Rmdir":
			return root.Rmdir(name)
		case "Remove":
			return root.Remove(name)
		}
		made, err := s.makeName(root, name, r)
		if err != nil {
			return root.MoveError(name, cmp.Or(made, name), err)
		}
		return root.SyncDir(served.Parent(made)) // uploads end with a rename
	})
}

// makeName runs a request that makes a name, and returns that.
func (s *session) makeName(root *access.View, name string, r *sftp.Request) (made string, err error) {
	made = served.Local(r.Target)
	if err := access.CheckPath(made); err != nil {
		return "", err
	}
	switch r.Method {
	case "Rename":
		return made, root.RenameNew(name, made)
	case "PosixRename":
		return made, root.Rename(name, made)
	case "Link":
		return made, root.Link(name, made)
	case "Mkdir":
		made, err = name, root.Mkdir(name, s.mode(0o777))
	case "Symlink":
		// Web servers and programs on mounts follow links anywhere. One with ".." that stays inside
		// now may lead out after a rename.
		if path.IsAbs(r.Filepath) || slices.Contains(strings.Split(r.Filepath, "/"), "..") {
			return "", syscall.EPERM
		}
		err = root.Symlink(r.Filepath, made)
	default:
		err = sftp.ErrSSHFxOpUnsupported
	}
	if err != nil {
		return "", err
	}
	return made, root.Adopt(made)
}

func (s *session) setAttributesAt(root *access.View, name string, r *sftp.Request) error {
	flags := os.O_RDONLY
	if r.AttrFlags().Size {
		flags = os.O_WRONLY
	}
	opened, _, err := openPlain(root, name, flags, 0)
	if err != nil {
		return err
	}
	f := &file{f: opened, s: s, name: r.Filepath}
	defer f.forgetVersion()
	f.opened, err = opened.Stat()
	err = cmp.Or(err, root.MayChange(opened))
	if err == nil && r.AttrFlags().Size {
		err = f.noteVersion(root, name)
	}
	if err == nil {
		err = f.setAttributes(r)
	}
	return cmp.Or(err, opened.Close())
}

// setAttributes ignores owners, since users have none here, and never changes the special bits.
func (f *file) setAttributes(r *sftp.Request) error {
	a, has := r.Attributes(), r.AttrFlags()
	if a == nil {
		return sftp.ErrSSHFxBadMessage
	}
	info, err := f.f.Stat()
	if err == nil && has.Permissions && isPrivileged(info) && a.FileMode().Perm() != info.Mode().Perm() {
		return syscall.EPERM // more people could run it
	}
	if err == nil && (has.Size || has.Acmodtime) {
		f.s.changes(info)
	}
	if err == nil && has.Size {
		err = f.truncate(int64(a.Size))
	}
	if err == nil && has.Permissions {
		err = f.f.Chmod(info.Mode()&^fs.ModePerm | a.FileMode().Perm())
	}
	if err == nil && has.Acmodtime {
		err = served.Call("utimes", f.f.Name(), func() error {
			return unix.Futimes(int(f.f.Fd()), []unix.Timeval{{Sec: int64(a.Atime)}, {Sec: int64(a.Mtime)}})
		})
	}
	return err
}
