package fuse

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// umountDeadline limits one umount(2). After it the connection is aborted, which makes all hung
// calls return.
const umountDeadline = 5 * time.Second

// connections is the kernel's control directory for aborting FUSE connections.
const connections = "/sys/fs/fuse/connections"

// Unmount removes the mount at path, whatever state its daemon is in. It unmounts normally if no
// file is open, and otherwise lazily, so that open files keep working. If the daemon or the kernel
// hangs, it aborts the connection, so that hung calls return. It also removes the guard, which
// restores the directory. It returns NotExist if no volume or guard is there.
func Unmount(ctx context.Context, path string) error {
	path, err := canonical(path)
	if err != nil {
		return err
	}
	m, mounted, err := topmost(path)
	if err != nil {
		return err
	}
	if mounted = mounted && ours(m) && m.Source != guardSource; mounted {
		if err := takeOff(ctx, path, m.Minor); err != nil {
			return err
		}
	}
	switch guarded, err := unguard(ctx, path); {
	case guarded:
		return err
	case mounted:
		return nil // an error about what lay below is not ours
	}
	return honeyant.E("fuse.Unmount", honeyant.NotExist, path, fmt.Errorf("no volume is mounted here"))
}

func takeOff(ctx context.Context, path string, connection uint32) error {
	const op = "fuse.Unmount"
	err := umount(ctx, path, 0)
	if errors.Is(err, unix.EBUSY) {
		err = answers(ctx, path)
		if !errors.Is(err, context.DeadlineExceeded) {
			err = umount(ctx, path, unix.MNT_DETACH)
		}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		// MNT_FORCE aborts the connection before anything else, so that this cannot hang.
		err = umount(ctx, path, unix.MNT_FORCE|unix.MNT_DETACH)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		if err := Abort(connection); err != nil {
			return honeyant.E(op, honeyant.Unavailable, path, err)
		}
		err = umount(ctx, path, unix.MNT_DETACH)
	}
	if err != nil && !errors.Is(err, unix.EINVAL) { // EINVAL: gone meanwhile
		return honeyant.E(op, kindOfOS(err), path, err)
	}
	return nil
}

// takeBack removes a mount whose making has failed with err.
func takeBack(path string, err error) error {
	return errors.Join(err, umount(context.Background(), path, unix.MNT_DETACH))
}

// ours reports whether a mount has this package's file system type.
func ours(m proc.Mount) bool { return m.Type == fsType }

// umount is umount2(2) with a deadline; as an ordinary user it asks fusermount.
func umount(ctx context.Context, path string, flags int) error {
	ctx, cancel := context.WithTimeout(ctx, umountDeadline)
	defer cancel()
	done := make(chan error, 1) // buffered: the goroutine may outlive this call
	go func() {
		switch {
		case os.Geteuid() == 0:
			done <- unix.Unmount(path, flags|unix.UMOUNT_NOFOLLOW)
		case flags&unix.MNT_DETACH != 0:
			done <- fusermount(ctx, nil, "-uz", path)
		default:
			done <- fusermount(ctx, nil, "-u", path)
		}
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.DeadlineExceeded
	}
}

// Abort ends a FUSE connection. All calls that wait for its daemon get ECONNABORTED or ENOTCONN at
// once.
func Abort(connection uint32) error {
	file := filepath.Join(connections, strconv.FormatUint(uint64(connection), 10), "abort")
	err := os.WriteFile(file, []byte("1"), 0)
	if !errors.Is(err, os.ErrNotExist) {
		return err
	}
	// The control file system is not mounted everywhere (containers).
	err = unix.Mount("fusectl", connections, "fusectl", 0, "")
	if err == nil { // unmount it again, as it was
		defer func() { _ = unix.Unmount(connections, unix.MNT_DETACH) }()
	} else if !errors.Is(err, unix.EBUSY) { // which says that it is mounted
		return fmt.Errorf("%s: %w", connections, err)
	}
	if err := os.WriteFile(file, []byte("1"), 0); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil // if the file is gone, so is the connection
}
