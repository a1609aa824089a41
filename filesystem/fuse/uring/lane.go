package uring

import (
	"errors"
	"runtime"
	"sync/atomic"
	"time"
	"unsafe"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// lane serves the requests of the programs on one CPU. One thread of that CPU leads: it waits in
// the ring and answers on the spot what can be expected to be quick; the rest is answered apart, by
// goroutines, and comes back to be committed. If an answer on the spot takes long after all,
// another thread takes the lead.
type lane struct {
	server *Server
	cpu    int
	source source

	// turn<<1, plus 1 while the thread that leads is in the file system. Only the thread whose turn
	// it is may take requests from the source.
	state  atomic.Uint64
	since  atomic.Int64  // when it went in
	op     atomic.Uint32 // what for
	thread atomic.Int32  // the one whose turn it is

	offer  chan uint64 // a turn, for a thread that had one
	habits habits
}

// A source brings a lane its requests: directly from the kernel, or from a relay.
type source interface {
	// open runs on the first thread that leads. It returns the requests of an earlier process.
	open() (inherited []*entry, err error)
	// next waits for a request. It returns nil after close.
	next() (*entry, error)
	// commit sends an answer from the thread that leads, and giveBack from any other.
	commit(*entry) error
	giveBack(*entry)
	// unsettled returns how many entries must be parked before this process may leave.
	unsettled() int
	close()
	free()
}

// patience is how long the thread that leads may stay in the file system, asleep or at work.
const (
	patience     = 5 * time.Millisecond
	patienceBusy = 20 * patience
)

// open registers the entries on the thread that leads first, and says on registered whether the
// kernel took them.
func (l *lane) open(registered chan<- error) {
	defer l.server.threads.Done()
	// For good: the kernel works for this thread's entries on it, and it is bound to a CPU. It ends
	// with the goroutine.
	runtime.LockOSThread()
	bind(l.cpu)
	inherited, err := l.source.open()
	registered <- err
	if err == nil {
		for _, e := range inherited {
			if l.server.locks.Enter(e.opcode()) {
				l.server.help(apart{l, e, e.opcode()})
			} else {
				l.server.parked.Add(1)
			}
		}
		l.serve(0)
	}
}

// takeOver is a further thread that leads from turn on.
func (l *lane) takeOver(turn uint64) {
	defer l.server.threads.Done()
	runtime.LockOSThread() // see open
	bind(l.cpu)
	l.serve(turn)
}

// serve leads, waits for another turn when it has lost this one, and so on. The thread may not end
// before the connection does: the kernel would take its entries away.
func (l *lane) serve(turn uint64) {
	l.server.leads.Add(1)
	defer l.server.leads.Add(-1)
	for {
		lost, err := l.lead(turn)
		if err != nil {
			l.server.log.Error("fuse: a thread of the rings ends", "cpu", l.cpu, "error", err)
		}
		if !lost {
			return
		}
		select {
		case turn = <-l.offer:
		case <-l.server.gone:
			return
		}
	}
}

// lead takes requests until the connection ends, or somebody else leads.
func (l *lane) lead(turn uint64) (lost bool, err error) {
	l.thread.Store(int32(unix.Gettid()))
	for {
		e, err := l.source.next()
		if e == nil {
			return false, err
		}
		switch op := e.opcode(); {
		case l.server.leaving.Load() || !l.server.locks.Enter(op):
			l.server.parked.Add(1)
		case !l.habits.quick(op):
			l.server.help(apart{l, e, op})
		case !l.here(e, op, turn):
			return true, nil
		default:
			if err := l.source.commit(e); err != nil {
				return false, err
			}
		}
	}
}

// here answers on the spot; false: it took so long that somebody else leads now.
func (l *lane) here(e *entry, op uint32, turn uint64) bool {
	began, slept, doubted := l.server.now(), int64(0), l.habits.doubted(op)
	if doubted {
		slept = sleeps()
	}
	l.since.Store(int64(began))
	l.op.Store(op)
	l.state.Store(turn<<1 | 1)
	l.server.watch.stir()
	switch took := l.server.timed(e, began); {
	case took >= long && !doubted:
		l.habits.tookLong(op)
	case took >= long && (sleeps() != slept || slept == 0):
		l.habits.waited(op)
	default:
		l.habits.went(op)
	}
	if l.state.CompareAndSwap(turn<<1|1, turn<<1) {
		return true
	}
	l.source.giveBack(e)
	return false
}

// apart answers without anybody waiting for it.
func (l *lane) apart(e *entry, op uint32) {
	if l.server.timed(e, l.server.now()) < long {
		l.habits.short(op)
	}
	if e.parked {
		l.server.parked.Add(1)
		return
	}
	l.source.giveBack(e)
}

// relieve gives the lead to another thread if the one that leads is stuck in the file system.
func (l *lane) relieve(now time.Duration) {
	state := l.state.Load()
	stuck := now - time.Duration(l.since.Load())
	if state&1 == 0 || stuck < patience || stuck < patienceBusy && proc.Runnable(uint32(l.thread.Load())) || !l.state.CompareAndSwap(state, (state>>1+1)<<1) {
		return
	}
	turn := state>>1 + 1
	l.habits.waited(l.op.Load()) // so that the next of the kind is not waited for
	select {
	case l.offer <- turn:
	default:
		l.server.threads.Add(1)
		go l.takeOver(turn)
	}
}

// bind keeps the calling thread on a CPU. Where that is not allowed (a CPU outside of the
// container's set) it is only slower.
func bind(cpu int) {
	var set unix.CPUSet
	set.Set(cpu)
	_ = unix.SchedSetaffinity(0, &set) // see above
}

// opcode of the request in e.
func (e *entry) opcode() uint32 {
	return (*gofuse.InHeader)(unsafe.Pointer(&e.headers.inOut)).Opcode
}

var errFull = errors.New("an io_uring is full: this is a bug")
