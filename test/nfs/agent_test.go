package nfs

import (
	"context"
	"fmt"
	"net"
	"net/rpc"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Agent does what a test asks of a machine: of this one, or of the client.
type Agent struct {
	files sync.Map // path: descriptor, kept for its locks
}

func serveAgent(c net.Conn) {
	s := rpc.NewServer()
	s.Register(new(Agent))
	s.ServeConn(c)
}

func runAgent() error {
	c, err := net.Dial("tcp", agentAt)
	if err == nil {
		serveAgent(c)
	}
	return err
}

const scriptDeadline = 30 * time.Minute

func (*Agent) Shell(script string, out *string) error {
	ctx, cancel := context.WithTimeout(context.Background(), scriptDeadline)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", script)
	cmd.WaitDelay = time.Second
	text, err := cmd.CombinedOutput()
	if *out = strings.TrimSpace(string(text)); err != nil {
		return fmt.Errorf("%s: %w\n%s", script, err, text)
	}
	return nil
}

// LockRequest is for a write lock on ten bytes.
type LockRequest struct {
	Path  string
	Start int64
	Wait  bool
}

func (a *Agent) Lock(r LockRequest, granted *bool) (err error) {
	fd, ok := a.files.Load(r.Path)
	if !ok {
		if fd, err = unix.Open(r.Path, unix.O_RDWR|unix.O_CLOEXEC, 0); err != nil {
			return err
		}
		a.files.Store(r.Path, fd)
	}
	cmd := unix.F_SETLK
	if r.Wait {
		cmd = unix.F_SETLKW
	}
	for err = unix.EINTR; err == unix.EINTR; {
		err = unix.FcntlFlock(uintptr(fd.(int)), cmd, &unix.Flock_t{Type: unix.F_WRLCK, Start: r.Start, Len: 10})
	}
	if *granted = err == nil; err == unix.EAGAIN {
		return nil
	}
	return err
}

func (a *Agent) Unlock(path string, _ *bool) error {
	fd, ok := a.files.LoadAndDelete(path)
	if !ok {
		return os.ErrClosed
	}
	return unix.Close(fd.(int))
}

// machine is the test's side of an Agent. Paths are relative to dir.
type machine struct {
	*rpc.Client
	dir string
}

func localMachine(t *testing.T, dir string) *machine {
	a, b := net.Pipe()
	go serveAgent(b)
	t.Cleanup(func() { a.Close() })
	return &machine{rpc.NewClient(a), dir}
}

func (m *machine) try(format string, args ...any) (out string, err error) {
	err = m.Call("Agent.Shell", "cd "+m.dir+"; "+fmt.Sprintf(format, args...), &out)
	return out, err
}

func (m *machine) sh(t *testing.T, format string, args ...any) string {
	t.Helper()
	out, err := m.try(format, args...)
	must(t, err)
	return out
}

// fails runs a script that must fail with a message.
func (m *machine) fails(t *testing.T, message, script string) {
	t.Helper()
	if out, err := m.try("%s", script); err == nil || !strings.Contains(err.Error(), message) {
		t.Errorf("%s: %q, %v; want %q", script, out, err, message)
	}
}

// background starts a script and returns a function that waits for it.
func (m *machine) background(t *testing.T, script string) func() {
	call := m.Go("Agent.Shell", "cd "+m.dir+"; "+script, new(string), nil)
	return func() {
		t.Helper()
		must(t, (<-call.Done).Error)
	}
}

func (m *machine) tryLock(t *testing.T, path string, start int64) (granted bool) {
	t.Helper()
	must(t, m.Call("Agent.Lock", LockRequest{Path: filepath.Join(m.dir, path), Start: start}, &granted))
	return granted
}

func (m *machine) lock(t *testing.T, path string, start int64, want bool) {
	t.Helper()
	if got := m.tryLock(t, path, start); got != want {
		t.Errorf("lock on %s at %d: granted %v, want %v", path, start, got, want)
	}
}

func (m *machine) unlock(t *testing.T, path string) {
	t.Helper()
	must(t, m.Call("Agent.Unlock", filepath.Join(m.dir, path), new(bool)))
}
