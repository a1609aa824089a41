package config

import (
	"net/netip"
	"slices"
	"strings"
)

// view is the kernel's list of addresses and routes. Reading it sends no packets.
type view struct {
	links  []link
	ways   []way                       // default routes, the preferred one first
	toward func(netip.Addr) netip.Addr // the address from which this machine would reach another, invalid if it cannot
}

// link is a network interface that is up.
type link struct {
	index, master int // master: the bridge that it is a port of, 0 for none
	name, kind    string
	addrs         []netip.Addr // in the kernel's order, those that stay
}

// way is a default route.
type way struct {
	link int
	from netip.Addr // invalid: any of the link
}

// likeliest guesses this machine's address. It tries the route to a peer, the default route, the
// best external interface, and finally loopback.
func (v view) likeliest(others []netip.Addr) netip.Addr {
	for _, ip := range others {
		if from := v.toward(ip); v.reaches(from) && from != ip {
			return from
		}
	}
	for _, w := range v.ways {
		if usable(w.from) && v.has(w.from) {
			return w.from
		}
		for _, l := range v.links {
			if l.index == w.link && l.own().IsValid() {
				return l.own()
			}
		}
	}
	best, rank := netip.AddrFrom4([4]byte{127, 0, 0, 1}), 0
	for _, l := range v.links {
		ip, r := l.own(), 0
		switch {
		case !ip.IsValid() || v.inner(l):
		case ip.Is4() && ip.IsPrivate():
			r = 3
		case ip.Is4():
			r = 2
		default:
			r = 1
		}
		if r > rank {
			best, rank = ip, r
		}
	}
	return best
}

// usable reports whether another machine could reach an address.
func usable(ip netip.Addr) bool { return ip.IsValid() && ip.IsGlobalUnicast() }

// own returns the link's address for others, the first of the best kind.
func (l link) own() (best netip.Addr) {
	rank := 0
	for _, ip := range l.addrs {
		r := 0
		switch {
		case !usable(ip):
		case ip.Is6():
			r = 1
		case ip.IsPrivate(): // beside a public one it is a provider's anchor, which only this machine knows
			r = 2
		default:
			r = 3
		}
		if r > rank {
			best, rank = ip, r
		}
	}
	return best
}

// has reports whether this machine has the address.
func (v view) has(ip netip.Addr) bool {
	return slices.ContainsFunc(v.links, func(l link) bool { return slices.Contains(l.addrs, ip.Unmap()) })
}

// first returns the first of a list that this machine has.
func (v view) first(list []netip.Addr) (netip.Addr, bool) {
	i := slices.IndexFunc(list, v.has)
	if i < 0 {
		return netip.Addr{}, false
	}
	return list[i], true
}

// reaches reports whether others may reach this machine at ip, one of its own.
func (v view) reaches(ip netip.Addr) bool {
	return usable(ip) && slices.ContainsFunc(v.links, func(l link) bool {
		anchor := ip.Is4() && ip.IsPrivate() && !l.own().IsPrivate()
		return slices.Contains(l.addrs, ip) && !v.inner(l) && !anchor
	})
}

// inner reports whether a link only joins what runs on this machine: containers and virtual
// machines.
func (v view) inner(l link) bool {
	if slices.ContainsFunc(v.ways, func(w way) bool { return w.link == l.index }) {
		return false
	}
	switch l.kind {
	case "bridge": // one with a port of the machine itself is its way out
		return !slices.ContainsFunc(v.links, func(p link) bool { return p.master == l.index && p.kind != "veth" && p.kind != "tuntap" })
	case "dummy", "vxlan", "geneve", "ipip":
		return true
	case "veth": // a container's own eth0 is one, too
		return slices.ContainsFunc([]string{"veth", "cali", "cilium", "lxc", "cni", "docker"}, func(p string) bool { return strings.HasPrefix(l.name, p) })
	}
	return false
}
