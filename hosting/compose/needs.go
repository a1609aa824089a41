// This file checks whether a machine has the ports, devices and networks that a project needs. It
// starts nothing, and keeps no program from its port.

package compose

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"go.yaml.in/yaml/v3"
)

// port is an entry of a service's ports.
type port struct {
	Host                string `yaml:"host_ip"`
	Published, Protocol string
}

// UnmarshalYAML also takes the short form, which Compose 1 keeps.
func (p *port) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind != yaml.ScalarNode {
		type long port
		return n.Decode((*long)(p))
	}
	ends, protocol, _ := strings.Cut(n.Value, "/")
	parts := strings.Split(ends, ":")
	if at := len(parts) - 2; at >= 0 {
		*p = port{strings.Join(parts[:at], ":"), parts[at], protocol}
	}
	return nil
}

// taken examines only a fixed TCP port of IPv4. It binds, but does not listen.
func (p port) taken() bool {
	number, _ := strconv.Atoi(p.Published)                // else the engine chooses
	host, _ := netip.ParseAddr(cmp.Or(p.Host, "0.0.0.0")) // else it is not of IPv4
	if number == 0 || !host.Is4() || cmp.Or(p.Protocol, "tcp") != "tcp" {
		return false
	}
	syscall.ForkLock.RLock() // no child must inherit the socket
	defer syscall.ForkLock.RUnlock()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(fd)
	_ = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) // without it, closed connections count too
	err = syscall.Bind(fd, &syscall.SockaddrInet4{Port: number, Addr: host.As4()})
	return err == syscall.EADDRINUSE // a hook may add a missing address
}

// device is an entry of a service's devices.
type device struct{ Source string }

// UnmarshalYAML takes both forms.
func (d *device) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind != yaml.ScalarNode {
		type long device
		return n.Decode((*long)(d))
	}
	d.Source, _, _ = strings.Cut(n.Value, ":")
	return nil
}

// Unmet says what the project needs and does not find on a machine that does not run it.
func (c *Config) Unmet(ctx context.Context) (all []string) {
	for _, s := range c.Services {
		for _, p := range s.Ports {
			if p.taken() {
				all = append(all, fmt.Sprintf("the port %s, which another program has", p.Published))
			}
		}
		for _, d := range s.Devices {
			if _, err := os.Stat(d.Source); path.IsAbs(d.Source) && os.IsNotExist(err) {
				all = append(all, fmt.Sprintf("the device %s, which is missing", d.Source))
			}
		}
		for _, key := range append([]string{"default"}, s.Networks...) {
			n := c.Networks[key]
			if n.External == nil || n.External == false {
				continue
			}
			name := cmp.Or(n.Name, key)
			if found, err := inspect[struct{}](ctx, "/networks/"+url.PathEscape(name)); found == nil && err == nil {
				all = append(all, fmt.Sprintf("the external network %s, which is missing", name))
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
