package holder

import (
	"errors"
	"os"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// A push (FUSE_NOTIFY_STORE) waits for READs as other notifications do, so the holder writes it.
// If its daemon dies in that wait, the file may change before the next daemon answers the READ.
//
// No push may store a byte once another daemon has the mount. So the holder first makes all push
// buffers unreadable. The kernel takes one page of a buffer at a time, after it has locked the
// file's page (fuse_notify_store and fuse_copy_fill in fs/fuse/dev.c). It then fails with EFAULT.

const (
	pushHeader = 40       // struct fuse_out_header and struct fuse_notify_store_out
	mostPushed = 64 << 10 // bytes of data in one push
)

// Pusher is Notifier for notifications that store up to 64 KiB of whole pages. It becomes unusable
// when another daemon connects. It fails for a holder of version 0.4.0 or earlier.
func (c *Client) Pusher(path string) (*Notifier, error) { return c.openNotifier(doPush, path) }

// push serves the socket that came with e until its other end is closed, or its buffer is revoked.
func (c *custody) push(e event) error {
	device, err := c.deviceFor(e)
	if err != nil {
		return errors.Join(err, e.file.Close())
	}
	buffer, free, err := c.pushes.allocate()
	if err != nil {
		return errors.Join(err, e.file.Close())
	}
	go func() {
		defer e.file.Close()
		defer free()
		for forwardPush(e.file, device, buffer) == nil {
		}
	}()
	return nil
}

// forwardPush passes on one packet. Only the kernel may access buffer, since it can be revoked.
func forwardPush(socket *os.File, device syscall.RawConn, buffer []byte) error {
	n, err := socket.Read(buffer)
	if err != nil {
		return err
	}
	var errno unix.Errno
	err = device.Control(func(fd uintptr) {
		_, refused := unix.Write(int(fd), buffer[:n])
		errors.As(refused, &errno)
	})
	if err != nil {
		return err
	}
	_, err = socket.Write([]byte{byte(errno)})
	return err
}

// pushBuffers is the memory of all pushers.
type pushBuffers struct {
	mu     sync.Mutex
	mapped map[*byte][]byte // by address
}

// allocate returns a buffer whose data begins on a page boundary. A push that waits then has no
// unread data in the page that the kernel has taken last.
func (b *pushBuffers) allocate() (buffer []byte, free func(), err error) {
	page := os.Getpagesize()
	memory, err := unix.Mmap(-1, 0, page+mostPushed, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return nil, nil, os.NewSyscallError("mmap", err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.mapped == nil {
		b.mapped = map[*byte][]byte{}
	}
	address := &memory[0]
	b.mapped[address] = memory
	free = func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.mapped, address)
		_ = unix.Munmap(memory) // a failure only wastes memory
	}
	return memory[page-pushHeader:], free, nil
}

// revoke makes all present buffers unreadable for good.
func (b *pushBuffers) revoke() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, memory := range b.mapped {
		if err := unix.Mprotect(memory, unix.PROT_NONE); err != nil {
			return os.NewSyscallError("mprotect", err)
		}
	}
	return nil
}
