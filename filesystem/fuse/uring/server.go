package uring

import (
	"cmp"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// ErrNotOffered says that the kernel did not offer io_uring for this connection.
var ErrNotOffered = errors.New("the kernel offers no FUSE over io_uring")

// Options of a Server.
type Options struct {
	// FD is a mounted connection whose INIT nobody has read. The server closes it when it ends.
	FD int
	// FS answers. Its methods may block.
	FS gofuse.RawFileSystem
	// Protocol is what to negotiate; MaxWrite must be Layout.Payload, in the mount's max_read too.
	Protocol *gofuse.MountOptions
	Layout   Layout
	// Shared puts the entries in shared memory, which Leave needs.
	Shared bool
	// Relayed says that a holder of version 0.2.0 runs the rings of the connection in Resume.
	// Before any request is served, Inherited gets the number of each one that the earlier process
	// may have begun.
	Relayed   bool
	Inherited func(unique uint64)
	// Resume continues a connection that another process has left; Init is its INIT request. The
	// server owns the file.
	Resume *Memory
	Init   []byte
	// Offered is told, if set, what the kernel can do (CAP_ bits), before the first request.
	Offered func(capabilities uint64)
	// Gone is called, if set, when the connection has ended, so that requests in progress can be
	// ended early.
	Gone func()
	Log  *slog.Logger // default: discards
}

// Server serves one connection.
type Server struct {
	fd       int
	fs       gofuse.RawFileSystem
	protocol *gofuse.ProtocolServer
	layout   Layout
	queues   []*queue
	lanes    []*lane
	watch    watch
	helpers  helpers
	began    time.Time
	onGone   func()
	offered  func(capabilities uint64)
	log      *slog.Logger

	mem          []byte // of all entries
	shared       Memory
	resumed      bool
	relayed      bool
	initRequest  []byte
	capabilities uint64
	leaving      atomic.Bool // new requests are parked
	cancelled    atomic.Bool // so are waits for locks
	parked       atomic.Int32
	locks        LockGate // parks new lock requests earlier

	threads sync.WaitGroup // goroutines of this server
	leads   atomic.Int32
	gone    chan struct{}
}

// New answers INIT and registers the queues; from then on requests are served. Whatever it returns,
// FD is the server's. Errors: ErrNotOffered, or what the kernel said.
func New(o Options) (*Server, error) {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.Gone == nil {
		o.Gone = func() {}
	}
	if o.Offered == nil {
		o.Offered = func(uint64) {}
	}
	protocol := *o.Protocol
	protocol.ExtraCapabilities |= gofuse.CAP_OVER_IO_URING
	s := &Server{
		fd: o.FD, fs: o.FS, layout: o.Layout, log: o.Log, onGone: o.Gone, offered: o.Offered, gone: make(chan struct{}), began: time.Now(),
		watch:    watch{stirs: make(chan struct{}, 1)},
		helpers:  helpers{work: make(chan apart)},
		protocol: gofuse.NewProtocolServer(o.FS, &protocol),
	}
	if err := s.open(&o); err != nil {
		close(s.gone)
		s.threads.Wait()
		s.free()
		return nil, err
	}
	return s, nil
}

// open makes a lane for each CPU that runs; the first serves those that do not, too.
func (s *Server) open(o *Options) (err error) {
	size := s.layout.entriesSize()
	if o.Relayed {
		if o.Resume == nil {
			return errors.New("a new connection cannot have a relay")
		}
		size = s.layout.relayedSize()
	}
	if s.mem, s.shared, err = mapEntries(size, o); err != nil {
		return err
	}
	s.resumed, s.relayed, s.initRequest = o.Resume != nil, o.Relayed, o.Init
	var entries [][]*entry
	s.queues, entries = s.layout.cut(s.mem)
	for i, cpu := range s.layout.Online {
		l := &lane{server: s, cpu: cpu, offer: make(chan uint64)}
		if o.Relayed {
			l.source = newRelayed(s.layout.mailbox(s.mem, i, entries[i]), o)
		} else if l.source, err = newDirect(s, entries[i]); err != nil {
			return err
		}
		s.lanes = append(s.lanes, l)
	}
	if err := s.init(s.readBuffer()); err != nil {
		return err
	}
	registered := make(chan error, len(s.lanes)) // all may answer after the first refusal
	for _, l := range s.lanes {
		s.threads.Add(1)
		go l.open(registered)
	}
	var faults []error
	for range s.lanes {
		faults = append(faults, <-registered)
	}
	if err := errors.Join(faults...); err != nil {
		for _, l := range s.lanes {
			l.source.close()
		}
		return err
	}
	s.threads.Add(1)
	go s.watchLanes()
	return nil
}

// Serve returns when the connection has ended, however, and all requests in progress have been
// answered.
func (s *Server) Serve() {
	s.listen()
	close(s.gone)
	s.onGone()
	for _, l := range s.lanes {
		l.source.close()
	}
	s.threads.Wait()
	s.free()
	s.fs.OnUnmount()
}

// Threads returns how many threads wait for requests, or did: one for each CPU, and one more for
// each answer that took unexpectedly long at the same time.
func (s *Server) Threads() int { return int(s.leads.Load()) }

// now returns the time since the server began.
func (s *Server) now() time.Duration { return time.Since(s.began) }

func (s *Server) free() {
	if s.mem != nil {
		_ = unix.MunmapPtr(unsafe.Pointer(&s.mem[0]), uintptr(len(s.mem))) // cannot fail
	}
	if s.shared.File != nil {
		_ = s.shared.File.Close() // only memory
	}
	for _, l := range s.lanes {
		l.source.free()
	}
	_ = unix.Close(s.fd)
}
