// Package fileprobe corrects the kernel's attributes of a file on a FUSE mount by system calls. A
// read at the file's true end lowers the size. A utimensat brings the mtime, and keeps the pages.
// doc/internals/fuse.md says why no notification can do either.
//
// A probe waits for the mount's daemon, and no signal ends that wait. So the holder runs it where
// there is one.
package fileprobe

import (
	"encoding/binary"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// Probe is one system call on a file.
type Probe struct {
	Ino, Size         uint64
	Minor, Generation uint32 // of the mount's device, and of its inodes
	// Threads may have the file open. Their descriptors serve a process that may not open by
	// handle.
	Threads [2]uint32
	// Mtime asks for the mtime, by a SETATTR with the mark as its atime. Size is then unused.
	Mtime bool
}

// The mark is an atime that no program sets. So even the next daemon recognizes a probe.
const (
	MarkSec  = -1_887_436_801
	MarkNsec = 104_111_110
)

// ErrLarger means that the kernel still has a larger size. It is an errno to pass between
// processes.
const ErrLarger = unix.EFBIG

// A message begins with a length of 0, which no FUSE notification has. A holder that knows no
// probes passes it on, and the kernel refuses it.
type message struct {
	Length uint32
	Probe
}

// Encode returns p as a message for a holder's notifier.
func (p Probe) Encode() []byte {
	raw, _ := binary.Append(nil, binary.NativeEndian, message{Probe: p}) // its size is fixed
	return raw
}

// Decode reports whether raw is a probe.
func Decode(raw []byte) (p Probe, ok bool) {
	var m message
	if len(raw) < 4 || binary.NativeEndian.Uint32(raw) != 0 {
		return p, false
	}
	_, err := binary.Decode(raw, binary.NativeEndian, &m)
	return m.Probe, err == nil
}

// Run returns nil if the kernel has the mtime, or a size of at most p.Size, afterwards. mount is
// the mount point, or "". Errors are errnos.
func (p Probe) Run(mount string) error {
	result := make(chan error, 1)
	goWithoutOpenFiles(func() {
		file, err := p.find(mount)
		if err == nil && p.Mtime {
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
		n, err := unix.Pread(file, make([]byte, 1), int64(p.Size))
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
func (p Probe) find(mount string) (int, error) {
	at, err := p.byHandle(mount)
	for _, thread := range p.Threads {
		if err != nil && thread != 0 {
			at, err = p.byDescriptor(thread)
		}
	}
	return at, err
}

const (
	onlyPath = unix.O_PATH | unix.O_CLOEXEC
	rootIno  = 1
)

// byHandle finds the file without a lookup, which would wait for its directory's lock.
func (p Probe) byHandle(mount string) (int, error) {
	root, err := unix.Open(mount, onlyPath, 0)
	if root, err = p.verify(root, err, rootIno); err == nil {
		root, err = reopen(root, unix.O_DIRECTORY)
	}
	if err != nil {
		return -1, err
	}
	defer unix.Close(root)
	file, err := unix.OpenByHandleAt(root, FuseHandle(p.Ino, p.Generation), onlyPath)
	return p.verify(file, err, p.Ino)
}

// byDescriptor finds the file among those that a thread has open.
func (p Probe) byDescriptor(thread uint32) (int, error) {
	for fd := range proc.Of(thread).Files() {
		file, err := unix.Open(proc.Of(thread).FD(fd), onlyPath, 0)
		if file, err = p.verify(file, err, p.Ino); err == nil {
			return file, nil
		}
	}
	return -1, unix.ENOENT
}

// verify passes on the result of an open if it is the given inode of the mount.
func (p Probe) verify(fd int, err error, ino uint64) (int, error) {
	if err != nil {
		return -1, err
	}
	if !IsInode(fd, p.Minor, ino) {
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
