//go:build linux && !desk

package uplink

import (
	"net"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Share makes a TCP connection leave room for others. Write to the result and close it, not c.
func Share(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	peer, ok := c.RemoteAddr().(*net.TCPAddr)
	if !ok || peer.IP.IsLoopback() {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	s := &socket{Conn: c, raw: raw}
	if s.useBBR() {
		return c
	}
	s.path = join(peer.AddrPort().Addr().Unmap(), s)
	return s
}

// socket is a connection without BBR.
type socket struct {
	net.Conn
	raw  syscall.RawConn
	path *path
}

// Write implements net.Conn.
func (s *socket) Write(p []byte) (int, error) {
	s.path.sending(len(p))
	return s.Conn.Write(p)
}

// Close implements net.Conn.
func (s *socket) Close() error {
	s.path.leave(s)
	return s.Conn.Close()
}

// SyscallConn implements syscall.Conn.
func (s *socket) SyscallConn() (syscall.RawConn, error) { return s.raw, nil }

// control does nothing on a closed socket.
func (s *socket) control(f func(fd int)) {
	_ = s.raw.Control(func(fd uintptr) { f(int(fd)) })
}

// useBBR needs CAP_NET_ADMIN, with which the kernel also loads the module, or an entry in
// net.ipv4.tcp_allowed_congestion_control.
func (s *socket) useBBR() (ok bool) {
	s.control(func(fd int) {
		name, _ := unix.GetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION) // then it is set
		ok = strings.HasPrefix(name, "bbr") || unix.SetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, "bbr") == nil
	})
	return ok
}

// limit sets the most bytes a second. It also holds for what the kernel has buffered already.
func (s *socket) limit(rate int) {
	s.control(func(fd int) {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_MAX_PACING_RATE, rate) // nothing else is left to try
	})
}

// state is what the kernel knows of a socket.
type state struct {
	arrived, flying int64 // bytes; arrived counts from the start
	waiting         bool  // it has more to send
	trip, leastTrip time.Duration
}

func (s *socket) state() (now state, ok bool) {
	s.control(func(fd int) {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil {
			return
		}
		segment := int64(info.Snd_mss)
		now = state{
			arrived:   int64(info.Bytes_acked) + segment*int64(info.Sacked),
			flying:    segment * (int64(info.Unacked+info.Retrans) - int64(info.Sacked+info.Lost)),
			waiting:   info.Notsent_bytes > 0,
			trip:      time.Duration(info.Rtt) * time.Microsecond,
			leastTrip: time.Duration(info.Min_rtt) * time.Microsecond,
		}
		ok = true
	})
	return now, ok
}
