package torture

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// stubborn is how many errors in a row a program ignores before it closes all and starts over.
const stubborn = 5

func lockKinds(_, _ string) []string { return []string{"fcntl", "flock"} }

// lock waits for a lock of a kind on f, or releases it.
func lock(f *os.File, kind string, take bool) (err error) {
	how, typ := unix.LOCK_UN, int16(unix.F_UNLCK)
	if take {
		how, typ = unix.LOCK_EX, unix.F_WRLCK
	}
	for err = unix.EINTR; errors.Is(err, unix.EINTR); {
		if kind == "flock" {
			err = unix.Flock(int(f.Fd()), how)
		} else {
			err = unix.FcntlFlock(f.Fd(), unix.F_SETLKW, &unix.Flock_t{Type: typ})
		}
	}
	return os.NewSyscallError(kind, err)
}

func digits(v int64) []byte { return fmt.Appendf(nil, "%020d", v) }

func prepareCounters(p *program) (err error) {
	for _, name := range append(lockKinds("", ""), p.Machines...) {
		err = errors.Join(err, writeSynced(p.path(p.key(name)), digits(0)))
	}
	return err
}

// readCounter reads with read(2) or through a new mapping.
func readCounter(f *os.File, mapped bool) (value int64, err error) {
	raw := digits(0)
	if mapped {
		err = readMapped(f, raw)
	} else if _, err = f.ReadAt(raw, 0); errors.Is(err, io.EOF) {
		err = violated("the counter is cut short")
	}
	if err != nil {
		return 0, err
	}
	if value, _ = strconv.ParseInt(string(raw), 10, 64); !bytes.Equal(raw, digits(value)) {
		return 0, violated("the counter holds %q", raw)
	}
	return value, nil
}

func readMapped(f *os.File, to []byte) (err error) {
	page, err := unix.Mmap(int(f.Fd()), 0, len(to), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return err
	}
	defer unix.Munmap(page)
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if recover() != nil {
			err = errors.New("SIGBUS")
		}
	}()
	copy(to, page)
	return nil
}

// putCounter writes and syncs a value. Like a server, it tries again after an error.
func (p *program) putCounter(f *os.File, key string, value int64) bool {
	for range stubborn {
		if p.do(op{Do: put, Key: key, Value: value}, func(*op) error {
			if _, err := f.WriteAt(digits(value), 0); err != nil {
				return err
			}
			return f.Sync()
		}) {
			return true
		}
		if p.stopped() {
			break
		}
	}
	return false
}

// increment counts under a lock on the counter itself, which stays open.
func increment(p *program) {
	p.count()
	p.rest(20 * time.Millisecond)
}

// incrementInTurns opens the counter for each step, and so quickly that it gets a sync log.
func incrementInTurns(p *program) {
	p.count()
	p.file.Close()
	p.file = nil
	if p.chance.IntN(200) == 0 { // a listing needs the leases of both counters
		p.do(op{Do: other, Key: p.key()}, func(o *op) error {
			_, err := os.ReadDir(p.path(o.Key))
			return err
		})
		p.rest(time.Second)
	}
	p.rest(time.Millisecond)
}

func (p *program) count() {
	key := p.key(p.Part)
	var value int64
	ok := p.do(op{Do: get, Key: key}, func(o *op) (err error) {
		if p.file == nil {
			if p.file, err = os.OpenFile(p.path(key), os.O_RDWR, 0); err != nil {
				return err
			}
		}
		if err := lock(p.file, p.Part, true); err != nil {
			return err
		}
		value, err = readCounter(p.file, p.chance.IntN(8) == 0)
		o.Value = value
		return err
	})
	if !ok || !p.putCounter(p.file, key, value+1) || lock(p.file, p.Part, false) != nil {
		p.file.Close()
		p.file = nil
	}
}

// underLock runs a service as flock(1) would. The service's own machine gets a head start.
func (p *program) underLock(service func(lock *os.File)) {
	if p.Part != p.Machine {
		time.Sleep(time.Second)
	}
	var f *os.File
	defer func() { f.Close() }()
	if p.do(op{Do: other, Key: p.key(p.Part + ".lock")}, func(o *op) (err error) {
		if f, err = os.OpenFile(p.path(o.Key), os.O_CREATE|os.O_RDWR, 0o644); err != nil {
			return err
		}
		return lock(f, "flock", true)
	}) && !p.stopped() {
		service(f)
	}
}

// serve counts in one file for as long as it believes that it holds the lock on another.
func serve(p *program) {
	p.underLock(func(*os.File) {
		key := p.key(p.Part)
		f, value, ok := p.openCounter(key)
		defer f.Close()
		for ; ok && !p.stopped(); p.rest(200 * time.Millisecond) {
			value++
			ok = p.putCounter(f, key, value)
		}
	})
}

func (p *program) openCounter(key string) (f *os.File, value int64, ok bool) {
	ok = p.do(op{Do: get, Key: key}, func(o *op) (err error) {
		if f, err = os.OpenFile(p.path(key), os.O_RDWR, 0); err == nil {
			value, err = readCounter(f, false)
		}
		o.Value = value
		return err
	})
	return f, value, ok
}

func auditCounters(p *program) {
	for _, key := range p.changed() {
		f, _, _ := p.openCounter(key)
		f.Close()
	}
}
