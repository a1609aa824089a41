package terminal

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/creack/pty"
	"golang.org/x/sys/unix"
)

// hangupDeadline is how long a shell has between SIGHUP and SIGKILL.
const hangupDeadline = 2 * time.Second

// account is a system user.
type account struct {
	name, home, shell string
	credential        *syscall.Credential // nil for the gateway's own user
}

func lookUp(name string) (*account, error) {
	u, err := user.Lookup(name)
	if err != nil {
		return nil, fmt.Errorf("the terminal needs a user of this machine: %w", err)
	}
	a := &account{name: name, home: u.HomeDir, shell: "/bin/sh"}
	passwd, err := os.ReadFile("/etc/passwd") // os/user does not tell the shell
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(passwd)) {
		if fields := strings.Split(strings.TrimSpace(line), ":"); len(fields) == 7 && fields[0] == name {
			a.shell = cmp.Or(fields[6], a.shell)
		}
	}
	if u.Uid == strconv.Itoa(os.Geteuid()) {
		return a, nil
	}
	if os.Geteuid() != 0 {
		return nil, fmt.Errorf("a terminal as %s needs a gateway that runs as root or as %[1]s", name)
	}
	groups, err := u.GroupIds()
	if err != nil {
		return nil, err
	}
	var ids []uint32
	for _, text := range append([]string{u.Uid, u.Gid}, groups...) {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return nil, err
		}
		ids = append(ids, uint32(id))
	}
	a.credential = &syscall.Credential{Uid: ids[0], Gid: ids[1], Groups: ids[2:]}
	return a, nil
}

// shell is a login shell on a pseudoterminal.
type shell struct {
	cmd    *exec.Cmd
	pty    *os.File
	exited chan struct{}
}

func (a *account) start() (*shell, error) {
	blocking, tty, err := pty.Open()
	if err != nil {
		return nil, err
	}
	defer blocking.Close()
	defer tty.Close()
	if a.credential != nil {
		if err := tty.Chown(int(a.credential.Uid), -1); err != nil {
			return nil, err
		}
	}
	// Only a non-blocking descriptor lets Close and deadlines interrupt reads and writes.
	fd, err := unix.FcntlInt(blocking.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	err = unix.SetNonblock(fd, true)
	s := &shell{pty: os.NewFile(uintptr(fd), "pty"), exited: make(chan struct{}), cmd: a.command(tty)}
	if err == nil {
		err = s.cmd.Start()
	}
	if err != nil {
		s.pty.Close()
		return nil, err
	}
	go func() {
		s.cmd.Wait()
		close(s.exited)
	}()
	return s, nil
}

// command passes none of the gateway's environment on: it may hold secrets.
func (a *account) command(tty *os.File) *exec.Cmd {
	dir := a.home
	if _, err := os.Stat(dir); err != nil {
		dir = "/"
	}
	return &exec.Cmd{
		Path: a.shell, Args: []string{"-" + filepath.Base(a.shell)}, Dir: dir, Stdin: tty, Stdout: tty, Stderr: tty,
		Env: []string{
			"HOME=" + a.home, "USER=" + a.name, "LOGNAME=" + a.name, "SHELL=" + a.shell, "TERM=xterm-256color", "LANG=C.UTF-8",
			"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
		},
		SysProcAttr: &syscall.SysProcAttr{Setsid: true, Setctty: true, Credential: a.credential},
	}
}

// resize fails only when the session is over.
func (s *shell) resize(cols, rows uint16) {
	raw, err := s.pty.SyscallConn()
	if err == nil {
		raw.Control(func(fd uintptr) { unix.IoctlSetWinsize(int(fd), unix.TIOCSWINSZ, &unix.Winsize{Col: cols, Row: rows}) })
	}
}

// hangUp ends the shell as a lost ssh connection does: what runs under nohup or tmux goes on.
func (s *shell) hangUp() {
	s.pty.Close()
	select {
	case <-s.exited:
	case <-time.After(hangupDeadline):
		s.cmd.Process.Kill()
	}
}

// gather is how long output is collected. A terminal gives 4 KiB a read at most, and each message
// costs the browser more than its bytes do.
const gather = 2 * time.Millisecond

// read waits for output and returns its length, 0 at the end.
func (s *shell) read(buf []byte) int {
	s.pty.SetReadDeadline(time.Time{})
	n, err := s.pty.Read(buf)
	if err != nil {
		return 0
	}
	s.pty.SetReadDeadline(time.Now().Add(gather))
	more, _ := io.ReadFull(s.pty, buf[n:]) // the next read meets a real error again
	return n + more
}
