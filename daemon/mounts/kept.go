package mounts

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/fuse/holder"
)

// Keep gives the holder a copy of a socket. It starts the holder if no mount has done so yet.
func (m *Table) Keep(name string, c syscall.Conn) error {
	var client *holder.Client
	for _, o := range m.holders() {
		client = cmp.Or(o.started(m.life), client)
	}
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
	for _, o := range m.holders() {
		if client := o.client(); client != nil {
			_ = client.Drop(holder.KeptPrefix + name) // a holder that does not answer is replaced
		}
	}
}

// Away tells the holder that this daemon has stopped serving what it gave to Keep.
func Away(m *Table) {
	for _, o := range m.holders() {
		if client := o.client(); client != nil {
			_ = client.Away() // an older holder only keeps
		}
	}
}

// Kept returns what the last daemon gave to Keep, by name. Call it once, after Expect.
func (m *Table) Kept() map[string]*os.File {
	all := map[string]*os.File{}
	for _, o := range m.holders() {
		maps.Copy(all, o.kept)
	}
	return all
}

// secondDir is the directory of the second holder, in that of the node.
const secondDir = "holder.2"

// NodeDir returns the directory of the node that a holder in dir serves.
func NodeDir(dir string) string {
	if filepath.Base(dir) == secondDir {
		return filepath.Dir(dir)
	}
	return dir
}

// findSecond provides for a second holder if the first is from 0.3.0 or older. That one cannot
// answer what it keeps, and that of 0.2.0 writes no notifications. Replacing it would leave the
// mounts without a holder for a moment.
func findSecond(m *Table) *outliving {
	dir := filepath.Join(m.o.Dir, secondDir)
	if m.o.Hold == nil || !m.outliving.mute && !holder.Listens(dir) {
		return nil
	}
	empty := New(m.life, Options{Dir: dir, Log: m.o.Log, Hold: func(ctx context.Context, dir string) error {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		return m.o.Hold(ctx, dir)
	}})
	empty.findLeft()
	empty.resumed()
	return &empty.outliving
}

// holders returns the mounts' holder, and then the second if there is one.
func (m *Table) holders() []*outliving {
	if m.second == nil {
		return []*outliving{&m.outliving}
	}
	return []*outliving{&m.outliving, m.second}
}
