package uring

import (
	"errors"
	"os"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// direct is a source with its own ring. Only the thread that leads uses the ring.
type direct struct {
	server  *Server
	ring    *ring
	entries []*entry // by user data
	wake    int      // eventfd: told has something new
	armed   bool     // wake is being read
	counter [8]byte  // what the kernel reads from wake goes here

	mu       sync.Mutex // guards what follows
	returned []*entry   // answered apart, to be committed
	closing  bool
}

// wakeData is the user data of the read of wake; entries have their index.
const wakeData = 1 << 32

func newDirect(s *Server, entries []*entry) (*direct, error) {
	wake, err := unix.Eventfd(0, unix.EFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("eventfd", err)
	}
	r, err := newRing(len(entries) + 1)
	if err != nil {
		return nil, errors.Join(err, unix.Close(wake))
	}
	return &direct{server: s, ring: r, wake: wake, entries: entries}, nil
}

func (d *direct) open() (inherited []*entry, err error) {
	var fresh []*entry
	for _, e := range d.entries {
		if d.server.inherited(e) {
			inherited = append(inherited, e)
		} else {
			fresh = append(fresh, e)
		}
	}
	return inherited, register(d.ring, d.server.fd, fresh)
}

func (d *direct) next() (*entry, error) {
	for {
		switch c, ok := d.ring.pop(); {
		case !ok:
			if err := d.listen(); err != nil {
				return nil, err
			}
			if err := d.ring.enter(1); err != nil {
				return nil, err
			}
		case c.userData == wakeData:
			d.armed = false
			if closing, err := d.told(); closing || err != nil {
				return nil, err
			}
		case c.res >= 0:
			return d.entries[c.userData], nil
		case !c.disconnected():
			d.server.log.Error("fuse: a ring entry is lost", "error", unix.Errno(-c.res))
		}
	}
}

func (d *direct) commit(e *entry) error { return e.send(d.ring, d.server.fd, cmdCommitAndFetch) }

// unsettled counts the idle entries too, because they cannot pass to another process.
func (d *direct) unsettled() int { return d.server.layout.Depth }

// listen has the kernel read wake.
func (d *direct) listen() error {
	if d.armed {
		return nil
	}
	s := d.ring.next()
	if s == nil {
		return errFull
	}
	s.opcode, s.fd, s.addr, s.length, s.userData = opRead, int32(d.wake), uint64(uintptr(unsafe.Pointer(&d.counter))), uint32(len(d.counter)), wakeData
	d.ring.push()
	d.armed = true
	return nil
}

// told commits what was answered apart.
func (d *direct) told() (closing bool, err error) {
	d.mu.Lock()
	returned := d.returned
	d.returned, closing = nil, d.closing
	d.mu.Unlock()
	for _, e := range returned {
		if err := d.commit(e); err != nil {
			return closing, err
		}
	}
	return closing, nil
}

func (d *direct) giveBack(e *entry) {
	d.mu.Lock()
	d.returned = append(d.returned, e)
	first := len(d.returned) == 1
	d.mu.Unlock()
	if first {
		d.rouse()
	}
}

func (d *direct) close() {
	d.mu.Lock()
	d.closing = true
	d.mu.Unlock()
	d.rouse()
}

func (d *direct) rouse() {
	one := [8]byte{1, 1, 1, 1, 1, 1, 1} // more than none, in either order of bytes
	if _, err := unix.Write(d.wake, one[:]); err != nil && err != unix.EAGAIN {
		d.server.log.Error("fuse: a thread of the rings cannot be woken", "error", err)
	}
}

func (d *direct) free() {
	d.ring.close()
	_ = unix.Close(d.wake) // nothing is buffered
}
