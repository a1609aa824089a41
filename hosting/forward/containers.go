// This file gives each route a second address that containers reach through their bridge. A
// neighbour on the LAN could send to it too, so a connection is served only if its answers stay on
// this machine.

package forward

import (
	"context"
	"net"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/firewall"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// dockerBridge does not match the bridges of a LAN, such as br0 or br-lan.
var dockerBridge = lazyregexp.New(`^(docker0|br-[0-9a-f]{12})$`)

// AddContainerRoute makes ContainerHost an address of this machine, until it boots.
func AddContainerRoute() error { return addLocalRoute(firewall.ContainerHost) }

// containerSide is a Loopback whose machine can have containers.
type containerSide interface {
	ListenForContainers(port string) (Listener, error)
}

// ListenForContainers opens a port of ContainerHost, which need not have its route yet.
func (TCP) ListenForContainers(port string) (Listener, error) {
	config := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_FREEBIND, 1) // else the bind fails
		})
	}}
	l, err := config.Listen(context.Background(), "tcp4", net.JoinHostPort(firewall.ContainerHost, port))
	if err != nil {
		return nil, err
	}
	return containerListener{tcpListener{l}}, nil
}

type containerListener struct{ tcpListener }

func (l containerListener) Accept() (Conn, error) {
	for {
		conn, err := l.tcpListener.Accept()
		if err != nil || isOnMachine(conn.RemoteAddr().(*net.TCPAddr).IP) {
			return conn, err
		}
		conn.Abort()
	}
}

// isOnMachine goes by the route to a peer, since a LAN may overlap a bridge's subnet. A program on
// the machine's own network comes from ContainerHost itself.
func isOnMachine(peer net.IP) bool {
	if peer.String() == firewall.ContainerHost {
		return true
	}
	const anyPort = 9
	route, err := net.DialUDP("udp4", nil, &net.UDPAddr{IP: peer, Port: anyPort}) // it sends nothing
	if err != nil {
		return false
	}
	defer route.Close()
	own := route.LocalAddr().(*net.UDPAddr).IP
	links, _ := net.Interfaces() // then none is a bridge
	for _, link := range links {
		if dockerBridge.MatchString(link.Name) && hasAddress(link, own) {
			return true
		}
	}
	return false
}

func hasAddress(link net.Interface, ip net.IP) bool {
	all, _ := link.Addrs() // it may be gone
	for _, address := range all {
		if subnet, ok := address.(*net.IPNet); ok && subnet.IP.Equal(ip) {
			return true
		}
	}
	return false
}
