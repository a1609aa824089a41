package locks

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/provision/localcluster"
)

// leaveDirtyPage starts a program that has changed a mapped page under a lock, and has unlocked.
// The lock is delegated by then, so only the kernel has the change.
func leaveDirtyPage(t *testing.T, m *localcluster.Machine, name string) *program {
	dir := filepath.Join(m.Mount, name)
	must(t, os.Mkdir(dir, 0o755))
	must(t, os.WriteFile(filepath.Join(dir, "db"), []byte("..."), 0o644))
	p := start(t, name, dir, "")
	p.gets("ok", "open db", "fsync db", "mmap db", "fcntl db", "unlock db", "fcntl db", "unlock db")
	p.gets("ok", "fcntl db", "store db", "unlock db")
	return p
}

// underTheLock returns what the next holder of the lock reads, before it writes "new".
func underTheLock(t *testing.T, m *localcluster.Machine, name string) string {
	f, err := os.OpenFile(filepath.Join(m.Mount, name, "db"), os.O_RDWR|os.O_SYNC, 0)
	must(t, err)
	defer f.Close()
	for err = syscall.EINTR; err == syscall.EINTR; {
		err = syscall.FcntlFlock(f.Fd(), syscall.F_SETLKW, &syscall.Flock_t{Type: syscall.F_WRLCK})
	}
	must(t, err)
	seen := make([]byte, 3)
	_, err = f.ReadAt(seen, 0)
	must(t, err)
	_, err = f.WriteAt([]byte("new"), 0)
	must(t, err)
	return string(seen)
}

func fileHas(t *testing.T, m *localcluster.Machine, name, want string) {
	t.Helper()
	got, err := os.ReadFile(filepath.Join(m.Mount, name, "db"))
	if string(got) != want {
		t.Errorf("%s: the file has %q, want %q: %v", name, got, want, err)
	}
}

// The program holds no lock when its machine loses the delegation, so it is not fenced. Its page
// must not replace what the next holder has written, whenever the kernel writes it back.
func TestAPageDoesNotOutliveItsLock(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	for _, loss := range []struct {
		name       string
		away, back func(*localcluster.Machine)
	}{
		{"daemon paused", func(m *localcluster.Machine) { m.Signal(syscall.SIGSTOP) }, func(m *localcluster.Machine) { m.Signal(syscall.SIGCONT) }},
		{"daemon crashed", (*localcluster.Machine).Crash, (*localcluster.Machine).Start},
	} {
		t.Run(loss.name, func(t *testing.T) {
			t.Parallel()
			c := localcluster.Start(t, localcluster.Options{Machines: 1, Clients: 1})
			other, m := c.Machines[0], c.Machines[1]
			dirty, queued := leaveDirtyPage(t, m, "dirty"), leaveDirtyPage(t, m, "queued")
			loss.away(m)
			queued.gets("ok", "writeback db")
			underTheLock(t, other, dirty.name)
			underTheLock(t, other, queued.name)
			loss.back(m)
			for _, p := range []*program{dirty, queued} {
				p.gets("ok", "fcntl db")
				p.gets("new", "load db")
				p.gets("EIO", "fsync db")
				fileHas(t, other, p.name, "new")
				p.gets("ok", "mark db", "unlock db", "fsync db")
				fileHas(t, other, p.name, "!ew")
			}
		})
	}
}

// The next daemon inherits the delegation, and must store the page before it gives that up.
func TestAPageGoesWithItsLockAfterACrash(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	c := localcluster.Start(t, localcluster.Options{Machines: 1, Clients: 1})
	other, m := c.Machines[0], c.Machines[1]
	dirty, queued := leaveDirtyPage(t, m, "dirty"), leaveDirtyPage(t, m, "queued")
	m.Crash()
	queued.gets("ok", "writeback db")
	m.Start()
	queued.gets("ok", "read db") // the new daemon serves, so the session lives
	for _, p := range []*program{dirty, queued} {
		if seen := underTheLock(t, other, p.name); seen != "old" {
			t.Errorf("%s: the next holder reads %q", p.name, seen)
		}
		p.gets("ok", "fsync db")
		fileHas(t, other, p.name, "new")
	}
}

// stopByte ends count once another program has written it to the start of the file.
const stopByte = '#'

// count changes a mapping under locks, as fast as it can.
func count(fd int) error {
	const size = 1 << 20 // so that it spends most of its time in the writeback
	if err := syscall.Ftruncate(fd, size); err != nil {
		return err
	}
	pages, err := syscall.Mmap(fd, 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	if err != nil {
		return err
	}
	for stop := false; !stop; {
		err = syscall.FcntlFlock(uintptr(fd), syscall.F_SETLKW, &syscall.Flock_t{Type: syscall.F_WRLCK})
		if err == nil {
			stop = pages[0] == stopByte
			for at := 1; at < size; at += 4096 {
				pages[at]++
			}
			err = syscall.FcntlFlock(uintptr(fd), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_UNLCK})
		}
		if err != nil && err != syscall.EINTR {
			return err
		}
	}
	return nil
}

// An unlock waits for the WRITE of its pages. A daemon that leaves must still answer that.
func TestRestartWhileAnUnlockWritesPagesBack(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	const programs = 8
	m := localcluster.Start(t, localcluster.Options{Machines: 1}).Machines[0]
	var all []*program
	for n := range programs {
		p := leaveDirtyPage(t, m, fmt.Sprint("counter", n))
		p.send("count db")
		all = append(all, p)
	}
	m.Signal(syscall.SIGHUP)
	if !m.Exited(callLimit) {
		t.Fatal("the daemon does not leave")
	}
	m.Start()
	for _, p := range all {
		stopper := start(t, "stopper", p.dir, "")
		stopper.gets("ok", "open db", "mmap db", "fcntl db", "stop db", "unlock db")
		if answer := p.answer(); answer != "ok" {
			t.Errorf("%s: %s", p.name, answer)
		}
	}
}
