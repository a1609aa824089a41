// This file connects to a server from the address Source, so that the server does not trust the
// connection as local. Source is neither in 127/8 nor on an interface. A daemon that cannot use it
// makes no connection.

package forward

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// Source is reserved for documentation (RFC 5737), so no network has it.
const Source = "198.51.100.77"

// SourceAdvice is what to do if Source cannot be used.
const SourceAdvice = "Give Honeyant CAP_NET_ADMIN there, or run at each boot: ip route add local " + Source + " dev lo"

var errNoSource = errors.New("it cannot add the local route for forwarded connections")

// Loopback is how a daemon reaches the programs on its machine. Simulated colonies replace it.
type Loopback interface {
	Listen(address string) (Listener, error)
	// Dial connects to a port of 127.0.0.1, from Source.
	Dial(ctx context.Context, port int) (Conn, error)
}

// Listener is a local port.
type Listener interface {
	Accept() (Conn, error)
	Addr() net.Addr
	Close() error
}

// Conn is a connection with a local program.
type Conn interface {
	net.Conn
	CloseWrite() error
	// Abort closes it with a reset.
	Abort()
	// TryWrite writes what it can without waiting. It leaves errors to Write.
	TryWrite(p []byte) int
	// HungUp reports whether the program has closed its side, even if unread bytes come first.
	HungUp() bool
	// Caller returns who has made a connection that a Listener has accepted.
	Caller() (Caller, error)
}

// TCP is the real Loopback.
type TCP struct{}

// Listen implements Loopback.
func (TCP) Listen(address string) (Listener, error) {
	l, err := net.Listen("tcp4", address)
	if err != nil {
		return nil, err
	}
	return tcpListener{l}, nil
}

type tcpListener struct{ net.Listener }

func (l tcpListener) Accept() (Conn, error) { return newTCPConn(l.Listener.Accept()) }

// Dial implements Loopback.
func (TCP) Dial(ctx context.Context, port int) (Conn, error) {
	return newTCPConn(dialFromSource(ctx, &net.TCPAddr{IP: net.ParseIP(Source)}, port))
}

// CheckSource fails if this machine could forward nothing to a service that it runs. It sends
// nothing.
func CheckSource(ctx context.Context) error {
	const anyPort = 9
	conn, err := dialFromSource(ctx, &net.UDPAddr{IP: net.ParseIP(Source)}, anyPort)
	if errors.Is(err, errNoSource) {
		return err
	}
	if err == nil {
		conn.Close()
	}
	return nil
}

// dialFromSource adds the route whenever that is missing, as after a reboot.
func dialFromSource(ctx context.Context, source net.Addr, port int) (net.Conn, error) {
	d := net.Dialer{LocalAddr: source, Control: choosePortLate}
	to := fmt.Sprint("127.0.0.1:", port)
	conn, err := d.DialContext(ctx, source.Network(), to)
	// With ip_nonlocal_bind, it is not the bind that fails.
	if !errors.Is(err, syscall.EADDRNOTAVAIL) && !errors.Is(err, syscall.ENETUNREACH) && !errors.Is(err, syscall.EINVAL) {
		return conn, err
	}
	if err := addLocalRoute(Source); err != nil {
		return nil, fmt.Errorf("%w: %w", errNoSource, err)
	}
	return d.DialContext(ctx, source.Network(), to)
}

// choosePortLate lets many short connections reuse the ports of those in TIME_WAIT.
func choosePortLate(_, _ string, raw syscall.RawConn) error {
	return raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1) // it works without
	})
}

// addLocalRoute is `ip route replace local ADDRESS dev lo`. That makes the address local, and yet
// no program finds it among the machine's addresses.
func addLocalRoute(address string) error {
	const loopbackIndex = 1 // in every network namespace
	request := struct {
		header      unix.NlMsghdr
		route       unix.RtMsg
		destination unix.RtAttr
		address     [4]byte
		device      unix.RtAttr
		index       uint32
	}{
		header:      unix.NlMsghdr{Type: unix.RTM_NEWROUTE, Flags: unix.NLM_F_REQUEST | unix.NLM_F_ACK | unix.NLM_F_CREATE | unix.NLM_F_REPLACE},
		route:       unix.RtMsg{Family: unix.AF_INET, Dst_len: 32, Table: unix.RT_TABLE_LOCAL, Protocol: unix.RTPROT_STATIC, Scope: unix.RT_SCOPE_HOST, Type: unix.RTN_LOCAL},
		destination: unix.RtAttr{Len: unix.SizeofRtAttr + 4, Type: unix.RTA_DST}, address: [4]byte(net.ParseIP(address).To4()),
		device: unix.RtAttr{Len: unix.SizeofRtAttr + 4, Type: unix.RTA_OIF}, index: loopbackIndex,
	}
	request.header.Len = uint32(binary.Size(request))
	_, err := askKernel(unix.NETLINK_ROUTE, request)
	return err
}

// askKernel sends one netlink message, and returns the answer.
func askKernel(protocol int, request any) ([]byte, error) {
	raw, err := binary.Append(nil, binary.NativeEndian, request)
	if err != nil {
		return nil, err
	}
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, protocol)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	if err := unix.Sendto(fd, raw, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return nil, err
	}
	reply := make([]byte, 1<<10)
	n, _, err := unix.Recvfrom(fd, reply, unix.MSG_DONTWAIT) // the kernel has answered already
	if err != nil {
		return nil, err
	}
	const kindOffset = 4
	code := int32(binary.NativeEndian.Uint32(reply[unix.SizeofNlMsghdr:]))
	if binary.NativeEndian.Uint16(reply[kindOffset:]) == unix.NLMSG_ERROR && code != 0 {
		return nil, syscall.Errno(-code)
	}
	return reply[:n], nil
}

type tcpConn struct {
	*net.TCPConn
	raw syscall.RawConn
}

func newTCPConn(conn net.Conn, err error) (Conn, error) {
	if err != nil {
		return nil, err
	}
	c := tcpConn{TCPConn: conn.(*net.TCPConn)}
	c.raw, err = c.SyscallConn()
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return c, nil
}

func (c tcpConn) Abort() {
	_ = c.SetLinger(0) // it may be closed already
	c.Close()
}

func (c tcpConn) TryWrite(p []byte) (n int) {
	_ = c.raw.Write(func(fd uintptr) bool {
		n, _ = unix.Write(int(fd), p)
		return true
	})
	return max(n, 0)
}

func (c tcpConn) HungUp() (gone bool) {
	_ = c.raw.Control(func(fd uintptr) {
		fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
		for _, err := unix.Poll(fds, 0); err == unix.EINTR; {
			_, err = unix.Poll(fds, 0)
		}
		gone = fds[0].Revents != 0
	})
	return gone
}
