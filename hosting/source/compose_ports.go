// This file chooses the port of a project that its site uses. It never guesses among several
// services, since one may be a database's console.

package source

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
)

// Loopback is the address at which a closed port is published.
const Loopback = "127.0.0.1"

// An application whose file leaves it no port of the machine gets one of these. They are
// forwarded from ports below those that the kernel hands out.
const firstSpare, spares = 20000, 2700

var (
	webTargets = []int{80, 8080, 3000, 8000, 5000}
	// otherTargets are those of ssh, mail, DNS, TLS, queues and databases.
	otherTargets = []int{21, 22, 25, 53, 110, 143, 389, 443, 465, 587, 636, 993, 995, 1025, 1433, 1883, 2222, 3306, 5432, 5672, 6379, 8443, 11211, 27017}
)

// ComposePort is an entry of a service's ports or expose.
type ComposePort struct {
	Service   string
	Host      string // the address on the machine; "" means all
	Published int    // 0 unless the file names one
	Target    int    // 0 for a range
	UDP       bool   // or any other protocol than TCP

	published, target, protocol string // as the file has them
}

// OfGateway reports whether it takes a port that the gateway needs.
func (p ComposePort) OfGateway() bool { return p.Published == 80 || p.Published == 443 }

// IsLocal reports whether only the machine itself can reach it.
func (p ComposePort) IsLocal() bool { return net.ParseIP(p.Host).IsLoopback() }

// Outside returns the numbers by which --open-port names it. If Docker chooses the machine's port,
// those are the container's.
func (p ComposePort) Outside() (_ spec.PortRange, known bool) {
	return spec.ParsePortRange(cmp.Or(p.published, p.target))
}

// IsNamedIn reports whether a person has opened all of it.
func (p ComposePort) IsNamedIn(open spec.Opening) bool {
	r, known := p.Outside()
	return open.All || known && open.Covers(r)
}

// Entry returns it in the short form, at an address. Only that form has an address in Compose 1.
func (p ComposePort) Entry(host string) string {
	return fmt.Sprintf("%s:%s:%s/%s", host, p.published, p.target, p.protocol)
}

func newPort(service, host, published, target, protocol string) ComposePort {
	if published == "0" {
		published = ""
	}
	protocol = cmp.Or(strings.ToLower(protocol), "tcp")
	return ComposePort{service, host, number(published), number(target), protocol != "tcp", published, target, protocol}
}

func number(text string) int {
	n, _ := strconv.ParseUint(text, 10, 16) // then it is a range, or absent
	return int(n)
}

// Port reads an entry of a service's ports, in either form.
func (p *ComposeProject) Port(service string, entry any) ComposePort {
	if long, ok := entry.(map[string]any); ok {
		return newPort(service, p.expand(long["host_ip"]), p.expand(long["published"]), p.expand(long["target"]), p.expand(long["protocol"]))
	}
	ends, protocol, _ := strings.Cut(p.expand(entry), "/")
	parts := append([]string{"", ""}, strings.Split(ends, ":")...)
	last := len(parts) - 1
	host := strings.Join(parts[min(2, last-1):last-1], ":")
	return newPort(service, strings.Trim(host, "[]"), parts[last-1], parts[last], protocol)
}

// ports returns the single TCP ports.
func (p *ComposeProject) ports() (published, exposed []ComposePort, hostNetwork bool) {
	add := func(list *[]ComposePort, name string, entries []any) {
		for _, entry := range entries {
			port := p.Port(name, entry)
			same := func(other ComposePort) bool { return other.Service == name && other.Target == port.Target }
			if port.Target != 0 && !port.UDP && !slices.ContainsFunc(*list, same) {
				*list = append(*list, port)
			}
		}
	}
	p.each(func(name string, s service) {
		add(&published, name, s.Ports)
		add(&exposed, name, s.Expose)
		hostNetwork = hostNetwork || p.expand(s.NetworkMode) == "host"
	})
	return published, exposed, hostNetwork
}

func only(ports []ComposePort, keep func(ComposePort) bool) []ComposePort {
	return slices.DeleteFunc(slices.Clone(ports), func(p ComposePort) bool { return !keep(p) })
}

func spare(app string) int { return firstSpare + int(crc32.ChecksumIEEE([]byte(app))%spares) }

// Web returns the port that a site leads to: the one with the number, outside its container or else
// inside, or else the obvious one. It returns the zero ComposePort if a program on the machine's
// own network may have the number.
func (p *ComposeProject) Web(app string, number int) (ComposePort, error) {
	if number == spare(app) {
		number = 80
	}
	published, exposed, hostNetwork := p.ports()
	outside := only(published, func(p ComposePort) bool { return p.Published == number })
	inside := func(p ComposePort) bool { return p.Target == number }
	mayBeWeb := func(p ComposePort) bool { return !slices.Contains(otherTargets, p.Target) }
	switch {
	case number != 0 && len(outside) > 0:
		return outside[0], nil
	case number != 0 && hostNetwork:
		return ComposePort{}, nil
	}
	for _, ports := range [][]ComposePort{only(published, inside), only(exposed, inside), only(published, mayBeWeb), only(exposed, mayBeWeb)} {
		if len(ports) > 0 {
			return obvious(ports)
		}
	}
	if hostNetwork {
		return ComposePort{}, errors.New("the Compose file uses the machine's network; say at which port it serves the site, with --port")
	}
	return ComposePort{}, errors.New(`the Compose file names no port for the site; give the service that serves it a line such as: expose: ["3000"]`)
}

func obvious(ports []ComposePort) (ComposePort, error) {
	usual := only(ports, func(p ComposePort) bool { return slices.Contains(webTargets, p.Target) })
	others := only(ports, func(p ComposePort) bool { return p.Service != ports[0].Service })
	switch {
	case len(ports) == 1:
		return ports[0], nil
	case len(usual) == 1 && len(others) == 0:
		return usual[0], nil
	}
	var names []string
	for _, p := range ports {
		names = append(names, fmt.Sprintf("%d of %s", cmp.Or(p.Published, p.Target), p.Service))
	}
	return ComposePort{}, fmt.Errorf("the Compose file has several ports: %s. Choose the site's with --port", strings.Join(names, ", "))
}

// PublishedPort returns the port of an application's service, for its sites. asked is that of
// --port, or 0. It also returns the entries that belong neither to the sites nor to the gateway.
func (p *ComposeProject) PublishedPort(app string, asked int) (port int, others []ComposePort, _ error) {
	web, err := p.Web(app, asked)
	published, exposed, _ := p.ports()
	if err != nil && (asked == 0 || len(published)+len(exposed) > 0) { // else they may be in an included file
		return 0, nil, err
	}
	others = only(p.Entries(), func(other ComposePort) bool {
		isWeb := other.Service == web.Service && other.Target == web.Target && !other.UDP
		return !isWeb && !other.OfGateway()
	})
	port = cmp.Or(asked, web.Published, web.Target)
	if asked == web.Target {
		port = cmp.Or(web.Published, asked)
	}
	if web != (ComposePort{}) && (ComposePort{Published: port}).OfGateway() {
		port = spare(app)
	}
	return port, others, nil
}

// UsesHostNetwork reports whether a container listens on the machine's own network.
func (p *ComposeProject) UsesHostNetwork() bool {
	_, _, hostNetwork := p.ports()
	return hostNetwork
}

// Entries returns all that is published, also ranges and UDP.
func (p *ComposeProject) Entries() (all []ComposePort) {
	p.each(func(name string, s service) {
		for _, entry := range s.Ports {
			all = append(all, p.Port(name, entry))
		}
	})
	return all
}

// PortWithoutSite is PublishedPort for a project whose ports all keep their numbers.
func (p *ComposeProject) PortWithoutSite(asked int) (int, error) {
	_, exposed, hostNetwork := p.ports()
	all := p.Entries()
	outside := only(all, func(p ComposePort) bool { return !p.UDP && (p.Published == asked || p.Target == 0) }) // a range may have it
	inside := only(all, func(p ComposePort) bool { return !p.UDP && p.Target == asked && p.Published != 0 })
	switch {
	case len(outside) > 0, hostNetwork, len(all)+len(exposed) == 0: // then it may be in an included file
		return asked, nil
	case len(inside) > 0:
		port, err := obvious(inside)
		return port.Published, err
	}
	return 0, fmt.Errorf(`--port %d: the Compose file does not publish it, and without a site its ports keep their numbers. `+
		`Name one that it publishes, or add a line such as: ports: ["127.0.0.1:%[1]d:3000"]`, asked)
}
