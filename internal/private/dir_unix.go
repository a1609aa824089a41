//go:build unix

// This file creates an application's private directory as root. The application gets only an empty
// directory, and never the target of a symlink.

package private

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// MakeDir gives an application's directory its Dir, for the same owner. It finishes the work of a
// call that was cut off, and leaves a Dir with files as it is.
func MakeDir(app *os.Root) error {
	top, err := app.Open(".")
	if err != nil {
		return err
	}
	defer top.Close()
	err = app.Mkdir(Dir, 0o700)
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	fd, err := unix.Openat(int(top.Fd()), Dir, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("%s/%s cannot be opened as a directory: %w", app.Name(), Dir, err)
	}
	dir := os.NewFile(uintptr(fd), Dir)
	defer dir.Close()
	return adopt(dir, top)
}

func adopt(dir, parent *os.File) error {
	wanted, err := parent.Stat()
	if err != nil {
		return err
	}
	present, err := dir.Stat()
	if err != nil {
		return err
	}
	owner := wanted.Sys().(*syscall.Stat_t)
	if present.Sys().(*syscall.Stat_t).Uid == owner.Uid {
		return nil
	}
	names, _ := dir.Readdirnames(1) // the change of its owner meets that failure too
	if len(names) > 0 {
		return nil
	}
	return dir.Chown(int(owner.Uid), int(owner.Gid))
}
