//go:build linux && !desk

// This file connects a process to a link. The process sees the end of its input only if the caller
// has sent that, so half a dump never looks whole. The exit code follows all of the output.

package remote

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/creack/pty"
	"golang.org/x/sys/unix"
)

// drainDeadline is how long output is awaited from processes that the command has left behind.
const drainDeadline = 2 * time.Second

// process has the daemon's ends of a command's streams.
type process struct {
	cmd     *exec.Cmd
	input   *os.File
	outputs map[byte]*os.File // by the kind of their frames
	files   []*os.File        // both ends of all
	theirs  []*os.File
	exited  atomic.Bool
}

func (h *Host) run(ctx context.Context, l *link, c Command) (code int, _ error) {
	e, err := h.entrance(ctx, c)
	if err != nil {
		return 0, err
	}
	p := &process{cmd: e.command(ctx, h.Systemd), outputs: map[byte]*os.File{}}
	defer func() { closeAll(p.files) }()
	if c.Terminal != nil {
		err = p.openTerminal(*c.Terminal)
	} else {
		err = p.openPipes()
	}
	if err != nil {
		return 0, err
	}
	for _, f := range p.theirs {
		if e.user != nil {
			_ = f.Chown(int(e.user.Uid), -1) // else only opening /dev/stdout fails
		}
	}
	if err := p.cmd.Start(); err != nil {
		return 0, err
	}
	closeAll(p.theirs)
	_ = l.send(frameAccepted, nil) // else ctx ends
	go p.feed(l)
	return p.wait(ctx, l)
}

func closeAll(files []*os.File) {
	for _, f := range files {
		_ = f.Close() // they buffer nothing, and some are closed already
	}
}

func (p *process) openPipes() error {
	for range 3 {
		r, w, err := os.Pipe()
		if err != nil {
			return err
		}
		p.files = append(p.files, r, w)
	}
	p.cmd.Stdin, p.input = p.files[0], p.files[1]
	p.outputs[frameData], p.cmd.Stdout = p.files[2], p.files[3]
	p.outputs[frameErrors], p.cmd.Stderr = p.files[4], p.files[5]
	p.theirs = []*os.File{p.files[0], p.files[3], p.files[5]}
	return nil
}

func (p *process) openTerminal(w Window) error {
	blocking, tty, err := pty.Open()
	if err != nil {
		return err
	}
	defer blocking.Close()
	p.files = []*os.File{tty}
	p.theirs = []*os.File{tty}
	// Only a non-blocking descriptor lets Close and deadlines interrupt reads and writes.
	fd, err := unix.FcntlInt(blocking.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return err
	}
	err = unix.SetNonblock(fd, true)
	p.input = os.NewFile(uintptr(fd), "pty")
	p.files = append(p.files, p.input)
	p.outputs[frameData] = p.input
	p.cmd.Stdin, p.cmd.Stdout, p.cmd.Stderr = tty, tty, tty
	p.cmd.SysProcAttr.Setctty = true
	p.resize(w)
	return err
}

// resize fails only for a pipe, or when the command is over.
func (p *process) resize(w Window) {
	raw, err := p.input.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) {
		_ = unix.IoctlSetWinsize(int(fd), unix.TIOCSWINSZ, &unix.Winsize{Col: w.Columns, Row: w.Rows})
	})
}

// feed returns when the link ends, or when the command takes no more.
func (p *process) feed(l *link) {
	for {
		f, err := l.receive()
		var w Window
		switch {
		case err != nil:
		case f.kind == frameData:
			_, err = p.input.Write(f.body)
		case f.kind == frameEndOfInput && !p.cmd.SysProcAttr.Setctty:
			err = p.input.Close()
		case f.kind == frameResize && json.Unmarshal(f.body, &w) == nil:
			p.resize(w)
		}
		if err != nil {
			return
		}
	}
}

// wait returns the exit code as a shell reports it.
func (p *process) wait(ctx context.Context, l *link) (int, error) {
	var copies sync.WaitGroup
	for kind, from := range p.outputs {
		copies.Go(func() { p.drain(stream{l, kind}, from) })
	}
	err := p.cmd.Wait()
	p.exited.Store(true)
	for _, from := range p.outputs {
		_ = from.SetReadDeadline(time.Now().Add(drainDeadline)) // all can have one
	}
	defer context.AfterFunc(ctx, func() { closeAll(p.files) })()
	copies.Wait()
	_ = p.cmd.Cancel() // for what it has left behind
	if ctx.Err() != nil || p.cmd.ProcessState == nil {
		return 0, errors.Join(context.Cause(ctx), err)
	}
	if status := p.cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signaled() {
		return 128 + int(status.Signal()), nil
	}
	return p.cmd.ProcessState.ExitCode(), nil
}

// drain renews its deadline, so that a slow caller loses nothing.
func (p *process) drain(to io.Writer, from *os.File) {
	buf := make([]byte, frameBytes)
	for {
		if p.exited.Load() {
			_ = from.SetReadDeadline(time.Now().Add(drainDeadline)) // the read tells of a closed one
		}
		n, unread := from.Read(buf)
		_, unwritten := to.Write(buf[:n])
		if unread != nil || unwritten != nil {
			return
		}
	}
}
