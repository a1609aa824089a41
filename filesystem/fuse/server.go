package fuse

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"unsafe"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/internal/syncx"
)

// server answers the requests of a mount's /dev/fuse connection. It reads them into an inbox, where
// the next server finds the unanswered ones if the connection outlives the process. go-fuse's
// server cannot do that: it reads INIT itself, and stops only when the connection ends.
//
// Each goroutine answers the request it has read, which saves waking another thread. See
// readerRole.
type server struct {
	fd          int
	settled     uint64 // negotiated capabilities
	protocol    *gofuse.ProtocolServer
	fs          gofuse.RawFileSystem
	gone        func()
	cachesNames func() bool
	log         *slog.Logger

	hasInnerRoot bool // see inner_root.go

	inbox     *handover.Inbox
	inherited []handover.InboxRequest
	room      syncx.Turn // bounds the large buffers in use
	answers   [answerSizes]sync.Pool
	role      *readerRole
	poller    poller
	spare     atomic.Int32 // goroutines in standBy
	needed    chan struct{}

	over     chan struct{} // closed when the connection has ended, or by leave
	endOnce  sync.Once
	loops    sync.WaitGroup
	requests sync.WaitGroup // in progress, except waits for locks
	locks    lockRequests

	mu      sync.RWMutex // held while an answer is written
	leaving bool         // no new request is started
	mute    bool         // no reply is written
}

const (
	bulkBytes    = 128 << 10 // larger transfers are worth a second thread
	leastLarge   = 2
	mostSpare    = 8
	mostLarge    = 64 // leaves room in the inbox for inherited requests
	inHeaderSize = int(unsafe.Sizeof(gofuse.InHeader{}))
	outHeader    = int(unsafe.Sizeof(gofuse.OutHeader{}))

	answerSizes = 8 // size classes, each twice the previous, up to the largest READ
	smallAnswer = 8 << 10
	answerHead  = 128 // room for the headers before the data
)

// Opcodes that the server has to know.
const (
	opLookup      = 1
	opForget      = 2
	opGetAttr     = 3
	opSetAttr     = 4
	opRename      = 12
	opRead        = 15
	opWrite       = 16
	opStatFs      = 17
	opRelease     = 18
	opFsync       = 20
	opSetXattr    = 21
	opGetXattr    = 22
	opListXattr   = 23
	opRemoveXattr = 24
	opFlush       = 25
	opInit        = 26
	opReadDir     = 28
	opReleaseDir  = 29
	opGetLk       = 31
	opSetLk       = 32
	opSetLkW      = 33
	opInterrupt   = 36
	opBatchForget = 42
	opReadDirPlus = 44
	opRename2     = 45
)

func newServer(fd int, fs *FS, with *gofuse.MountOptions, box *handover.Inbox, log *slog.Logger) *server {
	room := min(mostLarge, max(leastLarge, with.MaxInflightRequestBytes/largeRequest(with.MaxWrite)))
	s := &server{fd: fd, protocol: gofuse.NewProtocolServer(served(fs), with), fs: fs, gone: fs.interruptAll, log: log, needed: make(chan struct{}), over: make(chan struct{}), inbox: box, room: syncx.New(room)}
	s.role = newReaderRole(s.addReader)
	s.poller.on = runtime.NumCPU() > 1
	s.cachesNames = func() bool { return fs.cache.CachesNames() }
	fs.blocked = s.role.pass
	for i := range s.answers {
		size := smallAnswer<<i + answerHead
		s.answers[i].New = func() any { b := make([]byte, size); return &b }
	}
	return s
}

// largeRequest returns the buffer size that the kernel requires for reading a request.
func largeRequest(maxWrite int) int { return maxWrite + 4096 }

// greet answers INIT, the first request of a connection. It returns that request, which a later
// daemon needs to resume.
func (s *server) greet() (init []byte, err error) {
	buffer := s.inbox.Large.Get()
	defer s.inbox.Large.Put(buffer)
	n, err := s.read(buffer)
	if err != nil {
		return nil, err
	}
	if n < inHeaderSize || headerOf(buffer).Opcode != opInit {
		return nil, errors.New("the kernel does not begin with INIT")
	}
	answer, err := s.meet(buffer[:n])
	if err == nil {
		err = s.write(answer)
	}
	return bytes.Clone(buffer[:n]), err
}

// meet passes an INIT request to the protocol server, and returns the reply.
func (s *server) meet(init []byte) (answer []byte, err error) {
	out := make([]byte, smallAnswer)
	n, status := s.protocol.HandleRequest([][]byte{init}, [][]byte{out})
	if status == gofuse.OK && n >= outHeader {
		status = gofuse.Status(-(*gofuse.OutHeader)(unsafe.Pointer(&out[0])).Status)
	}
	if status != gofuse.OK {
		return nil, fmt.Errorf("INIT: %w", unix.Errno(status))
	}
	s.settled = (*gofuse.InitOut)(unsafe.Pointer(&out[outHeader])).Flags64()
	return out[:n], nil
}

// serve returns when the connection has ended and all requests are answered, or after leave.
func (s *server) serve() {
	for _, r := range s.inherited {
		s.loops.Go(func() { s.answerInherited(r) })
	}
	s.loops.Go(s.loop)
	<-s.over
	s.mu.RLock()
	left := s.leaving
	s.mu.RUnlock()
	if left {
		return
	}
	s.gone()
	s.loops.Wait()
	_ = s.inbox.Close() // only memory
	s.fs.OnUnmount()
	_ = unix.Close(s.fd) // nothing is buffered
}

func (s *server) answerInherited(r handover.InboxRequest) {
	if op := headerOf(r.Data).Opcode; s.locks.Enter(op) && s.begin(op) && s.answer(new(worker), op, r.Data) {
		r.Pool.Put(r.Data)
	}
}

func headerOf(request []byte) *gofuse.InHeader {
	return (*gofuse.InHeader)(unsafe.Pointer(&request[0]))
}

func (s *server) end() { s.endOnce.Do(func() { close(s.over) }) }

// leave stops taking requests and waits until those taken are answered, except waits for locks.
// After that, no reply is sent. If ctx ends first, the rest stay unanswered and leave returns an
// error. Threads may still be reading the descriptor, so this process must exit before another
// resumes.
func (s *server) leave(ctx context.Context) error {
	err := s.locks.Close(ctx)
	s.mu.Lock()
	s.leaving = true
	s.mu.Unlock()
	answered := make(chan struct{})
	go func() { s.requests.Wait(); close(answered) }()
	select {
	case <-answered:
	case <-ctx.Done():
		err = fmt.Errorf("requests are still under way: %w", context.Cause(ctx))
	}
	s.mu.Lock()
	s.mute = true
	s.mu.Unlock()
	s.end()
	return err
}

// worker holds the buffers that a server goroutine reuses for each request.
type worker struct {
	small []byte // nil if the inbox has none left
	in    [1][]byte
	out   [1][]byte
}

func (s *server) loop() {
	w := worker{small: s.inbox.Small.Get()}
	for {
		request, large, err := s.next(&w)
		if err != nil || len(request) < inHeaderSize {
			if err != unix.ENODEV {
				s.log.Error("fuse: reading the device", "bytes", len(request), "error", err)
			}
			s.end()
			return
		}
		h := *headerOf(request)
		if !s.locks.Enter(h.Opcode) {
			s.addReader()
			return // the request stays in its buffer
		}
		if !s.begin(h.Opcode) {
			return
		}
		s.role.begin(h.Unique)
		if len(request) > bulkBytes || h.Opcode == opRead && asksFor(opRead, request) > bulkBytes {
			s.role.pass(h.Unique)
		}
		if !s.answer(&w, h.Opcode, request) {
			return // the request stays in its buffer
		}
		if large != nil {
			s.putLarge(large)
		}
		if h.Opcode == opFsync {
			s.poller.synced.Store(int64(syncx.NowInstant()))
		}
		if s.role.end(h.Unique) {
			s.poller.await(s.fd, h.Opcode == opLookup && !s.cachesNames())
		} else if !s.standBy() {
			break
		}
	}
	if w.small != nil {
		s.inbox.Small.Put(w.small)
	}
}

// addReader lets another goroutine read.
func (s *server) addReader() {
	select {
	case s.needed <- struct{}{}:
	default:
		s.loops.Go(s.loop)
	}
}

// standBy parks a goroutine for addReader, since a new one would have to grow its stack again. It
// reports whether the goroutine should resume reading.
func (s *server) standBy() bool {
	defer s.spare.Add(-1)
	if s.spare.Add(1) > mostSpare {
		return false
	}
	select {
	case <-s.needed:
		return true
	case <-s.over:
		return false
	}
}

func (s *server) putLarge(b []byte) {
	s.inbox.Large.Put(b)
	s.room.Give()
}

// begin counts a request. It returns false if the request is left to the next server.
func (s *server) begin(op uint32) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.leaving {
		return false
	}
	if op != opSetLkW {
		s.requests.Add(1)
	}
	return true
}

// next reads a request. It copies a small one into the worker's buffer, to free the large buffer.
// Otherwise the caller must return large with putLarge.
func (s *server) next(w *worker) (request, large []byte, err error) {
	_ = s.room.Take(context.Background()) // blocks until a large buffer is free
	if large = s.inbox.Large.Get(); large == nil {
		return nil, nil, errors.New("all request buffers are in use")
	}
	n, err := s.read(large)
	if err != nil || n <= len(w.small) {
		request = w.small[:copy(w.small, large[:n])]
		s.putLarge(large)
		return request, nil, err
	}
	return large[:n], large, nil
}

// read reads one request. ENODEV means that the connection has ended.
func (s *server) read(buffer []byte) (int, error) {
	for {
		n, err := unix.Read(s.fd, buffer)
		// ENOENT: the request was withdrawn before it was read.
		if err != unix.EINTR && err != unix.ENOENT && err != unix.EAGAIN {
			return max(n, 0), err
		}
	}
}

// answer runs a request that begin has counted. It returns false if the request is left to the next
// server.
func (s *server) answer(w *worker, op uint32, request []byte) bool {
	defer s.locks.Exit(op)
	if op != opSetLkW {
		defer s.requests.Done()
	}
	class := 0
	for size := asksFor(op, request); class < answerSizes-1 && smallAnswer<<class < size; {
		class++
	}
	pool := &s.answers[class]
	out := pool.Get().(*[]byte)
	defer pool.Put(out)
	h := *headerOf(request)
	n, status := s.handle(w, request, *out)
	if status != gofuse.OK {
		n = outHeader
		*(*gofuse.OutHeader)(unsafe.Pointer(&(*out)[0])) = gofuse.OutHeader{Length: uint32(n), Status: -int32(status), Unique: h.Unique}
	}
	if n == 0 {
		return true // no reply for FORGET, or for INTERRUPT of a request in progress
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.mute {
		return false
	}
	// ENOENT: its program was killed, or an INTERRUPT came too late; ENODEV: the connection has
	// ended.
	if err := s.write((*out)[:n]); err != nil && err != unix.ENOENT && err != unix.ENODEV {
		s.log.Warn("fuse: an answer does not reach the kernel", "opcode", op, "error", err)
	}
	return true
}

// handle passes a request to the file system, and returns the length of the reply in out.
func (s *server) handle(w *worker, request, out []byte) (n int, status gofuse.Status) {
	if s.hasInnerRoot {
		var ok bool
		if request, ok = fromKernel(request); !ok {
			return 0, estale
		}
	}
	w.in[0], w.out[0] = request, out
	if n, status = s.protocol.HandleRequest(w.in[:], w.out[:]); s.hasInnerRoot && status == gofuse.OK {
		toKernel(headerOf(request).Opcode, out[:n])
	}
	return n, status
}

// asksFor returns the size of the data that a request asks for, or 0 if its reply is small.
func asksFor(op uint32, request []byte) int {
	switch op {
	case opRead, opReadDir, opReadDirPlus:
		if len(request) >= int(unsafe.Sizeof(gofuse.ReadIn{})) {
			return int((*gofuse.ReadIn)(unsafe.Pointer(&request[0])).Size)
		}
	case opGetXattr, opListXattr:
		if len(request) >= int(unsafe.Sizeof(gofuse.GetXAttrIn{})) {
			return int((*gofuse.GetXAttrIn)(unsafe.Pointer(&request[0])).Size)
		}
	}
	return 0
}

func (s *server) write(message []byte) error {
	for {
		if _, err := unix.Write(s.fd, message); err != unix.EINTR {
			return err
		}
	}
}
