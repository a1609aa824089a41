package fuse

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// A guarded mount point shows the volume or an error, never the bare directory. A reader would
// mistake the empty directory for an empty volume (rsync --delete), and a writer's data would land
// on one disk and be hidden by the next mount. Two things prevent that until Unmount:
//
//   - Below the volume lies a FUSE mount without a daemon. When the volume is unmounted, every call
//     gets ENOTCONN.
//   - The bare directory is immutable (ioctl_iflags(2)), so nothing can be created there between a
//     reboot and the start of the daemon. A mark tells Unmount that we set the flag.

// guardSource is what mount(8) shows as the source of the mount below a guarded volume.
const guardSource = "honeyant-guard"

// guardMark is the extended attribute on a bare directory that this package made immutable.
const guardMark = "trusted.honeyant.mountpoint"

// immutable is FS_IMMUTABLE_FL of linux/fs.h.
const immutable = 0x10

// Guard keeps all users, including root, out of the bare directory at path until Unmount. A volume
// can be mounted over it as over any directory. It returns the errors of NewMount, including Exist
// if a volume is mounted there.
func Guard(ctx context.Context, path string, log *slog.Logger) error {
	o := MountOptions{Guard: true, Force: true, Log: log}
	o.setDefaults()
	path, err := pointOf(path)
	if err != nil || !o.Guard {
		return err
	}
	_, err = prepare(ctx, path, o)
	return err
}

// unguard restores the bare directory, and reports whether it was guarded.
func unguard(ctx context.Context, path string) (guarded bool, err error) {
	e, mounted, err := topmost(path)
	if err != nil {
		return false, err
	}
	guarded = mounted && e.Source == guardSource
	if err := clearDead(ctx, path, false, slog.New(slog.DiscardHandler)); err != nil {
		return guarded, err
	}
	dir, err := beneath(path)
	if err != nil {
		return guarded, err
	}
	defer dir.Close()
	seized, err := release(dir)
	return guarded || seized, err
}

// prepare makes path ready for a mount. It removes dead mounts, refuses to hide existing files, and
// adds or removes the guard as o says. fresh means that it added the guard.
func prepare(ctx context.Context, path string, o MountOptions) (fresh bool, err error) {
	if err := clearDead(ctx, path, o.Guard, o.Log); err != nil {
		return false, err
	}
	dir, err := beneath(path)
	// Linux before 5.2 cannot look below a mount, so remove the guard and try again.
	if err != nil && o.Guard {
		if err := clearDead(ctx, path, false, o.Log); err != nil {
			return false, err
		}
		dir, err = beneath(path)
	}
	if err != nil {
		return false, err
	}
	defer dir.Close()
	if err := checkPoint(path, dir, o.Force); err != nil {
		return false, err
	}
	if !o.Guard {
		_, err := release(dir)
		return false, err
	}
	if err := seize(dir); err != nil {
		o.Log.Info("fuse: the directory below the mount cannot be made immutable: between a start of the machine and that of the daemon programs can write there",
			"path", path, "error", err)
	}
	if e, mounted, err := topmost(path); err != nil || mounted && e.Source == guardSource {
		return false, err
	}
	with := ServerOptions(o)
	with.FsName = guardSource
	fd, err := mountDevice(path, with, Allow{})
	if err != nil {
		if !o.Force { // this first mount has failed, so restore the directory
			_, undo := release(dir)
			err = errors.Join(err, undo)
		}
		return false, honeyant.E("fuse.Guard", mountKind(err), path, fmt.Errorf("%w%s", err, mountHint(err)))
	}
	return true, unix.Close(fd) // closing the device makes every call return ENOTCONN
}

// beneath opens the directory that is at path when no volume is mounted there.
func beneath(path string) (*os.File, error) {
	const op = "fuse.Mount"
	const flags = unix.O_RDONLY | unix.O_DIRECTORY | unix.O_CLOEXEC
	all, err := proc.Mounts()
	if err != nil {
		return nil, honeyant.E(op, honeyant.Internal, proc.MountTable, err)
	}
	lowest := slices.IndexFunc(all, func(m proc.Mount) bool { return m.Point == path && ours(m) })
	at, name := unix.AT_FDCWD, path
	if lowest >= 0 {
		if slices.ContainsFunc(all, func(m proc.Mount) bool { return m.ID == all[lowest].Parent && m.Point == path }) {
			return nil, honeyant.E(op, honeyant.Unsupported, path, errors.New("the root of another file system lies below"))
		}
		// A clone of the parent's mount has nothing mounted on it.
		at, err = unix.OpenTree(unix.AT_FDCWD, filepath.Dir(path), unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
		if err != nil {
			return nil, honeyant.E(op, kindOfOS(err), path, err)
		}
		defer unix.Close(at)
		name = filepath.Base(path)
	}
	fd, err := unix.Openat(at, name, flags, 0)
	switch err {
	case nil:
		return os.NewFile(uintptr(fd), path), nil
	case unix.ENOENT:
		return nil, noDirectory(path)
	case unix.ENOTDIR:
		return nil, honeyant.E(op, honeyant.NotDir, path, nil)
	}
	return nil, honeyant.E(op, kindOfOS(err), path, err)
}

// seize makes a bare directory immutable and marks it as ours. It leaves one that is already
// immutable alone.
func seize(dir *os.File) error {
	fd := int(dir.Fd())
	flags, err := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS)
	if err != nil || flags&immutable != 0 {
		return err
	}
	if err := unix.Fsetxattr(fd, guardMark, []byte("1"), 0); err != nil {
		return err
	}
	if err := setFlags(fd, flags|immutable); err != nil {
		return errors.Join(err, unix.Fremovexattr(fd, guardMark))
	}
	return nil
}

// release undoes seize, and reports whether there was anything to undo.
func release(dir *os.File) (seized bool, err error) {
	fd := int(dir.Fd())
	if _, err := unix.Fgetxattr(fd, guardMark, nil); err != nil {
		return false, nil // not ours, or the file system has no extended attributes
	}
	flags, err := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS)
	if err == nil {
		err = setFlags(fd, flags&^immutable)
	}
	if err == nil {
		err = unix.Fremovexattr(fd, guardMark)
	}
	if err != nil {
		return true, honeyant.E("fuse.release", kindOfOS(err), dir.Name(), fmt.Errorf("it stays immutable; chattr -i %s ends that: %w", dir.Name(), err))
	}
	return true, nil
}

func setFlags(fd int, flags uint32) error {
	return unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(flags))
}

// Beneath lists up to most names that are hidden below a mount. They were written there before the
// mount point was guarded.
func Beneath(path string, most int) []string {
	path, err := canonical(path)
	if err != nil {
		return nil
	}
	dir, err := beneath(path)
	if err != nil {
		return nil
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(most) // after an error, return what was read
	slices.Sort(names)
	return names
}
