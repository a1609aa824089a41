package order

// A ledger is a file of entries. The holder of a lock reads all of it, and writes its entry behind
// the last one that it sees. So a holder that misses a write overwrites it, and the judge notices.

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"runtime/debug"
	"time"

	"golang.org/x/sys/unix"
)

const (
	lockName   = "turn"
	ledgerSize = 64 << 10

	fixedLedger   = "fixed"   // stays open, and keeps its size
	growingLedger = "growing" // stays open
	closedLedger  = "closed"  // is opened for each turn
)

func prepareLedgers(p *program) error {
	return errors.Join(writeSynced(p.path(fixedLedger), make([]byte, ledgerSize)),
		writeSynced(p.path(growingLedger), nil), writeSynced(p.path(closedLedger), nil))
}

func auditLedgers(p *program) error {
	for _, key := range []string{fixedLedger, growingLedger, closedLedger} {
		_, err := p.read(final, key, func() ([]int64, error) { return readEntries(p.path(key)) })
		if err != nil {
			return err
		}
	}
	return nil
}

// ledger is an open file or a mapping.
type ledger interface {
	io.ReaderAt
	io.WriterAt
	Sync() error
}

// turn is the time between a lock and its release. Its entries count once the release has returned.
type turn struct {
	*program
	durable bool // the release makes the entries so
	synced  bool
	adds    []event
}

func (t *turn) write(key string, l ledger) error {
	ids, err := t.read(see, key, func() ([]int64, error) {
		data := make([]byte, ledgerSize)
		n, err := l.ReadAt(data, 0)
		if err != nil && err != io.EOF {
			return nil, err
		}
		return entries(key, data[:n])
	})
	if err != nil {
		return err
	}
	id := t.newID()
	t.adds = append(t.adds, t.begin(event{Do: add, Key: key, IDs: []int64{id}, Durable: t.durable || t.synced}))
	if len(t.adds) == 1 {
		t.cue(beforeSignal)
	}
	_, err = l.WriteAt(entry(id), int64(len(ids))*entrySize)
	if err == nil && t.synced {
		err = l.Sync()
	}
	return err
}

func (t *turn) writeClosed() error {
	f, err := os.OpenFile(t.path(closedLedger), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(t.write(closedLedger, f), f.Close())
}

func (t *turn) finish(err error) error {
	for _, e := range t.adds {
		t.end(e, err)
	}
	return err
}

// newTurn syncs now and then, but not in a burst, whose unsynced end is what a fault must meet.
func (p *program) newTurn() *turn {
	inBurst := p.Role == first && p.Plan.Quiet && p.steps < p.Plan.Steps
	return &turn{program: p, synced: p.chance.IntN(4) == 0 && !inBurst}
}

func flock(f *os.File, take bool) error {
	how := unix.LOCK_UN
	if take {
		how = unix.LOCK_EX
	}
	return uninterrupted("flock", func() error { return unix.Flock(int(f.Fd()), how) })
}

func fcntl(f *os.File, take bool) error {
	lock := unix.Flock_t{Type: unix.F_UNLCK}
	if take {
		lock.Type = unix.F_WRLCK
	}
	return uninterrupted("fcntl", func() error { return unix.FcntlFlock(f.Fd(), unix.F_SETLKW, &lock) })
}

func uninterrupted(name string, call func() error) error {
	for {
		err := call()
		if err != unix.EINTR {
			return os.NewSyscallError(name, err)
		}
	}
}

// lockedBy changes three ledgers under a lock on a fourth file.
func lockedBy(lock func(f *os.File, take bool) error) func(*program) (user, error) {
	return func(p *program) (user, error) {
		guard, err1 := os.OpenFile(p.path(lockName), os.O_RDWR|os.O_CREATE, 0o644)
		fixed, err2 := os.OpenFile(p.path(fixedLedger), os.O_RDWR, 0)
		growing, err3 := os.OpenFile(p.path(growingLedger), os.O_RDWR, 0)
		step := func() error {
			err := lock(guard, true)
			if err != nil {
				return err
			}
			t := p.newTurn()
			err = t.write(fixedLedger, fixed)
			if err == nil {
				err = t.write(growingLedger, growing)
			}
			if err == nil {
				err = t.writeClosed()
			}
			return t.finish(errors.Join(err, lock(guard, false)))
		}
		closeAll := func() {
			fixed.Close()
			growing.Close()
			guard.Close()
		}
		return user{step, closeAll}, errors.Join(err1, err2, err3)
	}
}

func mkdir(path string) error { return os.Mkdir(path, 0o755) }

func createExclusive(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	return f.Close()
}

// lockedByName changes a ledger while a name exists. A program that makes one name again and again
// does no bulk work, so the removal is durable, and takes the closed ledger along.
func lockedByName(create func(path string) error) func(*program) (user, error) {
	return func(p *program) (user, error) {
		step := func() error {
			err := create(p.path(lockName))
			for ; errors.Is(err, fs.ErrExist); err = create(p.path(lockName)) {
				if !p.goesOn() {
					return nil
				}
				time.Sleep(20 * time.Millisecond)
			}
			if err != nil {
				return err
			}
			t := p.newTurn()
			t.durable = true
			return t.finish(errors.Join(t.writeClosed(), os.Remove(p.path(lockName))))
		}
		return user{step: step}, nil
	}
}

// mapping is a ledger in shared memory.
type mapping []byte

func (m mapping) ReadAt(to []byte, at int64) (int, error)    { return copyPages(to, m[at:]) }
func (m mapping) WriteAt(from []byte, at int64) (int, error) { return copyPages(m[at:], from) }
func (m mapping) Sync() error                                { return unix.Msync(m, unix.MS_SYNC) }

func copyPages(to, from []byte) (n int, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if recover() != nil {
			err = errors.New("SIGBUS")
		}
	}()
	return copy(to, from), nil
}

// openMapping works as TDB does: the file stays mapped, and has the lock itself.
func openMapping(p *program) (user, error) {
	f, err := os.OpenFile(p.path(fixedLedger), os.O_RDWR, 0)
	if err != nil {
		return user{}, err
	}
	pages, err := unix.Mmap(int(f.Fd()), 0, ledgerSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	step := func() error {
		err := fcntl(f, true)
		if err != nil {
			return err
		}
		t := p.newTurn()
		return t.finish(errors.Join(t.write(fixedLedger, mapping(pages)), fcntl(f, false)))
	}
	closeAll := func() {
		unix.Munmap(pages)
		f.Close()
	}
	return user{step, closeAll}, err
}
