package uring

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/wait"
)

// Without a relay, a connection can pass on only if no entry is idle. The kernel delivers on
// the thread that committed the entry, and loses or fails it if that thread is exiting
// (fuse_uring_send_in_task); an idle entry cannot be withdrawn. So Leave parks every entry with an
// unanswered request in it, and further requests queue up in the kernel. The kernel knows an entry
// only by its addresses: the next process maps the same memory there, answers and commits.

// Memory holds the entries of a connection that can pass to another process.
type Memory struct {
	File    *os.File
	Address uintptr
}

// Entries are mapped in a range that exists with 39 address bits and that the kernel does not use
// for other mappings, so that it is free in the next process too.
const (
	firstAddress = 128 << 30
	addressStep  = 64 << 20
	addresses    = 1024
)

// mapEntries maps the memory for all entries. Pages that no request touches stay unallocated.
func mapEntries(size int, o *Options) (mem []byte, shared Memory, err error) {
	fd, flags := -1, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS|unix.MAP_NORESERVE
	switch {
	case o.Resume != nil:
		shared = *o.Resume
		if s, err := shared.File.Stat(); err != nil || s.Size() != int64(size) {
			return nil, shared, errors.Join(errors.New("the ring entries have an unknown layout"), err)
		}
		fd, flags = int(shared.File.Fd()), unix.MAP_SHARED
		if !o.Relayed {
			flags |= unix.MAP_FIXED_NOREPLACE
		}
	case o.Shared:
		if fd, err = unix.MemfdCreate("honeyant-entries", unix.MFD_CLOEXEC); err != nil {
			return nil, shared, os.NewSyscallError("memfd_create", err)
		}
		flags = unix.MAP_SHARED
		shared = Memory{os.NewFile(uintptr(fd), "entries"), firstAddress + rand.N[uintptr](addresses)*addressStep}
		if err := shared.File.Truncate(int64(size)); err != nil {
			return nil, shared, err
		}
	}
	at, err := unix.MmapPtr(fd, 0, unsafe.Add(nil, shared.Address), uintptr(size), unix.PROT_READ|unix.PROT_WRITE, flags)
	if err != nil {
		return nil, shared, fmt.Errorf("cannot map %d bytes for requests: %w", size, err)
	}
	mem, shared.Address = unsafe.Slice((*byte)(at), size), uintptr(at)
	// A huge page would make 2 MiB resident for each byte that is touched. Kernels without huge
	// pages refuse this, which is as good.
	_ = unix.Madvise(mem, unix.MADV_NOHUGEPAGE)
	return mem, shared, nil
}

// Memory returns what the next process needs for Options.Resume. The server keeps the file.
func (s *Server) Memory() Memory { return s.shared }

// Leave finishes the requests in progress and parks the others. Without a relay it calls plug,
// which must make another process call Plug: a process cannot exit while it waits for a request of
// its own. After Leave this process must exit; after an error it must also abort the connection.
func (s *Server) Leave(ctx context.Context, plug func(cpus []int, depth int) error) error {
	err := s.locks.Close(ctx)
	s.leaving.Store(true)
	if err != nil {
		return err
	}
	if !s.relayed {
		if online, err := cpus("online"); err != nil || !slices.Equal(online, s.layout.Online) {
			return errors.Join(errors.New("CPUs were added or removed since the mount was made"), err)
		}
		if err := plug(s.layout.Online, s.layout.Depth); err != nil {
			return err
		}
	}
	for {
		busy, locks := -s.parked.Load(), int32(0)
		for _, l := range s.lanes {
			busy += int32(l.source.unsettled())
		}
		for _, q := range s.queues {
			locks += q.waiting.Load()
		}
		if busy == 0 {
			return nil
		}
		if busy == locks && !s.cancelled.Swap(true) {
			s.onGone() // only waits for locks are left; the next process repeats them
		}
		if err := wait.For(ctx, time.Millisecond); err != nil {
			return fmt.Errorf("%d ring entries are still in use: %w", busy, err)
		}
	}
}

// Plug starts depth calls of request on each CPU, and does not wait for them. request must cause
// exactly one FUSE request.
func Plug(cpus []int, depth int, request func()) {
	for _, cpu := range cpus {
		for range depth {
			go func() {
				runtime.LockOSThread() // the thread ends with the goroutine
				bind(cpu)
				request()
			}()
		}
	}
}

// inherited reports whether an earlier process has parked a request in e.
func (s *Server) inherited(e *entry) bool {
	return s.resumed && slices.Contains(s.layout.Online, int(e.queue.id))
}
