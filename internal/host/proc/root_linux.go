package proc

import "golang.org/x/sys/unix"

// resolveCached is RESOLVE_CACHED (Linux 5.12): a lookup fails instead of asking a file system.
const resolveCached = 0x20

// RootInode returns the inode number and the mode of what a mount from MountsOf shows, even if that
// has lost its name. It waits for no file system, so ok is false if the mount point lies on a
// remote one, or is covered.
func (m Mount) RootInode() (ino uint64, mode uint32, ok bool) {
	root, err := unix.Open(m.process.Root(), unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0, 0, false
	}
	defer unix.Close(root)
	how := unix.OpenHow{Flags: unix.O_PATH | unix.O_NOFOLLOW | unix.O_CLOEXEC, Resolve: unix.RESOLVE_NO_SYMLINKS | resolveCached}
	fd, err := unix.Openat2(root, "."+m.Point, &how)
	if err == unix.EAGAIN { // any concurrent mount or rename can cause that
		fd, err = unix.Openat2(root, "."+m.Point, &how)
	}
	if err != nil {
		return 0, 0, false
	}
	defer unix.Close(fd)
	var s unix.Statx_t
	err = unix.Statx(fd, "", unix.AT_EMPTY_PATH|unix.AT_SYMLINK_NOFOLLOW|unix.AT_STATX_DONT_SYNC, unix.STATX_INO|unix.STATX_TYPE|unix.STATX_MNT_ID, &s)
	return s.Ino, uint32(s.Mode), err == nil && s.Mnt_id == uint64(m.ID) && s.Dev_major == m.Major && s.Dev_minor == m.Minor
}
