// Package nudge corrects the kernel's attributes of a file on a FUSE mount by system calls. A read
// at the file's true end lowers the size. A utimensat brings the mtime, and keeps the pages.
// Package kernelcache says why no notification can do either.
//
// A nudge waits for the mount's daemon, and no signal ends that wait. So the holder runs it where
// there is one.
package nudge

import (
	"encoding/binary"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// Call is one nudge: a system call on a file.
type Call struct {
	Ino, Size         uint64
	Minor, Generation uint32 // of the mount's device, and of its inodes
	// Threads may have the file open. Their descriptors serve a process that may not open by
	// handle.
	Threads [2]uint32
	// Mtime asks for the mtime, by a SETATTR with the mark as its atime. Size is then unused.
	Mtime bool
}

// The mark is an atime that no program sets. So even the next daemon recognizes a nudge.
const (
	MarkSec  = -1_887_436_801
	MarkNsec = 104_111_110
)

// ErrLarger means that the kernel still has a larger size. It is an errno to pass between
// processes.
const ErrLarger = unix.EFBIG

// A message begins with a length of 0, which no FUSE notification has. A holder that knows no
// nudges passes it on, and the kernel refuses it.
type message struct {
	Length uint32
	Call
}

// Encode returns c as a message for a holder's notifier.
func (c Call) Encode() []byte {
	raw, _ := binary.Append(nil, binary.NativeEndian, message{Call: c}) // its size is fixed
	return raw
}

// Decode reports whether raw is a nudge.
func Decode(raw []byte) (c Call, ok bool) {
	var m message
	if len(raw) < 4 || binary.NativeEndian.Uint32(raw) != 0 {
		return c, false
	}
	_, err := binary.Decode(raw, binary.NativeEndian, &m)
	return m.Call, err == nil
}

// Run returns nil if the kernel has the mtime, or a size of at most c.Size, afterwards. mount is
// the mount point, or "". Errors are errnos.
func (c Call) Run(mount string) error {
	result := make(chan error, 1)
	goWithoutOpenFiles(func() {
		file, err := c.find(mount)
		if err == nil && c.Mtime {
			result <- setMark(file)
			return
		}
		if err == nil {
			file, err = reopen(file, unix.O_NONBLOCK) // never wait for a program's F_SETLEASE
		}
		if err != nil {
			result <- err
			return
		}
		// Before Linux 5.16 a close takes the inode's lock, whose holder may wait for the result.
		defer unix.Close(file)
		n, err := unix.Pread(file, make([]byte, 1), int64(c.Size))
		if n > 0 {
			err = ErrLarger
		}
		result <- err
	})
	return <-result
}

// setMark sets the atime through an O_PATH descriptor, and closes it.
func setMark(fd int) error {
	defer unix.Close(fd)
	times := []unix.Timespec{{Sec: MarkSec, Nsec: MarkNsec}, {Nsec: unix.UTIME_OMIT}}
	return unix.UtimesNanoAt(unix.AT_FDCWD, proc.ThisThread.FD(fd), times, 0)
}

// find returns an O_PATH descriptor of the file.
func (c Call) find(mount string) (int, error) {
	at, err := c.byHandle(mount)
	for _, thread := range c.Threads {
		if err != nil && thread != 0 {
			at, err = c.byDescriptor(thread)
		}
	}
	return at, err
}

const (
	onlyPath = unix.O_PATH | unix.O_CLOEXEC
	rootIno  = 1
)

// byHandle finds the file without a lookup, which would wait for its directory's lock.
func (c Call) byHandle(mount string) (int, error) {
	root, err := unix.Open(mount, onlyPath, 0)
	if root, err = c.verify(root, err, rootIno); err == nil {
		root, err = reopen(root, unix.O_DIRECTORY)
	}
	if err != nil {
		return -1, err
	}
	defer unix.Close(root)
	file, err := unix.OpenByHandleAt(root, FuseHandle(c.Ino, c.Generation), onlyPath)
	return c.verify(file, err, c.Ino)
}

// byDescriptor finds the file among those that a thread has open.
func (c Call) byDescriptor(thread uint32) (int, error) {
	for fd := range proc.Of(thread).Files() {
		file, err := unix.Open(proc.Of(thread).FD(fd), onlyPath, 0)
		if file, err = c.verify(file, err, c.Ino); err == nil {
			return file, nil
		}
	}
	return -1, unix.ENOENT
}

// verify passes on the result of an open if it is the given inode of the mount.
func (c Call) verify(fd int, err error, ino uint64) (int, error) {
	if err != nil {
		return -1, err
	}
	if !IsInode(fd, c.Minor, ino) {
		_ = unix.Close(fd) // nothing is buffered
		return -1, unix.ESTALE
	}
	return fd, nil
}

// reopen replaces an O_PATH descriptor by one for reading.
func reopen(fd, flags int) (int, error) {
	defer unix.Close(fd)
	return unix.Open(proc.ThisThread.FD(fd), flags|unix.O_RDONLY|unix.O_CLOEXEC, 0)
}
