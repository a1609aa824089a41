package inotify

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/nudge"
	"github.com/honeyant/honeyant/internal/host/proc"
)

const (
	// Xattr is the attribute that an echo asks for or removes.
	Xattr = "trusted.honeyant.echo"
	// The helper lets go of the mount after linger without a step, and exits after idleLife.
	linger   = time.Second
	idleLife = time.Minute
)

// Op is a system call of the helper.
type Op int

// The calls on a name in a directory, and from Greet on those on an inode.
const (
	Mknod Op = iota + 1
	Mkdir
	Unlink
	Rmdir
	Rename
	Stat

	Greet  // getxattr: shows the daemon which thread this is
	Modify // utimensat of the mtime alone
	Attrib // removexattr
	Close  // open for writing, and close
	Unname // stat by the path under which the kernel knows it
)

// Step is one system call of the helper, with the way to its target. Names need not be UTF-8.
type Step struct {
	Op Op
	// Dir is the inode number that Path must lead to. If it is 0, Ino is found by its file handle.
	Dir  honeyant.Ino
	Path []byte
	Name []byte // empty: the directory itself
	Ino  honeyant.Ino
	// The same for the target of a rename.
	ToDir      honeyant.Ino
	ToPath, To []byte
}

// Target is the mount on which a helper works. It precedes the steps.
type Target struct {
	Path       []byte
	Minor      uint32
	Generation uint32
}

// Serve is the helper process. It writes the ID of its thread, and then the errno of each step that
// it reads. It returns when its input ends.
func Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	runtime.LockOSThread() // for good: the daemon knows the requests by this thread
	decoder, encoder := json.NewDecoder(in), json.NewEncoder(out)
	m := clone{root: -1}
	if err := errors.Join(encoder.Encode(unix.Gettid()), decoder.Decode(&m.Target)); err != nil {
		return err
	}
	steps := make(chan Step)
	go func() {
		defer close(steps)
		for {
			var s Step
			if decoder.Decode(&s) != nil {
				return
			}
			steps <- s
		}
	}()
	for {
		idle := idleLife
		if m.root >= 0 {
			idle = linger
		}
		select {
		case s, ok := <-steps:
			if !ok {
				return nil
			}
			var errno unix.Errno
			errors.As(m.do(&s), &errno)
			if err := encoder.Encode(int(errno)); err != nil {
				return err
			}
		case <-time.After(idle):
			if m.root < 0 {
				return nil
			}
			m.root, _ = -1, unix.Close(m.root) // nothing is buffered
		case <-ctx.Done():
			return nil
		}
	}
}

// clone is a private copy of the mount. Calls on it do not make the mount busy, and reach nothing
// that is mounted inside.
type clone struct {
	Target
	root int
}

func (m *clone) do(s *Step) error {
	if m.root < 0 {
		root, err := unix.OpenTree(unix.AT_FDCWD, string(m.Path), unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC|unix.AT_SYMLINK_NOFOLLOW)
		if root, err = m.verify(root, err, honeyant.RootIno); err != nil {
			return err
		}
		m.root = root
	}
	fd, err := m.find(s)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	name, self := string(s.Name), proc.Self.FD(fd)
	switch s.Op {
	case Mknod:
		return unix.Mknodat(fd, name, unix.S_IFREG, 0)
	case Mkdir:
		return unix.Mkdirat(fd, name, 0)
	case Unlink:
		return unix.Unlinkat(fd, name, 0)
	case Rmdir:
		return unix.Unlinkat(fd, name, unix.AT_REMOVEDIR)
	case Rename:
		to, err := m.find(&Step{Op: Rename, Dir: s.ToDir, Path: s.ToPath})
		if err != nil {
			return err
		}
		defer unix.Close(to)
		return unix.Renameat(fd, name, to, string(s.To))
	case Stat:
		return closed(unix.Openat(fd, name, onlyPath, 0))
	case Greet:
		_, err := unix.Getxattr(self, Xattr, nil)
		return err
	case Modify:
		return unix.UtimesNanoAt(unix.AT_FDCWD, self, []unix.Timespec{{Nsec: unix.UTIME_OMIT}, {Nsec: unix.UTIME_NOW}}, 0)
	case Attrib:
		return unix.Removexattr(self, Xattr)
	case Close:
		return closed(unix.Open(self, unix.O_WRONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0))
	case Unname:
		path := make([]byte, unix.PathMax)
		n, err := unix.Readlink(self, path)
		if err != nil {
			return err
		}
		return closed(m.walk(string(path[:n])))
	}
	return unix.EINVAL
}

const onlyPath = unix.O_PATH | unix.O_NOFOLLOW | unix.O_CLOEXEC

func closed(fd int, err error) error {
	if err != nil {
		return err
	}
	return unix.Close(fd)
}

// find opens the directory or the inode on which a step works.
func (m *clone) find(s *Step) (fd int, err error) {
	if s.Dir == 0 {
		fd, err = m.byHandle(s.Ino)
		return m.verify(fd, err, s.Ino)
	}
	fd, err = m.walk(string(s.Path))
	if fd, err = m.verify(fd, err, s.Dir); err != nil || s.Op < Greet || len(s.Name) == 0 {
		return fd, err
	}
	defer unix.Close(fd)
	file, err := unix.Openat(fd, string(s.Name), onlyPath, 0)
	return m.verify(file, err, s.Ino)
}

// walk opens a path without following any symbolic link.
func (m *clone) walk(path string) (fd int, err error) {
	fd, err = unix.FcntlInt(uintptr(m.root), unix.F_DUPFD_CLOEXEC, 0)
	for name := range strings.SplitSeq(path, "/") {
		if err == nil && name != "" {
			dir := fd
			fd, err = unix.Openat(dir, name, onlyPath, 0)
			_ = unix.Close(dir) // nothing is buffered
		}
	}
	return fd, err
}

func (m *clone) byHandle(ino honeyant.Ino) (int, error) {
	// The call takes no O_PATH descriptor for the mount, but the working directory.
	if err := unix.Fchdir(m.root); err != nil {
		return -1, err
	}
	defer unix.Chdir("/")
	return unix.OpenByHandleAt(unix.AT_FDCWD, nudge.FuseHandle(uint64(ino), m.Generation), unix.O_PATH|unix.O_CLOEXEC)
}

// verify passes on the result of an open if it is the given inode of this file system. The daemon
// can answer only there: anywhere else the step would be real.
func (m *clone) verify(fd int, err error, ino honeyant.Ino) (int, error) {
	if err != nil {
		return -1, err
	}
	if !nudge.IsInode(fd, m.Minor, uint64(ino)) {
		_ = unix.Close(fd) // nothing is buffered
		return -1, unix.ESTALE
	}
	return fd, nil
}
