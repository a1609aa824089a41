package fuse

import (
	"context"
	"errors"
	"log/slog"
	"os"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/frontend/fuse/holder"
	"github.com/honeyant/honeyant/frontend/fuse/uring"
	"github.com/honeyant/honeyant/rpc/wire"
)

// Plug fills the ring entries of the mount at path with harmless requests; see uring.Server.Leave.
func Plug(path string, cpus []int, depth int) {
	// Any reply will do.
	uring.Plug(cpus, depth, func() { _, _ = unix.Lgetxattr(path, aliveXattr, nil) })
}

// relayed reports whether version 0.2.0 made the mount, and its holder runs the rings.
func (n *mountNote) relayed() bool { return n.rings.Depth > 0 && n.address == 0 }

// openRings is openDevice for io_uring.
func openRings(fs *FS, fd int, with *gofuse.MountOptions, note *mountNote, o ConnectOptions) (*Connection, *os.File, error) {
	s, err := uring.New(uring.Options{
		FD: fd, FS: fs, Protocol: with, Layout: note.rings, Gone: o.Gone, Log: o.Log,
		Shared: true, Offered: o.Offered,
	})
	if err != nil {
		return nil, nil, err
	}
	note.init, note.capabilities = s.Negotiated()
	note.address = uint64(s.Memory().Address)
	return heldRings(fs, fd, s, note, o.Outlive, o.Log), s.Memory().File, nil
}

func (h *Held) resumeRings(fs *FS, with *gofuse.MountOptions, o MountOptions) (*Connection, error) {
	fs.notes.delete(noteParked, 0)
	s, err := uring.New(uring.Options{
		FD: h.fd, FS: fs, Protocol: with, Layout: h.note.rings, Gone: fs.interruptAll, Log: o.Log,
		Resume: &uring.Memory{File: h.requests, Address: uintptr(h.note.address)}, Init: h.note.init,
		Relayed: h.note.relayed(), Inherited: func(unique uint64) { fs.notes.inherited[unique] = true },
	})
	if err != nil {
		h.fd = -1 // New has closed it
		return nil, err
	}
	return heldRings(fs, h.fd, s, &h.note, o.Outlive, o.Log), nil
}

func heldRings(fs *FS, fd int, s *uring.Server, note *mountNote, o *Outlive, log *slog.Logger) *Connection {
	c := &Connection{Transport: TransportURingDirect, device: fd}
	if note.relayed() {
		c.Transport = TransportURing
	}
	serving, stop := context.WithCancel(context.Background())
	c.serve = func() {
		go func() { s.Serve(); stop() }() // after Leave, Serve runs until the process exits
		if h := o.Holder(); note.relayed() && h != nil && h.Wait(serving) == nil && holder.Connected(fd) {
			abortRelayed(fs.notes.of, note.path, errors.New("the holder has ended"), log)
		}
		<-serving.Done()
	}
	c.leave = func(ctx context.Context) error {
		defer stop()
		err := s.Leave(ctx, func(cpus []int, depth int) error { return o.Holder().Plug(note.path, cpus, depth) })
		if err == nil && !note.relayed() {
			fs.notes.set(noteParked, 0, func(*wire.Codec) {})
		}
		return err
	}
	return c
}

// abortRelayed ends a connection that has lost its relay. Its calls would hang otherwise.
func abortRelayed(connection uint32, path string, why error, log *slog.Logger) {
	log.Error("fuse: a mount has lost its relay; programs must reopen their files", "path", path, "error", errors.Join(why, Abort(connection)))
}
