package fuse

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"unsafe"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/ledger"
	"github.com/honeyant/honeyant/rpc/wire"
)

// A connection ends, and everybody on the mount gets ENOTCONN, when nobody has its descriptor any
// more. So a mount outlives its daemon if another process keeps the descriptor until the next
// daemon comes: calls wait meanwhile. What the kernel has open is in the ledger; inode numbers are
// the colony's, and need no memory.
//
// Requests that the dead daemon had taken and not answered are sent again when the next one asks
// for it, which Linux can since 6.9. Over io_uring it cannot: an entry whose thread ends with a
// request in it keeps that for as long as the connection lasts (fuse_uring_send_in_task in
// fs/fuse/dev_uring.c), and its program waits for ever. So these connections use /dev/fuse.

// resends is the first Linux that sends requests again.
const resends = "6.9"

// Outlive is what a mount needs to go on under the next daemon.
type Outlive struct {
	Ledger *ledger.Ledger
	// Hold hands a connection over to who keeps it open. The descriptor is the caller's.
	Hold func(path string, connection uint32, fd int) error
}

// CanOutlive tells why a mount of this process cannot outlive it; nil: it can, if somebody holds
// it.
func CanOutlive() error {
	if !atLeast(linux(), resends) {
		return fmt.Errorf("the kernel is Linux %s, and only %s sends requests again", linux(), resends)
	}
	return nil
}

// connectHeld mounts at path over a connection that is held.
func connectHeld(fs *FS, path string, with gofuse.MountOptions, o ConnectOptions) (*Connection, error) {
	fd, err := mountDevice(path, &with, o.Allow)
	if err != nil {
		return nil, err
	}
	s := newServer(fd, fs, &with, o.Gone, o.Log)
	c, err := holdNew(fs, path, s, o)
	if err != nil {
		return nil, errors.Join(err, unix.Unmount(path, unix.MNT_DETACH), unix.Close(fd))
	}
	return c, nil
}

func holdNew(fs *FS, path string, s *server, o ConnectOptions) (*Connection, error) {
	init, err := s.greet()
	if err != nil {
		return nil, err
	}
	offered := (*gofuse.InitIn)(unsafe.Pointer(&init[0])).Flags64()
	o.Offered(offered)
	minor, err := deviceOf(path)
	if err != nil {
		return nil, err
	}
	c := &Connection{Transport: TransportDev, device: s.fd, serve: s.serve}
	if offered&gofuse.CAP_HAS_RESEND == 0 {
		return c, nil
	}
	note := mountNote{path: path, init: init, capabilities: s.settled, maxWrite: uint32(s.maxWrite), generation: fs.options.Incarnation}
	fs.notes = &notes{ledger: o.Outlive.Ledger, of: minor}
	fs.notes.set(noteMount, 0, note.fields)
	if err := o.Outlive.Hold(path, minor, s.fd); err != nil {
		o.Log.Warn("fuse: the mount will end with the daemon", "path", path, "error", err)
		o.Outlive.Ledger.Drop(minor)
		fs.notes = nil
		return c, nil
	}
	c.leave = s.leave
	return c, nil
}

// A Held mount is one that an earlier daemon has left, or died with.
type Held struct {
	Path       string
	connection uint32
	fd         int
	note       mountNote
}

// FindHeld tells of a mount whose connection was held. The descriptor is the Held's unless this
// fails.
func FindHeld(l *ledger.Ledger, connection uint32, fd int) (*Held, error) {
	h := &Held{connection: connection, fd: fd}
	for _, value := range l.All(noteMount, connection) {
		if err := wire.Receive(value, h.note.fields); err != nil {
			return nil, err
		}
		h.Path = h.note.path
		return h, nil
	}
	return nil, errors.New("the ledger does not know it")
}

// Drop ends the connection: programs get ENOTCONN, as without anybody who holds it.
func (h *Held) Drop() error { return errors.Join(Abort(h.connection), unix.Close(h.fd)) }

// Open lists the inodes that programs have open there.
func (h *Held) Open(l *ledger.Ledger) (all []honeyant.Ino) {
	for _, value := range l.All(noteFile, h.connection) {
		var n fileNote
		if wire.Receive(value, n.fields) == nil { // Resume tells if not
			all = append(all, n.ino)
		}
	}
	return all
}

// Mounted reports whether it is still where it was.
func (h *Held) Mounted() bool {
	e, mounted, err := topmost(h.Path)
	return err == nil && mounted && ours(e) && e.Minor == h.connection
}

// Resume goes on with a mount. When it returns, all is open that was, and requests are answered;
// opened is called between the two. After an error the mount is as it was, to be resumed again or
// dropped.
func Resume(ctx context.Context, fs *FS, h *Held, o MountOptions, opened func()) (*Mount, error) {
	const op = "fuse.Resume"
	o.setDefaults()
	o.plus = h.note.capabilities&gofuse.CAP_READDIRPLUS != 0
	with := ServerOptions(o)
	with.MaxWrite = int(h.note.maxWrite)
	with.ExtraCapabilities &= h.note.capabilities
	with.DisabledCapabilities |= ^h.note.capabilities
	s := newServer(h.fd, fs, with, fs.interruptAll, o.Log)
	if _, err := s.meet(h.note.init); err != nil {
		return nil, honeyant.E(op, honeyant.Unsupported, h.Path, err)
	}
	if s.settled != h.note.capabilities {
		return nil, honeyant.E(op, honeyant.Unsupported, h.Path, fmt.Errorf("the kernel counts on capabilities %x, of which this program has %x", h.note.capabilities, s.settled))
	}
	fs.offered((*gofuse.InitIn)(unsafe.Pointer(&h.note.init[0])).Flags64())
	fs.options.Incarnation = h.note.generation
	fs.notes, fs.relisted.on = &notes{ledger: o.Outlive.Ledger, of: h.connection}, true
	if err := fs.takeOver(ctx); err != nil {
		fs.stop()
		return nil, honeyant.E(op, honeyant.KindOf(err), h.Path, err)
	}
	opened()
	stop, err := fs.keepAgain(h.fd, h.Path, o.Log)
	if err == nil {
		err = s.resend()
	}
	if err != nil {
		fs.stop()
		return nil, honeyant.E(op, honeyant.Unavailable, h.Path, err)
	}
	c := &Connection{Transport: TransportDev, device: h.fd, serve: s.serve, leave: s.leave}
	m := &Mount{path: h.Path, minor: h.connection, fs: fs, server: c, log: o.Log, done: make(chan struct{}), stopKeeping: stop}
	go m.serve()
	return m, nil
}

// keepAgain lets the kernel keep names and attributes as connect does.
func (fs *FS) keepAgain(fd int, path string, log *slog.Logger) (stop func(), err error) {
	if !fs.options.KernelCache {
		return func() {}, nil
	}
	through, forget := fs.volume.Keep(fs.cache.invalidate)
	fs.root = through(fs.root)
	if stop, err = fs.keep(fd, path, forget, log); err != nil {
		forget()
	}
	return stop, err
}

// Leave stops answering, so that another daemon can go on: what was asked for by then is answered,
// but for waits for locks, which are asked for again. The kernel has forgotten what it was let
// keep. Nothing is unmounted. An error says that some was left unanswered, or that nobody holds the
// mount.
func (m *Mount) Leave(ctx context.Context) error {
	if m.server.leave == nil {
		return honeyant.E("fuse.Leave", honeyant.Unsupported, m.path, errors.New("nobody holds its connection"))
	}
	err := m.server.leave(ctx)
	m.closeOnce.Do(func() {}) // it is somebody else's
	m.fs.stopAll()            // waits for locks
	select {
	case <-m.done:
	case <-ctx.Done():
		err = errors.Join(err, context.Cause(ctx))
	}
	return err
}

// CanLeave reports whether somebody holds the connection.
func (m *Mount) CanLeave() bool { return m.server.leave != nil }
