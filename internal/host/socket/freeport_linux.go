// This file reserves TCP ports for servers that start later, or in another process.
//
// Listening on port 0 and closing is not enough: the kernel may give the same port to the next
// listener, or to an outgoing connection.

package socket

import (
	"fmt"
	"net"
	"strconv"
	"syscall"
)

// FreePort reserves a port on all IPv4 addresses until this process ends. Connections to it are
// refused until a server listens there, which must set SO_REUSEADDR, as Go and most other servers
// do.
func FreePort() (int, error) {
	// Linux does not pick the port of a bound socket again. While that socket does not listen,
	// another may still bind the port by its number: see SO_REUSEADDR in socket(7).
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, fmt.Errorf("reserve a port: %w", err)
	}
	port, err := bind(fd)
	if err != nil {
		_ = syscall.Close(fd)
		return 0, fmt.Errorf("reserve a port: %w", err)
	}
	return port, nil
}

func bind(fd int) (int, error) {
	if err := syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return 0, err
	}
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{}); err != nil {
		return 0, err
	}
	name, err := syscall.Getsockname(fd)
	if err != nil {
		return 0, err
	}
	return name.(*syscall.SockaddrInet4).Port, nil
}

// FreeAddress returns host with a reserved port.
func FreeAddress(host string) (string, error) {
	port, err := FreePort()
	return net.JoinHostPort(host, strconv.Itoa(port)), err
}

// Failer is the part of testing.TB that For needs.
type Failer interface {
	Helper()
	Fatal(...any)
}

// FreeAddressFor is Address for a test, which fails if no port is left.
func FreeAddressFor(t Failer, host string) string {
	t.Helper()
	address, err := FreeAddress(host)
	if err != nil {
		t.Fatal(err)
	}
	return address
}
