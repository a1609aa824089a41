package uring

import (
	"os"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Commands of enum fuse_uring_cmd.
const (
	cmdRegister       = 1
	cmdCommitAndFetch = 2
)

// headers is struct fuse_uring_req_header: what the kernel and the daemon exchange beside the
// payload.
//
// A request: inOut holds struct fuse_in_header, opIn the fixed part of the operation, the payload
// the rest (names, data). An answer: inOut holds struct fuse_out_header, the payload everything
// else.
type headers struct {
	inOut [128]byte
	opIn  [128]byte
	// struct fuse_uring_ent_in_out
	flags       uint64
	commitID    uint64
	payloadSize uint32
	_           uint32
	_           uint64
}

// command is struct fuse_uring_cmd_req, in the command of an sqe.
type command struct {
	flags    uint64
	commitID uint64
	queue    uint16
	_        [6]byte
}

var (
	_ [288]byte = [unsafe.Sizeof(headers{})]byte{}
	_ [24]byte  = [unsafe.Sizeof(command{})]byte{}
)

// headerRoom is the space for the headers of an entry.
const headerRoom = 512

// entry is room for one request, registered with a queue of the kernel. Whoever got it from a ring
// owns it, until it is committed.
type entry struct {
	queue   *queue
	number  uint64 // among those of its lane: its user data
	headers *headers
	payload []byte
	iov     [2]unix.Iovec // read by the kernel when the entry is registered
	parked  bool          // its request is left to the next process

	// Of the request in progress, kept from one to the next: what a call is given would else be
	// made for each.
	small []byte // names
	in    [3][]byte
	out   [2][]byte
}

// arena is the memory of a queue's entries. It is mapped, not touched: an entry that never carried
// a large request takes a page or none.
type arena []byte

func arenaSize(entries, payload int) int {
	return (entries*headerRoom+os.Getpagesize())&^(os.Getpagesize()-1) + entries*payload
}

// entries cuts the arena.
func (a arena) entries(q *queue, n, payload int) []*entry {
	all := make([]*entry, n)
	top := len(a) - n*payload
	for i := range all {
		e := &entry{queue: q, headers: (*headers)(unsafe.Pointer(&a[i*headerRoom])), payload: a[top+i*payload : top+(i+1)*payload]}
		e.iov[0].Base = &a[i*headerRoom]
		e.iov[0].SetLen(int(unsafe.Sizeof(headers{})))
		e.iov[1].Base = &e.payload[0]
		e.iov[1].SetLen(payload)
		all[i] = e
	}
	return all
}

// entriesSize returns the bytes that all entries take.
func (l Layout) entriesSize() (size int) {
	for _, depth := range l.depths() {
		size += arenaSize(depth, l.Payload)
	}
	return size
}

// cut divides mem into the entries of each online CPU. The first also gets those of offline CPUs.
func (l Layout) cut(mem []byte) (queues []*queue, lanes [][]*entry) {
	lanes = make([][]*entry, len(l.Online))
	for cpu, depth := range l.depths() {
		q, size := &queue{id: uint16(cpu), depth: depth}, arenaSize(depth, l.Payload)
		i := max(0, slices.Index(l.Online, cpu))
		for _, e := range arena(mem[:size]).entries(q, depth, l.Payload) {
			e.number = uint64(len(lanes[i]))
			lanes[i] = append(lanes[i], e)
		}
		queues, mem = append(queues, q), mem[size:]
	}
	return queues, lanes
}

// register gives entries to the connection fd.
func register(r *ring, fd int, entries []*entry) error {
	for _, e := range entries {
		if err := e.send(r, fd, cmdRegister); err != nil {
			return err
		}
	}
	if err := r.enter(0); err != nil {
		return err
	}
	return r.refused() // what the kernel does not take completes at once
}

// disconnected reports whether an entry came back because the connection has ended.
func (c cqe) disconnected() bool {
	return slices.Contains([]unix.Errno{unix.ENOTCONN, unix.ECONNABORTED, unix.ENODEV, unix.ECANCELED}, unix.Errno(-c.res))
}

// send queues a command for e. The thread that submits it gets the entry's next request.
func (e *entry) send(r *ring, fd int, code uint64) error {
	s := r.next()
	if s == nil {
		return errFull
	}
	s.opcode, s.fd, s.off, s.userData = opURingCmd, int32(fd), code, e.number
	c := (*command)(unsafe.Pointer(&s.cmd))
	c.queue = e.queue.id
	if code == cmdRegister {
		s.addr, s.length = uint64(uintptr(unsafe.Pointer(&e.iov[0]))), uint32(len(e.iov))
	} else {
		c.commitID = e.headers.commitID
	}
	r.push()
	return nil
}
