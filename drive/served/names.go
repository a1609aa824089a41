package served

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Changed returns a file's ctime.
func Changed(i fs.FileInfo) time.Time { return time.Unix(i.Sys().(*syscall.Stat_t).Ctim.Unix()) }

// Local turns a client's path into a name below the root.
func Local(name string) string { return cmp.Or(path.Clean("/" + name)[1:], ".") }

// Beside returns a new name with the prefix in the directory of name.
func Beside(name, prefix string) string {
	dir, _ := path.Split(name)
	return dir + prefix + strings.ToLower(rand.Text())
}

// Parent returns the directory of name. It does not clean it: ".." may follow a symlink.
func Parent(name string) string {
	dir, _ := path.Split(name)
	return cmp.Or(dir, ".")
}

// Missing reports whether an error of os.Root means that clients have no such name: it does not
// exist, lies below a file, or leads out of the root.
func Missing(err error) bool {
	var no syscall.Errno
	var p *fs.PathError
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ELOOP) ||
		errors.As(err, &p) && !errors.As(err, &no)
}

// OpenDir opens a directory, and never waits for a pipe of that name.
func OpenDir(root *os.Root, name string) (*os.File, error) {
	return root.OpenFile(name, os.O_RDONLY|syscall.O_DIRECTORY, 0)
}

// Names returns all names in a directory, sorted.
func Names(root *os.Root, name string) ([]string, error) {
	dir, err := OpenDir(root, name)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(-1)
	slices.Sort(names)
	return names, err
}

// SyncDir brings the names in a directory to stable storage.
func SyncDir(root *os.Root, name string) error {
	dir, err := OpenDir(root, name)
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := dir.Sync(); err != nil && !errors.Is(err, syscall.EINVAL) {
		return err
	}
	return nil
}

// Call makes a system call as package os does: again if a signal interrupts it, which FUSE allows.
func Call(op, name string, call func() error) error {
	for {
		switch err := call(); err {
		case nil:
			return nil
		case unix.EINTR:
		default:
			return &fs.PathError{Op: op, Path: name, Err: err}
		}
	}
}

// TryLock takes a file's flock, or fails with EWOULDBLOCK if any machine holds it. Call unlock
// before Close, which frees the lock of a colony's file only a moment later.
func TryLock(f *os.File) (unlock func(), err error) {
	flock := func(how int) error {
		return Call("flock", f.Name(), func() error { return unix.Flock(int(f.Fd()), how) })
	}
	return func() { flock(unix.LOCK_UN) }, flock(unix.LOCK_EX | unix.LOCK_NB)
}
