//go:build linux && !desk

package config

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// readView asks the kernel. What it does not answer is missing.
func readView() view {
	v := view{toward: sourceToward}
	links, err := netlink.LinkList()
	if failed(err) {
		return v
	}
	for _, l := range links {
		at := l.Attrs()
		if at.Flags&net.FlagUp == 0 {
			continue
		}
		one := link{index: at.Index, master: at.MasterIndex, name: at.Name, kind: l.Type()}
		addrs, err := netlink.AddrList(l, netlink.FAMILY_ALL)
		if failed(err) {
			continue
		}
		for _, a := range addrs {
			const passing = unix.IFA_F_TEMPORARY | unix.IFA_F_DEPRECATED | unix.IFA_F_TENTATIVE | unix.IFA_F_DADFAILED
			ip, ok := netip.AddrFromSlice(a.IP)
			if ip = ip.Unmap(); ok && (ip.Is4() || a.Flags&passing == 0) { // IPv4 has "secondary" where IPv6 has "temporary"
				one.addrs = append(one.addrs, ip)
			}
		}
		v.links = append(v.links, one)
	}
	for _, family := range []int{netlink.FAMILY_V4, netlink.FAMILY_V6} {
		routes, err := netlink.RouteListFiltered(family, &netlink.Route{Table: unix.RT_TABLE_MAIN}, netlink.RT_FILTER_TABLE)
		if failed(err) {
			continue
		}
		slices.SortStableFunc(routes, func(a, b netlink.Route) int { return cmp.Compare(a.Priority, b.Priority) })
		for _, r := range routes {
			if ones := 0; r.Dst != nil {
				if ones, _ = r.Dst.Mask.Size(); ones != 0 {
					continue
				}
			}
			if r.Type != unix.RTN_UNICAST {
				continue
			}
			from, _ := netip.AddrFromSlice(r.Src)
			for _, hop := range append(r.MultiPath, &netlink.NexthopInfo{LinkIndex: r.LinkIndex}) {
				v.ways = append(v.ways, way{link: hop.LinkIndex, from: from.Unmap()})
			}
		}
	}
	return v
}

// sourceToward asks the kernel for view.toward.
func sourceToward(ip netip.Addr) netip.Addr {
	routes, err := netlink.RouteGet(ip.AsSlice())
	if err != nil || len(routes) == 0 {
		return netip.Addr{}
	}
	from, _ := netip.AddrFromSlice(routes[0].Src)
	return from.Unmap()
}

// failed reports whether the kernel gave no list. One that changed meanwhile is as good as one of a
// moment ago.
func failed(err error) bool { return err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) }

// machineMemory returns the RAM available to this process, or 0 if unknown.
func machineMemory() int64 {
	var info unix.Sysinfo_t
	if err := unix.Sysinfo(&info); err != nil {
		return 0
	}
	return min(int64(uint64(info.Totalram)*uint64(info.Unit)), groupMemory(proc.Self, "/"))
}
