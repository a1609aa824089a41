package localcluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Standby is a machine's next daemon, forked ahead of time. A test with files open on a mount
// cannot fork while no daemon serves it: the child closes those files, and waits for a daemon.
type Standby struct {
	m       *Machine
	process *Process
	begin   *os.File
	notices net.PacketConn // what the daemon would tell systemd
}

// Standby prepares a daemon. One that is never launched ends with the test.
func (m *Machine) Standby() *Standby {
	c := m.Colony
	c.T.Helper()
	socket := filepath.Join(c.Dir, fmt.Sprint(m.Name, "-notify-", len(m.groups)))
	notices, err1 := net.ListenPacket("unixgram", socket)
	awaited, begin, err2 := os.Pipe()
	forked, told, err3 := os.Pipe()
	c.Must(errors.Join(err1, err2, err3))
	c.T.Cleanup(func() { begin.Close(); notices.Close() })
	defer forked.Close()
	cmd := m.Command(context.Background(), "sh", slices.Concat(
		[]string{"-c", `echo >&3; exec 3>&-; read -r _ && exec "$@"`, "standby"}, m.Enter, []string{m.Program, "serve", "--dir", m.Dir})...)
	cmd.Stdin, cmd.ExtraFiles, cmd.Env = awaited, []*os.File{told}, append(os.Environ(), noDocker, "NOTIFY_SOCKET="+socket)
	s := &Standby{m, m.Spawn(cmd, m.Log), begin, notices}
	c.Must(errors.Join(awaited.Close(), told.Close(), forked.SetReadDeadline(time.Now().Add(startLimit))))
	_, err := forked.Read(make([]byte, 1))
	c.Must(err)
	return s
}

// Launch makes it the machine's daemon, and returns at once.
func (s *Standby) Launch() {
	s.m.daemon = s.process
	_, err := fmt.Fprintln(s.begin)
	s.m.Colony.Must(errors.Join(err, s.begin.Close()))
}

// Start launches it, and waits until it serves its mounts.
func (s *Standby) Start() {
	c := s.m.Colony
	c.T.Helper()
	s.Launch()
	defer s.notices.Close()
	notice := make([]byte, 4096)
	for began := time.Now(); time.Since(began) < startLimit && s.m.Running(); {
		c.Must(s.notices.SetReadDeadline(time.Now().Add(time.Second)))
		if n, _, _ := s.notices.ReadFrom(notice); strings.Contains(string(notice[:n]), "READY=1") {
			return
		}
	}
	c.T.Fatalf("the daemon of %s has ended, or is not ready after %s", s.m.Name, startLimit)
}
