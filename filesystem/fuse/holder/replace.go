package holder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// replaceAfter is the pause before a dead holder is replaced. If someone is killing all of the
	// node's processes, the daemon dies within that time too.
	replaceAfter = time.Second
	// replaceAgain is the pause after a start that failed.
	replaceAgain = 30 * time.Second
)

// spare is the state that a new holder needs to replace a dead one.
type spare struct {
	held  map[string]copied
	serve *message // the last doServe; nil if none was sent

	begin func(context.Context) error // starts a holder; nil if a dead one is not replaced
	log   *slog.Logger
	watch *os.File // a copy of the socket, to wait for its hangup
}

// copied is the daemon's own copy of a held descriptor.
type copied struct {
	fd         int
	connection uint32
}

func (s *spare) note(m message, file *os.File) {
	switch m.Do {
	case doHold:
		s.add(m, file)
	case doDrop:
		s.drop(m.Name)
	case doServe:
		s.serve = &m
	}
}

func (s *spare) add(m message, file *os.File) {
	s.drop(m.Name)
	// If this fails, a new holder lacks the descriptor, and the next daemon ends the mount.
	if fd, err := unix.FcntlInt(file.Fd(), unix.F_DUPFD_CLOEXEC, 0); err == nil {
		s.held[m.Name] = copied{fd, m.Connection}
	}
}

func (s *spare) drop(name string) {
	if c, ok := s.held[name]; ok {
		_ = unix.Close(c.fd) // nothing is buffered
		delete(s.held, name)
	}
}

func (s *spare) close() {
	for name := range s.held {
		s.drop(name)
	}
	_ = s.watch.Close() // it may be nil
}

// handTo gives everything to a new holder.
func (s *spare) handTo(conn *net.UnixConn) error {
	for name, c := range s.held {
		fd, err := unix.FcntlInt(uintptr(c.fd), unix.F_DUPFD_CLOEXEC, 0)
		if err != nil {
			return err
		}
		file := os.NewFile(uintptr(fd), name)
		_, err = exchange(conn, message{Do: doHold, Name: name, Connection: c.connection}, file, nil)
		if err := errors.Join(err, file.Close()); err != nil {
			return err
		}
	}
	// During a takeover, the dead holder had this from the earlier daemon.
	_, err := exchange(conn, *cmp.Or(s.serve, &message{Do: doServe, Outlive: true}), nil, nil)
	return err
}

// KeepAlive calls begin to replace the holder whenever it dies, until Close. Otherwise the mounts
// would silently end with this daemon.
func (c *Client) KeepAlive(begin func(context.Context) error, log *slog.Logger) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.spare.begin, c.spare.log = begin, log
	c.watch()
}

// watch waits in the background for the present holder to die. c.mu is held.
func (c *Client) watch() {
	_ = c.spare.watch.Close() // it may be nil
	socket, err := c.conn.File()
	if err != nil {
		return // the next request detects a dead holder
	}
	c.spare.watch = socket
	go func() {
		raw, err := socket.SyscallConn()
		if err != nil || raw.Read(hungUp) != nil {
			return
		}
		for pause := replaceAfter; ; pause = replaceAgain {
			<-time.After(pause)
			c.mu.Lock()
			err := c.replaceDead()
			c.mu.Unlock()
			if err == nil {
				return
			}
			c.spare.log.Warn("the mounts will end with the daemon", "error", err)
		}
	}()
}

func hungUp(fd uintptr) bool {
	p := []unix.PollFd{{Fd: int32(fd)}}
	for {
		if _, err := unix.Poll(p, 0); err != unix.EINTR {
			return p[0].Revents&unix.POLLHUP != 0
		}
	}
}

// replaceDead starts another holder if the present one has died. c.mu is held.
func (c *Client) replaceDead() error {
	if c.closed || c.spare.begin == nil {
		return nil
	}
	raw, err := c.conn.SyscallConn()
	if err != nil {
		return err
	}
	dead := false
	if err := raw.Control(func(fd uintptr) { dead = hungUp(fd) }); err != nil || !dead {
		return err
	}
	next, err := Start(context.Background(), c.dir, c.spare.begin)
	if err != nil {
		return fmt.Errorf("the holder has died, and no other starts: %w", err)
	}
	next.spare.close()
	if err := c.spare.handTo(next.conn); err != nil {
		return errors.Join(err, next.conn.Close())
	}
	_ = c.conn.Close() // its other end is gone
	c.conn = next.conn
	c.watch()
	c.spare.log.Warn("the holder has died; a new one has the mounts")
	return nil
}
