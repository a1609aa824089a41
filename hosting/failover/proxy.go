// This file checks the container behind Docker's proxy, since the proxy accepts connections even
// when the container refuses them. It does so only if the proxy owns the listening socket.

package failover

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// behindProxy returns where Docker's proxy passes the connections to a port, or "".
func behindProxy(port int) string {
	all, _ := proc.All() // then no proxy is known
	for _, pid := range all {
		p := proc.Of(pid)
		if p.Name() != "docker-proxy" {
			continue
		}
		words := strings.Fields(p.Command())
		flag := func(name string) string {
			i := slices.Index(words, name)
			if i < 0 || i+1 == len(words) {
				return ""
			}
			return words[i+1]
		}
		local := flag("-host-ip") == "127.0.0.1" || flag("-host-ip") == "0.0.0.0"
		if local && flag("-host-port") == strconv.Itoa(port) && listensAt(p, port) {
			return net.JoinHostPort(flag("-container-ip"), flag("-container-port"))
		}
	}
	return ""
}

// listensAt tells this network's proxy from one in another namespace.
func listensAt(p proc.Process, port int) bool {
	sockets, _ := proc.Listeners(uint16(port)) // then it has none
	for _, name := range p.Files() {
		if _, listens := sockets[name]; listens {
			return true
		}
	}
	return false
}
