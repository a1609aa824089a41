package mounts

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/fuse/holder"
)

// Keep gives the holder a copy of a socket. It starts the holder if no mount has done so yet.
func (m *Table) Keep(name string, c syscall.Conn) error {
	client := m.outliving.started(m.life)
	if client == nil {
		return errors.New("there is no holder")
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var copied int // the socket's own File method would make it blocking
	if failed := raw.Control(func(fd uintptr) { copied, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) }); failed != nil || err != nil {
		return errors.Join(failed, err)
	}
	file := os.NewFile(uintptr(copied), name)
	defer file.Close()
	return client.Hold(holder.KeptPrefix+name, 0, file)
}

// Drop undoes Keep.
func (m *Table) Drop(name string) {
	if client := m.outliving.client(); client != nil {
		_ = client.Drop(holder.KeptPrefix + name) // a holder that does not answer is replaced
	}
}

// Away tells the holder that this daemon has stopped serving what it gave to Keep.
func (m *Table) Away() {
	if client := m.outliving.client(); client != nil {
		_ = client.Away() // then the socket only waits for the next daemon
	}
}

// Kept returns what the last daemon gave to Keep, by name. Call it once, after Expect.
func (m *Table) Kept() map[string]*os.File { return m.outliving.kept }
