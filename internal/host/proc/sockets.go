// The kernel lists the sockets of this network namespace, with their users.

package proc

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"strings"
)

// Socket is a TCP or UDP socket that a process has open.
type Socket struct {
	Name          string // as Process.Files yields it
	Local, Remote netip.AddrPort
	User          uint32
	Listens       bool
}

// Sockets returns those of "tcp" or "udp", for IPv4 and IPv6.
func Sockets(protocol string) (all []Socket, _ error) {
	const local, remote, state, user, inode, listen = 1, 2, 3, 7, 9, "0A"
	for _, table := range []string{"/proc/net/" + protocol, "/proc/net/" + protocol + "6"} {
		raw, err := os.ReadFile(table)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a machine may lack IPv6
			return nil, err
		}
		_, rows, _ := strings.Cut(string(raw), "\n")
		for line := range strings.Lines(rows) {
			f := strings.Fields(line)
			if len(f) <= inode || f[inode] == "0" {
				continue
			}
			near, badNear := parseHexAddress(f[local])
			far, badFar := parseHexAddress(f[remote])
			if err := errors.Join(badNear, badFar); err != nil {
				return nil, fmt.Errorf("%s: %w", table, err)
			}
			listens := f[state] == listen || protocol == "udp" && far.Port() == 0
			all = append(all, Socket{"socket:[" + f[inode] + "]", near, far, uint32(number(f[user])), listens})
		}
	}
	return all, nil
}
