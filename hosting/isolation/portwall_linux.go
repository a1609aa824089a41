// This file restricts a server's ports to this machine and to permitted users. It uses an nftables
// table owned by a netlink socket, which the kernel removes with that socket and protects even from
// `nft flush ruleset`.
//
// The table only blocks new connections to the server. It opens nothing that a firewall has closed,
// and the server's outgoing connections pass.

package isolation

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// beforeNAT lets a chain see the address that a caller has named. Docker changes it at -100.
const beforeNAT = -150

// UserRange is a range of IDs, with both ends.
type UserRange struct{ First, Last uint32 }

// PortRange is a range, with both ends.
type PortRange struct{ First, Last uint16 }

// Socket is where a server listens. An unspecified address stands for all of this machine. Another
// program, such as sshd, may have the same port at another address or with the other protocol.
type Socket struct {
	At  netip.AddrPort
	UDP bool
}

// isCalled matches a packet that begins an exchange with the socket.
func (s Socket) isCalled() []byte {
	match := slices.Concat(isTCP(), hasPort(destinationPort, s.At.Port()), hasFlags(syn))
	if s.UDP {
		match = slices.Concat(isProtocol(unix.IPPROTO_UDP), hasPort(destinationPort, s.At.Port()), isUnasked())
	}
	if address := s.At.Addr().Unmap(); !address.IsUnspecified() {
		match = slices.Concat(match, goesTo(address))
	}
	return match
}

// PortWall says what is closed, on IPv4 and IPv6. Its zero value closes nothing.
type PortWall struct {
	// Port is closed to other machines and to containers. Local programs reach it only if one of
	// the Servers has opened the listening socket.
	Port    uint16
	Servers []UserRange

	// Closed are further sockets that other machines and containers cannot reach.
	Closed []Socket
	// Translated ones are closed to them before Docker leads them to a container.
	Translated []Socket

	// All TCP ports of Owner but the Open ones are closed in that way too, unless it is root.
	Owner uint32
	Open  []PortRange

	// Of the local users, only the Callers can connect to the Guarded addresses. An unspecified
	// address stands for all of this machine, and the port 0 for all ports.
	Guarded []netip.AddrPort
	Callers []uint32
}

// IsEmpty reports whether the wall closes nothing.
func (w PortWall) IsEmpty() bool {
	return w.Port == 0 && w.Owner == 0 && len(w.Closed)+len(w.Translated)+len(w.Guarded) == 0
}

// Raise puts the wall up. It stands until it is closed, or this process ends.
func (w PortWall) Raise() (io.Closer, error) {
	// The kernel's answer with a cookie names no socket, so the wall would drop each one.
	if proc.Sysctl("net/ipv4/tcp_syncookies") == "2" {
		return nil, errors.New("net.ipv4.tcp_syncookies is 2 instead of 1")
	}
	table := fmt.Sprintf("honeyant-port-%d-%.6s", w.Port, rand.Text())
	rules := slices.Concat([]message{newTable(table)}, w.arriving(table), w.incoming(table), w.answers(table))
	owner, err := commit(slices.Concat(rules, w.calls(table, reset())))
	if errors.Is(err, unix.ENOENT) { // the kernel lacks nft_reject, so a refused caller waits instead
		owner, err = commit(slices.Concat(rules, w.calls(table, verdict(drop))))
	}
	if err != nil {
		return nil, explain(err)
	}
	return owner, nil
}

// arriving spares the packets that the machine only routes, such as those of its containers.
func (w PortWall) arriving(table string) []message {
	if len(w.Translated) == 0 {
		return nil
	}
	const chain = "arriving"
	all := []message{
		newChain(table, chain, unix.NF_INET_PRE_ROUTING, beforeNAT),
		newRule(table, chain, isLoopback(unix.NFT_META_IIF), verdict(accept)),
	}
	for _, s := range w.Translated {
		all = append(all, newRule(table, chain, s.isCalled(), isForThisMachine(), verdict(drop)))
	}
	return all
}

// incoming drops what other machines and containers send to the closed ports.
func (w PortWall) incoming(table string) []message {
	const chain = "in"
	all := []message{
		newChain(table, chain, unix.NF_INET_LOCAL_IN, 0),
		newRule(table, chain, isLoopback(unix.NFT_META_IIF), verdict(accept)),
	}
	if w.Port != 0 {
		all = append(all, newRule(table, chain, isTCP(), hasPort(destinationPort, w.Port), hasFlags(syn), verdict(drop)))
	}
	for _, s := range w.Closed {
		all = append(all, newRule(table, chain, s.isCalled(), verdict(drop)))
	}
	return all
}

// answers goes by a server's first packet, since only an outgoing one names a socket and its user.
func (w PortWall) answers(table string) []message {
	const chain = "out"
	answer, isLocal := slices.Concat(isTCP(), hasFlags(syn|ack)), isLoopback(unix.NFT_META_OIF)
	all := []message{newChain(table, chain, unix.NF_INET_LOCAL_OUT, 0)}
	if w.Port != 0 {
		for _, users := range w.Servers {
			all = append(all, newRule(table, chain, answer, hasPort(sourcePort, w.Port), isLocal, isOf(users), verdict(accept)))
		}
		all = append(all, newRule(table, chain, answer, hasPort(sourcePort, w.Port), verdict(drop)))
	}
	if w.Owner == 0 {
		return all
	}
	all = append(all, newRule(table, chain, isLocal, verdict(accept)))
	for _, ports := range w.Open {
		all = append(all, newRule(table, chain, answer, hasPortIn(sourcePort, ports), verdict(accept)))
	}
	return append(all, newRule(table, chain, answer, isOf(UserRange{w.Owner, w.Owner}), verdict(drop)))
}

// calls refuses the local users who are no Callers.
func (w PortWall) calls(table string, refusal []byte) []message {
	if len(w.Guarded) == 0 {
		return nil
	}
	const chain = "calls"
	knock := slices.Concat(isTCP(), hasFlags(syn))
	all := []message{newChain(table, chain, unix.NF_INET_LOCAL_OUT, beforeNAT)}
	for _, id := range w.Callers {
		all = append(all, newRule(table, chain, isOf(UserRange{id, id}), verdict(accept)))
	}
	for _, to := range w.Guarded {
		match := isLoopback(unix.NFT_META_OIF)
		if !to.Addr().IsUnspecified() {
			match = goesTo(to.Addr())
		}
		if to.Port() != 0 {
			match = slices.Concat(match, hasPort(destinationPort, to.Port()))
		}
		all = append(all, newRule(table, chain, knock, match, refusal))
	}
	return all
}

func explain(err error) error {
	if errors.Is(err, unix.EPERM) {
		return errors.New("the runner lacks CAP_NET_ADMIN")
	}
	return fmt.Errorf("the kernel is older than Linux 5.12, or lacks nftables (%w)", err)
}
