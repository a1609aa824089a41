// This file finds the addresses and ports at which containers listen, from the engine and the
// kernel. It starts no engine, and waits for no process.

package compose

import (
	"context"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// Endpoint is a running container, as the network sees it.
type Endpoint struct {
	Name      string
	Dir       string // of its Compose project, or ""
	Addresses []netip.Addr
	Published []Published
	// Processes is empty unless it uses the machine's network.
	Processes []proc.Process
}

// Published is a port of the machine that leads to a container.
type Published struct {
	At     netip.AddrPort
	Target uint16
	TCP    bool
}

// listed is an entry of the engine's list of containers.
type listed struct {
	ID     string
	Names  []string
	Labels map[string]string
	Ports  []struct {
		IP, Type                string
		PublicPort, PrivatePort uint16
	}
	HostConfig      struct{ NetworkMode string }
	NetworkSettings struct {
		Networks map[string]struct{ IPAddress, GlobalIPv6Address string }
	}
}

// AllEndpoints returns those of the machine, also outside any project.
func AllEndpoints(ctx context.Context) ([]Endpoint, error) {
	return Project{Dir: "/"}.endpoints(ctx, func(map[string]string) bool { return true })
}

// Endpoints returns those of the project.
func (p Project) Endpoints(ctx context.Context) ([]Endpoint, error) { return p.endpoints(ctx, p.has) }

func (p Project) endpoints(ctx context.Context, wanted func(labels map[string]string) bool) (all []Endpoint, _ error) {
	p.Docker = false
	if p.engineless() {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, glanceDeadline)
	defer cancel()
	var containers []listed
	if err := ask(ctx, http.MethodGet, "/containers/json", &containers); err != nil {
		return nil, err
	}
	var children map[int][]int
	for _, c := range containers {
		if !wanted(c.Labels) {
			continue
		}
		e := c.endpoint()
		if c.HostConfig.NetworkMode == "host" {
			details, err := inspect[struct{ State struct{ Pid int } }](ctx, "/containers/"+url.PathEscape(c.ID)+"/json")
			if err != nil {
				return nil, err
			}
			if details == nil || details.State.Pid == 0 { // it has ended meanwhile
				continue
			}
			if children == nil {
				children = childrenByParent()
			}
			e.Processes = family(details.State.Pid, children)
		}
		all = append(all, e)
	}
	return all, nil
}

func (c listed) endpoint() Endpoint {
	e := Endpoint{Name: strings.TrimPrefix(strings.Join(c.Names, " "), "/"), Dir: c.Labels[dirLabel]}
	for _, network := range c.NetworkSettings.Networks {
		for _, text := range []string{network.IPAddress, network.GlobalIPv6Address} {
			if address, err := netip.ParseAddr(text); err == nil {
				e.Addresses = append(e.Addresses, address)
			}
		}
	}
	for _, port := range c.Ports {
		if address, err := netip.ParseAddr(port.IP); err == nil {
			e.Published = append(e.Published, Published{netip.AddrPortFrom(address, port.PublicPort), port.PrivatePort, port.Type == "tcp"})
		}
	}
	return e
}

func childrenByParent() map[int][]int {
	children := map[int][]int{}
	pids, _ := proc.All() // then each container has only its first process
	for _, pid := range pids {
		parent := int(proc.Of(pid).Status().Number("PPid", 10))
		children[parent] = append(children[parent], pid)
	}
	return children
}

func family(first int, children map[int][]int) (all []proc.Process) {
	for due := []int{first}; len(due) > 0; due = due[1:] {
		if p := proc.Of(due[0]); !slices.Contains(all, p) {
			all = append(all, p)
			due = append(due, children[due[0]]...)
		}
	}
	return all
}

// Users returns those whose connections may be the container's, if it uses the machine's network.
func (e Endpoint) Users() (all []uint32) {
	for _, p := range e.Processes {
		if id := p.Owner(); !slices.Contains(all, id) {
			all = append(all, id)
		}
	}
	return all
}

// Listeners returns where it listens on the machine's network. protocol is "tcp" or "udp".
func (e Endpoint) Listeners(protocol string) (all []netip.AddrPort, _ error) {
	if len(e.Processes) == 0 {
		return nil, nil
	}
	open := map[string]bool{}
	for _, p := range e.Processes {
		for _, name := range p.Files() {
			open[name] = true
		}
	}
	sockets, err := proc.Sockets(protocol)
	for _, s := range sockets {
		if s.Listens && open[s.Name] {
			all = append(all, s.Local)
		}
	}
	return all, err
}
