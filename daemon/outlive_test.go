package daemon

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// endDeadline bounds the end of a daemon, which may wait 20 s for a quorum.
const endDeadline = 2 * time.Minute

// process is a daemon with a mount, which is ended and started again.
type process struct {
	t     *testing.T
	m     *localcluster.Machine
	path  string
	next  *localcluster.Standby
	ended *localcluster.Process // the last one that was told to
}

// newProcesses starts a colony of n daemons. Each has its own copy of the program.
func newProcesses(t *testing.T, n int, configure func(*config.Config)) (all []*process) {
	t.Helper()
	needMounts(t)
	c := localcluster.Start(t, localcluster.Options{Machines: n, Capacity: "8GiB", Prepare: func(m *localcluster.Machine) {
		if configure != nil {
			m.Configure(configure)
		}
		m.Colony.Must(localcluster.Run("cp", m.Program, m.Dir+"-program"))
		m.Program = m.Dir + "-program"
	}})
	for _, m := range c.Machines {
		p := &process{t: t, m: m, path: m.Mount, next: m.Standby()}
		t.Cleanup(func() { p.end(syscall.SIGTERM) })
		all = append(all, p)
	}
	return all
}

// start returns when the mount is served.
func (p *process) start() {
	p.t.Helper()
	p.next.Start()
	p.next = p.m.Standby()
}

// killTwice kills the daemon, and its successor a while after that has started.
func (p *process) killTwice(after time.Duration) {
	p.t.Helper()
	doomed := p.m.Standby()
	p.end(syscall.SIGKILL)
	doomed.Launch()
	<-time.After(after)
	p.end(syscall.SIGKILL)
}

func (p *process) end(how syscall.Signal) {
	p.t.Helper()
	if p.ended == p.m.Daemon() {
		return
	}
	p.ended = p.m.Daemon()
	if !p.m.Running() {
		p.t.Errorf("the daemon has ended by itself with %v", p.ended.Cmd.ProcessState)
		return
	}
	if p.m.Signal(how); !p.m.Exited(endDeadline) {
		p.t.Fatalf("the daemon does not end: %v", how)
	}
	if state := p.ended.Cmd.ProcessState; !state.Success() && how != syscall.SIGKILL {
		p.t.Errorf("the daemon ends with %v", state)
	}
}

// use has programs' things open on the mount; check tells what is wrong with them.
type use struct {
	p       *process
	file    *os.File
	deleted *os.File
	dir     *os.File
	written strings.Builder
}

func (p *process) use() *use {
	p.t.Helper()
	u := &use{p: p}
	open := func(name string, flags int) *os.File {
		fd, err := unix.Open(filepath.Join(p.path, name), flags|unix.O_CLOEXEC, 0o644)
		if err != nil {
			p.t.Fatal(err)
		}
		f := os.NewFile(uintptr(fd), name)
		p.t.Cleanup(func() { f.Close() })
		return f
	}
	u.file, u.deleted, u.dir = open("log", unix.O_CREAT|unix.O_RDWR), open("deleted", unix.O_CREAT|unix.O_RDWR), open(".", unix.O_RDONLY|unix.O_DIRECTORY)
	lock := unix.Flock_t{Type: unix.F_WRLCK, Start: 10, Len: 5}
	_, err := u.deleted.WriteString("still there")
	err = errors.Join(err, os.Remove(filepath.Join(p.path, "deleted")), unix.Flock(int(u.file.Fd()), unix.LOCK_EX), unix.FcntlFlock(u.file.Fd(), unix.F_SETLK, &lock))
	if err != nil {
		p.t.Fatal(err)
	}
	return u
}

func (u *use) write(text string) {
	u.p.t.Helper()
	u.written.WriteString(text)
	if _, err := u.file.WriteString(text); err != nil {
		u.p.t.Fatal(err)
	}
}

// check looks with the eyes of another program, too.
func (u *use) check(after string) {
	t := u.p.t
	t.Helper()
	raw := make([]byte, u.written.Len()+10)
	if n, _ := u.file.ReadAt(raw, 0); string(raw[:n]) != u.written.String() {
		t.Fatalf("after %s the open file has %d bytes, and not the %d that were written", after, n, u.written.Len())
	}
	if n, err := u.deleted.ReadAt(raw, 0); string(raw[:n]) != "still there" {
		t.Fatalf("after %s the deleted file says %q, %v", after, raw[:n], err)
	}
	if names, err := u.dir.Readdirnames(0); err != nil || !slices.Contains(names, "log") || slices.Contains(names, "deleted") {
		t.Fatalf("after %s the open directory has %v, %v", after, names, err)
	}
	if _, err := u.dir.Seek(0, 0); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("flock", "--nonblock", filepath.Join(u.p.path, "log"), "true").CombinedOutput()
	if err == nil {
		t.Fatalf("after %s another program gets the lock: %s", after, out)
	}
	lock := unix.Flock_t{Type: unix.F_WRLCK, Len: 100}
	if err := unix.FcntlFlock(u.file.Fd(), unix.F_OFD_GETLK, &lock); err != nil || lock.Type != unix.F_WRLCK || lock.Start != 10 {
		t.Fatalf("after %s the range is locked by %+v, %v", after, lock, err)
	}
}

// A daemon that leaves its mounts to the next one takes nothing from its programs: they wait, and
// go on.
func TestMountsOutliveARestart(t *testing.T) {
	t.Run("left", func(t *testing.T) { outliveRestarts(t, newProcesses(t, 1, nil)[0], syscall.SIGHUP) })
	t.Run("killed", func(t *testing.T) {
		withoutEffect := func(c *config.Config) { c.FUSETransport = "uring-direct" }
		outliveRestarts(t, newProcesses(t, 1, withoutEffect)[0], syscall.SIGKILL)
	})
}

// waitForLock starts a program that waits for a lock. The result releases the lock and checks that
// the program gets it.
func (p *process) waitForLock() (release func()) {
	f, err := open(p.path+"/wanted", unix.O_CREAT|unix.O_RDWR)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { f.Close() })
	waiter := exec.Command("flock", f.Name(), "test", "-e", p.path+"/released")
	if err := errors.Join(unix.Flock(int(f.Fd()), unix.LOCK_EX), waiter.Start()); err != nil {
		p.t.Fatal(err)
	}
	return func() {
		if err := errors.Join(os.Mkdir(p.path+"/released", 0o755), unix.Flock(int(f.Fd()), unix.LOCK_UN), waiter.Wait()); err != nil {
			p.t.Errorf("the program that waited for a lock: %v", err)
		}
	}
}

func outliveRestarts(t *testing.T, p *process, how syscall.Signal) {
	u, release := p.use(), p.waitForLock()
	finish := p.work(copiedFiles(), logs(), files(), editor())
	u.write("first\n")
	u.check("the start")
	for n := range kills() {
		write := make(chan error, 1)
		p.end(how)
		go func() { // while nobody serves
			_, err := u.file.WriteString("meanwhile\n")
			write <- err
		}()
		select {
		case err := <-write:
			t.Fatal("a write without a daemon returned", err)
		case <-time.After(100 * time.Millisecond):
		}
		p.start()
		if err := <-write; err != nil {
			t.Fatal(err)
		}
		u.written.WriteString("meanwhile\n")
		u.check(fmt.Sprint("restart ", n+1))
	}
	release()
	finish(p.path)
	p.end(syscall.SIGTERM) // for good
	if _, err := u.file.WriteString("x"); !errors.Is(err, unix.ENOTCONN) {
		t.Errorf("without a daemon to come a write is %v", err)
	}
	p.start()
	if out, err := exec.Command("flock", "--nonblock", filepath.Join(p.path, "log"), "true").CombinedOutput(); err != nil {
		t.Errorf("a lock of a mount that has ended is still there: %s", out)
	}
}
