// Package portwall keeps a TCP port to this machine and to its rightful server. Most programs
// listen on all addresses, and any user may listen at a port that is free for a moment.
//
// A wall is a table of nftables that belongs to a netlink socket. The kernel removes the table with
// that socket, and lets nobody else change it, not even by `nft flush ruleset`.
//
// Invariant: a wall only drops the first packets of connections to its port. So it opens nothing
// that a firewall has closed, and the server's own connections to others pass.
package portwall

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// Users is a range of IDs, with both ends.
type Users struct{ First, Last uint32 }

// Raise closes a port to other machines and to containers, on IPv4 and IPv6. Local programs reach
// it only if one of the servers has opened the listening socket. The wall stands until it is
// closed, or this process ends.
func Raise(port uint16, servers ...Users) (io.Closer, error) {
	// The kernel's answer with a cookie names no socket, so the wall would drop each one.
	if proc.Sysctl("net/ipv4/tcp_syncookies") == "2" {
		return nil, errors.New("net.ipv4.tcp_syncookies is 2 instead of 1")
	}
	table := fmt.Sprintf("honeyant-port-%d-%.6s", port, rand.Text())
	knock := slices.Concat(isTCP(), hasPort(destinationPort, port), hasFlags(syn))
	answer := slices.Concat(isTCP(), hasPort(sourcePort, port), hasFlags(syn|ack))
	batch := []message{
		newTable(table),
		newChain(table, "in", unix.NF_INET_LOCAL_IN),
		newRule(table, "in", knock, isLoopback(unix.NFT_META_IIF, unix.NFT_CMP_NEQ), verdict(drop)),
		newChain(table, "out", unix.NF_INET_LOCAL_OUT),
	}
	for _, users := range servers {
		batch = append(batch, newRule(table, "out", answer, isLoopback(unix.NFT_META_OIF, unix.NFT_CMP_EQ), isOf(users), verdict(accept)))
	}
	batch = append(batch, newRule(table, "out", answer, verdict(drop)))
	owner, err := commit(batch)
	if err != nil {
		return nil, explain(err)
	}
	return owner, nil
}

func explain(err error) error {
	if errors.Is(err, unix.EPERM) {
		return errors.New("the runner lacks CAP_NET_ADMIN")
	}
	return fmt.Errorf("the kernel is older than Linux 5.12, or lacks nftables (%w)", err)
}
