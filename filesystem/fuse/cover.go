package fuse

import (
	"errors"
	"os"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// Version 0.1.0 cannot hand its connection over. So an upgrade covers its mount with a new
// connection and leaves the INIT unanswered. Calls by path then wait until the next daemon serves
// it. Only files that were open on the old mount fail. That mount stays underneath, dead, as a
// guard.

// Cover mounts such a connection over path. A holder must keep the file open.
func Cover(path string) (connection uint32, device *os.File, err error) {
	fd, err := mountDevice(path, ServerOptions(MountOptions{}), Allow{})
	if err != nil {
		return 0, nil, err
	}
	if connection, err = deviceOf(path); err != nil {
		return 0, nil, errors.Join(err, unix.Unmount(path, unix.MNT_DETACH), unix.Close(fd))
	}
	return connection, os.NewFile(uintptr(fd), path), nil
}

// Covered returns a connection made by Cover, for Resume. The Held owns fd.
func Covered(path string, connection uint32, fd int) *Held {
	return &Held{Path: path, connection: connection, fd: fd, cover: true}
}

// serveCover is Resume for a connection made by Cover.
func serveCover(fs *FS, h *Held, o MountOptions) (*Mount, error) {
	o.Transport, o.cover = TransportDev, h // the mount's max_read is too large for ring entries
	server, stop, err := connect(fs, h.Path, o)
	h.fd = -1 // the connection owns it now
	if err != nil {
		return nil, err
	}
	m := &Mount{path: h.Path, fs: fs, server: server, log: o.Log, done: make(chan struct{}), stopKeeping: stop}
	go m.serve()
	return m, m.settle(o)
}

// device returns the descriptor of a connection that waits for its INIT to be answered.
func (o *ConnectOptions) device(path string, with *gofuse.MountOptions) (fd int, err error) {
	if o.cover != nil {
		return o.cover.fd, nil
	}
	if !with.DirectMountStrict {
		return mountAsUser(path, with)
	}
	return mountDevice(path, with, o.Allow)
}
