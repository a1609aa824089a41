// This file makes a socket refuse connections, so that browsers try the next address. The socket
// stops listening but stays bound, since systemd may hold it too. Local connections to 127.0.0.1
// still work, and no socket is handed over while it refuses.

package graceful

import (
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// Refuse lets the sockets of these ports refuse other machines, and all others listen. It leaves
// out a socket that is bound to one address. Open connections go on.
func (s *Sockets) Refuse(ports ...int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var errs []error
	for _, h := range s.held {
		var err error
		at := h.acceptor.Addr().(*net.TCPAddr)
		if at.IP.IsUnspecified() && slices.Contains(ports, at.Port) {
			err = h.refuse(at.Port)
		} else {
			err = h.admit()
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("port %d: %w", at.Port, err))
		}
	}
	return errors.Join(errs...)
}

func (h *held) refuse(port int) error {
	if h.local != nil {
		return nil
	}
	if err := onDescriptor(h.file, stopListening); err != nil {
		return err
	}
	h.refuses = true
	local, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
	if err != nil {
		return errors.Join(err, h.admit())
	}
	h.local = local
	go h.acceptFrom(local)
	return nil
}

func (h *held) admit() error {
	if !h.refuses {
		return nil
	}
	if h.local != nil {
		_ = h.local.Close() // if the port stays taken, listening fails
		h.local = nil
	}
	err := onDescriptor(h.file, startListening)
	h.refuses = err != nil
	return err
}

// stopListening spares a socket of Multipath TCP, which may not keep its address.
func stopListening(fd int) error {
	protocol, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_PROTOCOL)
	if err == nil && protocol != unix.IPPROTO_TCP {
		return errors.New("its socket is from an older gateway; restart the gateway once")
	}
	return unix.Shutdown(fd, unix.SHUT_RD)
}

func startListening(fd int) error {
	listens, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ACCEPTCONN)
	if err != nil || listens != 0 {
		return err
	}
	return unix.Listen(fd, math.MaxUint16) // the kernel cuts it to its limit
}

func onDescriptor(f *os.File, do func(fd int) error) error {
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var result error
	err = raw.Control(func(fd uintptr) { result = do(int(fd)) })
	return errors.Join(err, result)
}
