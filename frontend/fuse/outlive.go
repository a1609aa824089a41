package fuse

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"unsafe"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/frontend/fuse/holder"
	"github.com/honeyant/honeyant/frontend/fuse/inbox"
	"github.com/honeyant/honeyant/internal/ledger"
	"github.com/honeyant/honeyant/rpc/wire"
)

// A connection ends when its last descriptor is closed, and programs on the mount then get
// ENOTCONN. So another process, the holder, keeps the descriptor open until the next daemon starts,
// and calls wait meanwhile. The ledger records the open files. Unanswered requests are in shared
// memory: in an inbox over /dev/fuse, and in the ring entries over io_uring (decision 0030).

// Outlive is what a mount needs to continue under the next daemon.
type Outlive struct {
	Ledger *ledger.Ledger
	// Hold gives the holder a connection and the memory of its requests. The caller keeps both.
	Hold func(path string, connection uint32, fd int, requests *os.File) error
	// Holder returns the holder, once it has a connection.
	Holder func() *holder.Client
}

// connectHeld mounts at path and gives the connection to the holder.
func connectHeld(fs *FS, path string, with gofuse.MountOptions, o ConnectOptions) (*Connection, error) {
	note := mountNote{path: path, generation: fs.options.Incarnation, salt: rand.Uint64() | 1}
	if o.Transport == TransportURingDirect {
		layout, err := rings(&with, o.Transport, o.Log)
		if err != nil {
			return nil, err
		}
		note.rings, with.MaxWrite = layout, layout.Payload
	}
	note.maxWrite = uint32(with.MaxWrite)
	fd, err := o.device(path, &with)
	if err != nil {
		return nil, err
	}
	minor, err := deviceOf(path)
	if err != nil {
		return nil, errors.Join(err, unix.Unmount(path, unix.MNT_DETACH), unix.Close(fd))
	}
	o.Outlive.Ledger.Drop(minor) // an earlier mount may have had this number
	fs.notes = &notes{ledger: o.Outlive.Ledger, of: minor, salt: note.salt}
	open := openDevice
	if o.Transport == TransportURingDirect {
		open = openRings
	}
	c, requests, err := open(fs, fd, &with, &note, o)
	if err != nil {
		return nil, errors.Join(err, unix.Unmount(path, unix.MNT_DETACH))
	}
	if err := o.Outlive.Hold(path, minor, fd, requests); err != nil {
		o.Log.Warn("fuse: the mount will end with the daemon", "path", path, "error", err)
		c.leave = nil
		return c, nil
	}
	fs.notes.set(noteMount, 0, note.fields) // last: it lets the next daemon resume the mount
	return c, nil
}

// openDevice answers INIT over /dev/fuse and completes note. It owns fd.
func openDevice(fs *FS, fd int, with *gofuse.MountOptions, note *mountNote, o ConnectOptions) (*Connection, *os.File, error) {
	box, err := inbox.New(largeRequest(with.MaxWrite))
	if err != nil {
		return nil, nil, errors.Join(err, unix.Close(fd))
	}
	s := newServer(fd, fs, with, box, o.Log)
	if note.init, err = s.greet(); err != nil {
		return nil, nil, errors.Join(err, box.Close(), unix.Close(fd))
	}
	note.capabilities = s.settled
	fs.offered(note.offered())
	return &Connection{Transport: TransportDev, device: fd, serve: s.serve, leave: s.leave}, box.File(), nil
}

// offered returns the capabilities that the kernel offered.
func (n *mountNote) offered() uint64 {
	var in gofuse.InitIn // older kernels send less
	copy(unsafe.Slice((*byte)(unsafe.Pointer(&in)), unsafe.Sizeof(in)), n.init)
	return in.Flags64()
}

// A Held mount is one that an earlier daemon left behind.
type Held struct {
	Path       string
	connection uint32
	fd         int
	requests   *os.File
	note       mountNote
	cover      bool // made by Cover: it has no notes and no requests
}

// FindHeld looks up a held connection in the ledger. On success the Held owns fd and requests.
func FindHeld(l *ledger.Ledger, connection uint32, fd int, requests *os.File) (*Held, error) {
	h := &Held{connection: connection, fd: fd, requests: requests}
	value, ok := l.Get(ledger.Key{Kind: noteMount, Of: connection})
	if !ok || requests == nil {
		return nil, errors.New("the last daemon left no record of it")
	}
	if err := wire.Receive(value, h.note.fields); err != nil {
		return nil, err
	}
	if _, parked := l.Get(ledger.Key{Kind: noteParked, Of: connection}); h.overRings() && !h.note.relayed() && !parked {
		return nil, errors.New(`with fuse_transport = "uring-direct" a mount cannot survive a crash of the daemon`)
	}
	h.Path = h.note.path
	if e, mounted, err := topmost(h.Path); err != nil || !mounted || !ours(e) || e.Minor != connection {
		return nil, errors.Join(errors.New("it is no longer mounted there"), err)
	}
	return h, nil
}

func (h *Held) overRings() bool { return h.note.rings.Depth > 0 }

// Drop ends the connection. Its programs get ENOTCONN.
func (h *Held) Drop() error {
	_ = h.requests.Close() // a failed Resume may have closed it
	return errors.Join(Abort(h.connection), unix.Close(h.fd))
}

// Open lists the inodes that programs have open on the mount.
func (h *Held) Open(l *ledger.Ledger) (all []honeyant.Ino) {
	for _, value := range l.All(noteFile, h.connection) {
		var n fileNote
		if wire.Receive(value, n.fields) == nil { // Resume reports the error
			all = append(all, n.ino)
		}
	}
	return all
}

// Resume reopens a mount's files, calls opened, and starts to answer requests. After an Unavailable
// error it may be called again; after any other the mount must be dropped.
func Resume(ctx context.Context, fs *FS, h *Held, o MountOptions, opened func()) (*Mount, error) {
	const op = "fuse.Resume"
	o.setDefaults()
	if h.cover {
		return serveCover(fs, h, o)
	}
	o.plus = h.note.capabilities&gofuse.CAP_READDIRPLUS != 0
	with := ServerOptions(o)
	with.MaxWrite = int(h.note.maxWrite)
	with.ExtraCapabilities = (with.ExtraCapabilities | gofuse.CAP_OVER_IO_URING) & h.note.capabilities
	with.DisabledCapabilities |= ^h.note.capabilities
	s := newServer(h.fd, fs, with, nil, o.Log)
	if _, err := s.meet(h.note.init); err != nil {
		return nil, honeyant.E(op, honeyant.Unsupported, h.Path, err)
	}
	if s.settled != h.note.capabilities {
		return nil, honeyant.E(op, honeyant.Unsupported, h.Path, fmt.Errorf("the kernel expects capabilities %x, and this version has %x", h.note.capabilities, s.settled))
	}
	fs.offered(h.note.offered())
	fs.options.Incarnation = h.note.generation
	fs.notes, fs.relisted.on = &notes{ledger: o.Outlive.Ledger, of: h.connection, salt: h.note.salt, inherited: map[uint64]bool{}}, true
	fs.minor.Store(h.connection)
	if err := fs.takeOver(ctx); err != nil {
		fs.stop()
		return nil, honeyant.E(op, honeyant.KindOf(err), h.Path, err)
	}
	fs.volume.FenceResumed(fs.device())
	opened()
	stop, err := fs.keepAgain(h.fd, h.Path, o)
	if err != nil {
		fs.stop()
		return nil, honeyant.E(op, honeyant.Unavailable, h.Path, err)
	}
	var c *Connection
	if h.overRings() {
		c, err = h.resumeRings(fs, with, o)
	} else {
		c, err = h.resumeDevice(fs, s)
	}
	if err != nil {
		stop()
		fs.stop()
		return nil, honeyant.E(op, honeyant.Unsupported, h.Path, err)
	}
	m := &Mount{path: h.Path, minor: h.connection, fs: fs, server: c, log: o.Log, done: make(chan struct{}), stopKeeping: stop}
	go m.serve()
	fs.unmapFenced()
	return m, nil
}

func (h *Held) resumeDevice(fs *FS, s *server) (c *Connection, err error) {
	defer h.requests.Close()
	if s.inbox, err = inbox.Open(h.requests, largeRequest(int(h.note.maxWrite))); err != nil {
		return nil, err
	}
	if s.inherited, err = s.inbox.Unanswered(h.fd); err != nil {
		return nil, errors.Join(err, s.inbox.Close())
	}
	for _, r := range s.inherited {
		fs.notes.inherited[r.Unique] = true
	}
	return &Connection{Transport: TransportDev, device: h.fd, serve: s.serve, leave: s.leave}, nil
}

// keepAgain enables the kernel's caching on a resumed mount, as connect does on a new one.
func (fs *FS) keepAgain(fd int, path string, o MountOptions) (stop func(), err error) {
	forget := func() {}
	if fs.options.KernelCache {
		var through func(context.Context) context.Context
		through, forget = fs.volume.Keep(fs.cache.invalidate)
		fs.root = through(fs.root)
	}
	if stop, err = fs.keep(fd, path, o.Outlive, forget, o.Log); err != nil {
		forget()
	}
	return stop, err
}

// Leave finishes the requests in progress, except waits for locks, and stops serving so that
// another daemon can continue. It invalidates the kernel's caches and unmounts nothing. It fails if
// requests remain in progress or no holder has the connection.
func (m *Mount) Leave(ctx context.Context) error {
	if m.server.leave == nil {
		return honeyant.E("fuse.Leave", honeyant.Unsupported, m.path, errors.New("nobody holds its connection"))
	}
	err := m.server.leave(ctx)
	m.closeOnce.Do(func() {}) // the mount now belongs to the next daemon, so Close must not end it
	m.fs.stopAll()            // ends the waits for locks
	select {
	case <-m.done:
	case <-ctx.Done():
		err = errors.Join(err, context.Cause(ctx))
	}
	return err
}

// CanLeave reports whether the holder has the connection.
func (m *Mount) CanLeave() bool { return m.server.leave != nil }
