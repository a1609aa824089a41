package inotify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	startDeadline = 30 * time.Second
	// stepDeadline bounds a step, which waits for the locks of programs.
	stepDeadline = 5 * time.Second
	exitDeadline = 2 * time.Second
)

// Marks tell the requests of helpers from those of programs. A helper can outlive its daemon, in
// the middle of a call. So it holds a lock on one byte of a file that the next daemon has too: the
// byte whose offset is the ID of its thread. Marks are safe for concurrent use, but only one
// goroutine may start helpers.
type Marks struct {
	file    *os.File
	threads atomic.Pointer[[]uint32] // that may be helpers
}

// NewMarks finds the helpers of earlier daemons in file.
func NewMarks(file *os.File) *Marks {
	m := &Marks{file: file}
	threads := m.locked(1, 1<<32)
	m.threads.Store(&threads)
	return m
}

// locked lists the locked bytes from start to before end. In doubt, it includes start.
func (m *Marks) locked(start, end int64) []uint32 {
	if start >= end {
		return nil
	}
	l := unix.Flock_t{Type: unix.F_WRLCK, Start: start, Len: end - start}
	if err := unix.FcntlFlock(m.file.Fd(), unix.F_OFD_GETLK, &l); err != nil {
		return []uint32{uint32(start)}
	}
	if l.Type == unix.F_UNLCK {
		return nil
	}
	at := max(l.Start, start)
	return slices.Concat(m.locked(start, at), []uint32{uint32(at)}, m.locked(at+1, end))
}

// Has reports whether a request's thread belongs to a helper, of this daemon or an earlier one.
func (m *Marks) Has(thread uint32) bool {
	return slices.Contains(*m.threads.Load(), thread) && len(m.locked(int64(thread), int64(thread)+1)) > 0
}

// Helper is the process that makes the system calls. A thread of the daemon cannot: if the daemon
// were killed, no signal would end its wait for the reply, and no other daemon could start.
type Helper struct {
	Thread uint32

	cmd      *exec.Cmd
	in, out  *os.File
	replies  *json.Decoder
	finished chan struct{}
}

// ErrHelper means that a helper has ended or hangs, and must be stopped.
var ErrHelper = errors.New("the helper does not answer")

// Start runs cmd, which must call Serve. The helper is marked before it gets any step.
func (m *Marks) Start(ctx context.Context, cmd *exec.Cmd, target Target) (*Helper, error) {
	// Opened anew, since the lock belongs to the open file and must end with the helper.
	mark, err := os.Open(proc.Self.FD(int(m.file.Fd())))
	if err != nil {
		return nil, err
	}
	defer mark.Close()
	h, err := launch(cmd, mark)
	if err != nil {
		return nil, err
	}
	thread, err := h.exchange(ctx, target, startDeadline)
	if err == nil {
		err = unix.FcntlFlock(mark.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_RDLCK, Start: int64(thread), Len: 1})
	}
	h.Thread = uint32(thread)
	threads := append(slices.DeleteFunc(slices.Clone(*m.threads.Load()), func(t uint32) bool { return !m.Has(t) }), h.Thread)
	m.threads.Store(&threads)
	if _ = mark.Close(); err == nil && !m.Has(h.Thread) { // only the helper has it now
		err = errors.New("the helper has not kept its mark")
	}
	if err != nil {
		h.Stop()
		return nil, err
	}
	return h, nil
}

func launch(cmd *exec.Cmd, mark *os.File) (*Helper, error) {
	stdin, in, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer stdin.Close()
	out, stdout, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, in.Close())
	}
	defer stdout.Close()
	cmd.Stdin, cmd.Stdout, cmd.ExtraFiles, cmd.Dir = stdin, stdout, []*os.File{mark}, "/"
	if err := cmd.Start(); err != nil {
		return nil, errors.Join(err, in.Close(), out.Close())
	}
	h := &Helper{cmd: cmd, in: in, out: out, replies: json.NewDecoder(out), finished: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // the next step fails
		close(h.finished)
	}()
	return h, nil
}

func (h *Helper) exchange(ctx context.Context, message any, deadline time.Duration) (reply int, err error) {
	expire := func(at time.Time) { _, _ = h.in.SetDeadline(at), h.out.SetDeadline(at) } // pipes have deadlines
	expire(time.Now().Add(deadline))
	defer context.AfterFunc(ctx, func() { expire(time.Now()) })()
	if err = json.NewEncoder(h.in).Encode(message); err == nil {
		err = h.replies.Decode(&reply)
	}
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrHelper, err)
	}
	return reply, nil
}

// Do has a step made. It returns nil, the call's errno, or ErrHelper.
func (h *Helper) Do(ctx context.Context, s Step) error {
	errno, err := h.exchange(ctx, s, stepDeadline)
	if err == nil && errno != 0 {
		return unix.Errno(errno)
	}
	return err
}

// Ended reports whether the process has exited, as it does when it is idle.
func (h *Helper) Ended() bool { return wait.Over(h.finished) }

// Stop kills the helper. If it is still in a call after exitDeadline, it stays marked.
func (h *Helper) Stop() {
	_, _, _ = h.cmd.Process.Kill(), h.in.Close(), h.out.Close() // it may have ended
	select {
	case <-h.finished:
	case <-time.After(exitDeadline):
	}
}
