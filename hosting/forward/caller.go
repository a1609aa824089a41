// This file asks the kernel which user owns the other end of a local connection. A socket that is
// already closed counts as having no user, although the kernel reports root.

package forward

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/firewall"
	"github.com/honeyant/honeyant/internal/host/proc"
)

var errCallerGone = errors.New("it has closed the connection before its user was known")

// Caller is the far end of an accepted connection.
type Caller struct {
	User      uint32
	Container netip.Addr // valid instead, if it has come over a bridge
}

func (c tcpConn) Caller() (Caller, error) {
	near, far := addrPort(c.LocalAddr()), addrPort(c.RemoteAddr())
	if near.Addr().String() == firewall.ContainerHost && far.Addr() != near.Addr() {
		return Caller{Container: far.Addr()}, nil
	}
	user, err := askSocketUser(far, near)
	if err != nil && !errors.Is(err, errCallerGone) { // the kernel may lack tcp_diag
		user, err = searchSocketUser(far, near)
	}
	return Caller{User: user}, err
}

func addrPort(a net.Addr) netip.AddrPort {
	both := a.(*net.TCPAddr).AddrPort()
	return netip.AddrPortFrom(both.Addr().Unmap(), both.Port())
}

// socketID is struct inet_diag_sockid of sock_diag(7). Its ports are in the network's order.
type socketID struct {
	LocalPort, RemotePort [2]byte
	Local, Remote         [16]byte
	Interface             uint32
	Cookie                [2]uint32
}

// askSocketUser takes one lookup, however many sockets the machine has.
func askSocketUser(local, remote netip.AddrPort) (uint32, error) {
	const noCookie, allStates = ^uint32(0), ^uint32(0)
	id := socketID{Cookie: [2]uint32{noCookie, noCookie}}
	binary.BigEndian.PutUint16(id.LocalPort[:], local.Port())
	binary.BigEndian.PutUint16(id.RemotePort[:], remote.Port())
	copy(id.Local[:], local.Addr().AsSlice())
	copy(id.Remote[:], remote.Addr().AsSlice())
	request := struct {
		Header                 unix.NlMsghdr
		Family, Protocol, _, _ uint8
		States                 uint32
		ID                     socketID
	}{Header: unix.NlMsghdr{Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}, Family: unix.AF_INET, Protocol: unix.IPPROTO_TCP, States: allStates, ID: id}
	request.Header.Len = uint32(binary.Size(request))
	raw, err := askKernel(unix.NETLINK_SOCK_DIAG, request)
	if err != nil {
		return 0, err
	}
	var reply struct {
		Header               unix.NlMsghdr
		_                    [4]uint8
		ID                   socketID
		_, _, _, User, Inode uint32
	}
	_, err = binary.Decode(raw, binary.NativeEndian, &reply)
	switch {
	case err != nil:
		return 0, err
	case reply.Inode == 0 || reply.ID.RemotePort != id.RemotePort: // the lookup also finds a listener
		return 0, errCallerGone
	}
	return reply.User, nil
}

func searchSocketUser(local, remote netip.AddrPort) (uint32, error) {
	all, err := proc.Sockets("tcp")
	if err != nil {
		return 0, err
	}
	for _, s := range all {
		if s.Local == local && s.Remote == remote {
			return s.User, nil
		}
	}
	return 0, errCallerGone
}
