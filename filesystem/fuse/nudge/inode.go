package nudge

import (
	"encoding/binary"

	"golang.org/x/sys/unix"
)

// fuseHandle is the type of FUSE's file handles (fuse_encode_fh in fs/fuse/inode.c).
const fuseHandle = 0x81

// FuseHandle returns the file handle of an inode on a FUSE mount.
func FuseHandle(ino uint64, generation uint32) unix.FileHandle {
	var handle []byte
	for _, part := range []uint32{uint32(ino >> 32), uint32(ino), generation} {
		handle = binary.NativeEndian.AppendUint32(handle, part)
	}
	return unix.NewFileHandle(fuseHandle, handle)
}

// IsInode reports whether a descriptor is for the given inode on the device 0:minor. It sends no
// request to a FUSE daemon.
func IsInode(fd int, minor uint32, ino uint64) bool {
	var s unix.Statx_t
	err := unix.Statx(fd, "", unix.AT_EMPTY_PATH|unix.AT_SYMLINK_NOFOLLOW|unix.AT_STATX_DONT_SYNC, unix.STATX_INO, &s)
	return err == nil && s.Dev_major == 0 && s.Dev_minor == minor && s.Ino == ino
}
