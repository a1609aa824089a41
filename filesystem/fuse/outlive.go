package fuse

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"unsafe"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/holder"
	"github.com/honeyant/honeyant/filesystem/handover"
)

// A connection ends when its last descriptor is closed, and programs on the mount then get
// ENOTCONN. So another process, the holder, keeps the descriptor open until the next daemon starts,
// and calls wait meanwhile. The ledger records the open files. Unanswered requests are in an inbox
// in shared memory (decision 0030).

// Outlive is what a mount needs to continue under the next daemon.
type Outlive struct {
	Ledger *handover.Ledger
	// Hold gives the holder a connection and the memory of its requests. The caller keeps both.
	Hold func(path string, connection uint32, fd int, requests *os.File) error
	// Holder returns the holder, once it has a connection.
	Holder func() *holder.Client
}

// mountAndHold mounts at path, and gives the connection to the holder if o.Outlive is set.
func mountAndHold(fs *FS, path string, o MountOptions) (s *server, held bool, err error) {
	note := handover.Mount{Path: path, Generation: fs.options.Incarnation, Salt: rand.Uint64() | 1, MaxWrite: mostWrite}
	if s, err = attach(fs, path, &note, o); err != nil || o.Outlive == nil {
		return s, false, err
	}
	minor, err := deviceOf(path)
	if err != nil {
		return nil, false, errors.Join(takeBack(path, err), s.inbox.Close(), unix.Close(s.fd))
	}
	fs.notes = &notes{MountWriter: handover.ToMount(o.Outlive.Ledger, minor), of: minor, salt: note.Salt}
	fs.notes.Clear()
	supersede(path)
	if err := o.Outlive.Hold(path, minor, s.fd, s.inbox.File()); err != nil {
		o.Log.Warn("fuse: the mount will end with the daemon", "path", path, "error", err)
		return s, false, nil
	}
	fs.notes.Mount(&note) // last: it lets the next daemon resume the mount
	return s, true, nil
}

// attach mounts a new connection at path, and completes note.
func attach(fs *FS, path string, note *handover.Mount, o MountOptions) (s *server, err error) {
	if o.InnerRoot && atLeast(linux(), marksRoot) {
		if s, err = mountInnerRoot(fs, path, note, o); err == nil {
			return s, nil
		}
		o.Log.Info("fuse: cannot mount an inner root, so each path costs one more request", "path", path, "error", err)
	}
	with, fd := ServerOptions(o), -1
	if with.DirectMountStrict {
		fd, err = mountDevice(path, with, o.Allow)
	} else {
		fd, err = mountAsUser(path, with)
	}
	if err != nil {
		return nil, err
	}
	if s, err = openDevice(fs, fd, with, note, o.Log); err != nil {
		return nil, takeBack(path, err)
	}
	return s, nil
}

// openDevice answers INIT and completes note. It owns fd.
func openDevice(fs *FS, fd int, with *gofuse.MountOptions, note *handover.Mount, log *slog.Logger) (*server, error) {
	box, err := handover.NewInbox(largeRequest(with.MaxWrite))
	if err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	s := newServer(fd, fs, with, box, log)
	if note.Init, err = s.greet(); err != nil {
		return nil, errors.Join(err, box.Close(), unix.Close(fd))
	}
	note.Capabilities = s.settled
	fs.offered(offeredAt(note))
	return s, nil
}

// offeredAt returns the capabilities that the kernel offered for a mount.
func offeredAt(n *handover.Mount) uint64 {
	var in gofuse.InitIn // older kernels send less
	copy(unsafe.Slice((*byte)(unsafe.Pointer(&in)), unsafe.Sizeof(in)), n.Init)
	return in.Flags64()
}

// A Held mount is one that an earlier daemon left behind.
type Held struct {
	Path       string
	connection uint32
	fd         int
	requests   *os.File
	note       handover.Mount

	hasInnerRoot bool
}

// FindHeld looks up a held connection in the ledger. On success the Held owns fd and requests.
func FindHeld(l *handover.Ledger, connection uint32, fd int, requests *os.File) (*Held, error) {
	left := handover.PeekMount(l, connection)
	if left.Mount == nil || requests == nil {
		return nil, errors.New("the last daemon left no record of it")
	}
	h := &Held{connection: connection, fd: fd, requests: requests, note: *left.Mount}
	if h.note.Capabilities&gofuse.CAP_OVER_IO_URING != 0 {
		return nil, errors.New("it uses io_uring, and this version serves only /dev/fuse")
	}
	h.Path = h.note.Path
	e, mounted, err := topmost(h.Path)
	if err != nil || !mounted || !ours(e) || e.Minor != connection {
		return nil, errors.Join(errors.New("it is no longer mounted there"), err)
	}
	h.hasInnerRoot = e.Inner
	return h, nil
}

// Drop ends the connection. Its programs get ENOTCONN.
func (h *Held) Drop() error {
	_ = h.requests.Close() // a failed Resume may have closed it
	return errors.Join(Abort(h.connection), unix.Close(h.fd))
}

// Connection returns the mount's number in the kernel.
func (h *Held) Connection() uint32 { return h.connection }

// Open lists the inodes that programs have open on the mount.
func (h *Held) Open(l *handover.Ledger) []honeyant.Ino {
	return handover.LoadMount(l, h.connection).Open()
}

// Resume reopens a mount's files, calls opened, and starts to answer requests. After an Unavailable
// error it may be called again; after any other the mount must be dropped.
func Resume(ctx context.Context, fs *FS, h *Held, o MountOptions, opened func()) (*Mount, error) {
	const op = "fuse.Resume"
	o.setDefaults()
	o.plus = h.note.Capabilities&gofuse.CAP_READDIRPLUS != 0
	o.plainIDs = h.note.Capabilities&gofuse.CAP_ALLOW_IDMAP == 0
	with := ServerOptions(o)
	with.MaxWrite = int(h.note.MaxWrite)
	with.ExtraCapabilities &= h.note.Capabilities
	with.DisabledCapabilities |= ^h.note.Capabilities
	s := newServer(h.fd, fs, with, nil, o.Log)
	s.hasInnerRoot = h.hasInnerRoot
	if _, err := s.meet(h.note.Init); err != nil {
		return nil, honeyant.E(op, honeyant.Unsupported, h.Path, err)
	}
	if s.settled != h.note.Capabilities {
		return nil, honeyant.E(op, honeyant.Unsupported, h.Path, fmt.Errorf("the kernel expects capabilities %x, and this version has %x", h.note.Capabilities, s.settled))
	}
	fs.offered(offeredAt(&h.note))
	left := handover.LoadMount(o.Outlive.Ledger, h.connection) // an earlier attempt may have changed it
	left.Mount = &h.note
	if err := fs.takeOver(ctx, o.Outlive.Ledger, h.connection, left); err != nil {
		fs.stop()
		return nil, honeyant.E(op, honeyant.KindOf(err), h.Path, err)
	}
	opened()
	stop, err := fs.keepAgain(s, h.Path, o)
	if err != nil {
		fs.stop()
		return nil, honeyant.E(op, honeyant.Unavailable, h.Path, err)
	}
	if err := h.inheritRequests(fs, s); err != nil {
		stop()
		fs.stop()
		return nil, honeyant.E(op, honeyant.Unsupported, h.Path, err)
	}
	m := &Mount{path: h.Path, minor: h.connection, fs: fs, server: s, held: true, log: o.Log, done: make(chan struct{}), stopKeeping: stop}
	fs.echo.start(m)
	go m.serve()
	fs.unmapFenced()
	return m, nil
}

func (h *Held) inheritRequests(fs *FS, s *server) (err error) {
	defer h.requests.Close()
	if s.inbox, err = handover.OpenInbox(h.requests, largeRequest(int(h.note.MaxWrite))); err != nil {
		return err
	}
	if s.inherited, err = s.inbox.Unanswered(h.fd); err != nil {
		return errors.Join(err, s.inbox.Close())
	}
	for _, r := range s.inherited {
		fs.notes.inherited[r.Unique] = true
	}
	return nil
}

// keepAgain enables the kernel's caching on a resumed mount, as connect does on a new one.
func (fs *FS) keepAgain(s *server, path string, o MountOptions) (stop func(), err error) {
	forget := hearRecalls(fs)
	if stop, err = fs.keep(s, path, o.Outlive, forget); err != nil {
		forget()
	}
	return stop, err
}

// Leave finishes the requests in progress, except waits for locks, and stops serving so that
// another daemon can continue. It invalidates the kernel's caches and unmounts nothing. It fails if
// requests remain in progress or no holder has the connection.
func (m *Mount) Leave(ctx context.Context) error {
	if !m.held {
		return honeyant.E("fuse.Leave", honeyant.Unsupported, m.path, errors.New("nobody holds its connection"))
	}
	_ = m.fs.cache.run(ctx, m.fs.cache.EndNames()) // it serves on meanwhile; if ctx ends, leave fails
	m.fs.echo.stop()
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
func (m *Mount) CanLeave() bool { return m.held }
