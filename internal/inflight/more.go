package inflight

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// More announces whether further bytes of the response follow the next writes. While they do, the
// kernel joins TLS records into full segments, which takes no buffer here. If the origin stalls,
// the kernel sends what it holds after about 200 ms.
func (c *Conn) More(follows bool) { c.more.Store(follows) }

// send writes p, with MSG_MORE if more was announced.
func (c *Conn) send(p []byte) (int, error) {
	if !c.more.Load() || c.raw == nil {
		return c.Conn.Write(p)
	}
	sent := 0
	// Whatever does not go at once, for any reason, is left to Write, which waits or reports why.
	_ = c.raw.Write(func(fd uintptr) bool {
		sent, _ = unix.SendmsgN(int(fd), p, nil, nil, unix.MSG_MORE|unix.MSG_NOSIGNAL)
		return true
	})
	if sent == len(p) {
		return sent, nil
	}
	n, err := c.Conn.Write(p[sent:])
	return sent + n, err
}

// rawOf returns the socket of c, or nil if a wrapper hides it.
func rawOf(c net.Conn) syscall.RawConn {
	if socket, ok := c.(syscall.Conn); ok {
		if raw, err := socket.SyscallConn(); err == nil {
			return raw
		}
	}
	return nil
}
