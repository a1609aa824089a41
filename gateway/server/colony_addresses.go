// This file finds this machine's public addresses without asking any outside service. An IPv6
// address never displaces the IPv4 one.

package server

import (
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/config"
)

// addressesVariable names the addresses of a machine that has them on no interface.
const addressesVariable = "HONEYANT_GATEWAY_ADDRESSES"

func localAddresses() (all []netip.Addr) {
	found, _ := net.InterfaceAddrs() // then there are none
	for _, a := range found {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			all = append(all, prefix.Addr())
		}
	}
	return all
}

func publicAddresses(nodeDir string) []string {
	var stated []string
	for _, text := range strings.Fields(strings.ReplaceAll(os.Getenv(addressesVariable), ",", " ")) {
		if ip, err := netip.ParseAddr(text); err == nil {
			stated = append(stated, ip.String())
		}
	}
	if len(stated) > 0 {
		return stated
	}
	var advertised netip.AddrPort
	if c, err := config.Load(nodeDir); err == nil {
		advertised, _ = netip.ParseAddrPort(c.Address()) // it may be a name, or none
	}
	noted, _ := os.ReadFile(filepath.Join(nodeDir, spec.AddressFile)) // most machines need none
	if ip, err := netip.ParseAddr(strings.TrimSpace(string(noted))); err == nil {
		return chooseAddresses(ip, localAddresses())
	}
	return chooseAddresses(advertised.Addr(), localAddresses())
}

// chooseAddresses returns the first public address of each family, or else one private address.
// The one that the node advertises comes first, and stands for a public IPv4 address if need be.
func chooseAddresses(advertised netip.Addr, local []netip.Addr) (chosen []string) {
	all := slices.DeleteFunc(append([]netip.Addr{advertised}, local...), func(ip netip.Addr) bool { return !ip.IsGlobalUnicast() })
	for _, four := range []bool{true, false} {
		public := func(ip netip.Addr) bool { return ip.Is4() == four && spec.IsPublic(ip) }
		if i := slices.IndexFunc(all, public); i >= 0 {
			chosen = append(chosen, all[i].String())
		} else if four && advertised.Is4() && advertised.IsGlobalUnicast() {
			chosen = append(chosen, advertised.String())
		}
	}
	if len(chosen) == 0 && len(all) > 0 {
		return []string{all[0].String()}
	}
	return chosen
}
