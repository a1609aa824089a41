package fuse

import (
	"context"
	"errors"
	"log/slog"
	"os"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/fuse/holder"
	"github.com/honeyant/honeyant/filesystem/fuse/uring"
	"github.com/honeyant/honeyant/filesystem/handover"
)

// Plug fills the ring entries of the mount at path with harmless requests; see uring.Server.Leave.
func Plug(path string, cpus []int, depth int) {
	// Any reply will do.
	uring.Plug(cpus, depth, func() { _, _ = unix.Lgetxattr(path, aliveXattr, nil) })
}

// relayed reports whether version 0.2.0 made the mount, and its holder runs the rings.
func relayed(n *handover.Mount) bool { return n.Rings.Depth > 0 && n.Address == 0 }

// openRings is openDevice for io_uring.
func openRings(fs *FS, fd int, with *gofuse.MountOptions, note *handover.Mount, o ConnectOptions) (*Connection, *os.File, error) {
	s, err := uring.New(uring.Options{
		FD: fd, FS: served(fs), Protocol: with, Layout: uring.Layout(note.Rings), Gone: o.Gone, Log: o.Log,
		Shared: true, Offered: o.Offered,
	})
	if err != nil {
		return nil, nil, err
	}
	note.Init, note.Capabilities = s.Negotiated()
	note.Address = uint64(s.Memory().Address)
	return heldRings(fs, fd, s, note, o.Outlive, o.Log), s.Memory().File, nil
}

func (h *Held) resumeRings(fs *FS, with *gofuse.MountOptions, o MountOptions) (*Connection, error) {
	fs.notes.Parked(false)
	s, err := uring.New(uring.Options{
		FD: h.fd, FS: served(fs), Protocol: with, Layout: uring.Layout(h.note.Rings), Gone: fs.interruptAll, Log: o.Log,
		Resume: &uring.Memory{File: h.requests, Address: uintptr(h.note.Address)}, Init: h.note.Init,
		Relayed: relayed(&h.note), Inherited: func(unique uint64) { fs.notes.inherited[unique] = true },
	})
	if err != nil {
		h.fd = -1 // New has closed it
		return nil, err
	}
	return heldRings(fs, h.fd, s, &h.note, o.Outlive, o.Log), nil
}

func heldRings(fs *FS, fd int, s *uring.Server, note *handover.Mount, o *Outlive, log *slog.Logger) *Connection {
	c := &Connection{Transport: TransportURingDirect, device: fd}
	if relayed(note) {
		c.Transport = TransportURing
	}
	serving, stop := context.WithCancel(context.Background())
	c.serve = func() {
		go func() { s.Serve(); stop() }() // after Leave, Serve runs until the process exits
		if h := o.Holder(); relayed(note) && h != nil && h.Wait(serving) == nil && holder.Connected(fd) {
			abortRelayed(fs.notes.of, note.Path, errors.New("the holder has ended"), log)
		}
		<-serving.Done()
	}
	c.leave = func(ctx context.Context) error {
		defer stop()
		err := s.Leave(ctx, func(cpus []int, depth int) error { return o.Holder().Plug(note.Path, cpus, depth) })
		if err == nil && !relayed(note) {
			fs.notes.Parked(true)
		}
		return err
	}
	return c
}

// abortRelayed ends a connection that has lost its relay. Its calls would hang otherwise.
func abortRelayed(connection uint32, path string, why error, log *slog.Logger) {
	log.Error("fuse: a mount has lost its relay; programs must reopen their files", "path", path, "error", errors.Join(why, Abort(connection)))
}
