// This file defines the DNS provider's record and the gateways' reports on DNS. The provider's key
// is only in the registry, never in a report.

package spec

import (
	"context"
	"encoding/json"
	"net/netip"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/registry"
)

// Keys in the registry.
const (
	DNSProviderKey = registry.DNS + "provider"
	// DNSMadePrefix, with a host name, has the addresses whose records the colony has made.
	DNSMadePrefix = registry.DNS + "made/"
)

// The kinds of DNSProvider.
const (
	Cloudflare = "cloudflare"
	RFC2136    = "rfc2136"
)

// DNSProvider is who serves the zones of the colony's sites.
type DNSProvider struct {
	Kind      string `json:"kind"`
	Secret    string `json:"secret"`              // a token, or a TSIG key in base64
	Server    string `json:"server,omitempty"`    // HOST:PORT
	KeyName   string `json:"key_name,omitempty"`  // of the TSIG key
	Algorithm string `json:"algorithm,omitempty"` // such as hmac-sha256
}

// LoadDNSProvider returns the provider and the version of its entry, which is 0 if there is none.
// A damaged entry has no Kind.
func LoadDNSProvider(ctx context.Context, c registry.Client) (p DNSProvider, version uint64, _ error) {
	e, err := c.Get(ctx, DNSProviderKey)
	if json.Unmarshal(e.Value, &p) != nil {
		p = DNSProvider{}
	}
	return p, e.Version, err
}

// DNSReport is a gateway's part in keeping the records.
type DNSReport struct {
	Version  uint64 `json:"version"`  // of the provider's entry
	Instance string `json:"instance"` // random; a gateway knows its own report by it

	// Reaches tells for some ADDRESS:PORT of other gateways whether they answer this one.
	Reaches map[string]bool `json:"reaches,omitempty"`

	// The rest is set only by a gateway that changes the records, or tries to.
	Asked   bool      `json:"asked,omitempty"`   // it has asked the provider
	Refused bool      `json:"refused,omitempty"` // which has not accepted the key, or not answered
	Problem *Problem  `json:"problem,omitempty"`
	Names   []DNSName `json:"names,omitempty"`
}

// DNSName is what the provider has for one host name.
type DNSName struct {
	Name      string   `json:"name"`
	Addresses []string `json:"addresses"`
	Note      *Problem `json:"note,omitempty"`   // why the colony cannot keep all of them
	Unused    bool     `json:"unused,omitempty"` // no gateway has a site of that name
}

// Lookup returns what the provider has for a site's host name, or nil if it was not asked yet.
func (r *DNSReport) Lookup(name string) *DNSName {
	for i := range r.Names {
		if n := &r.Names[i]; n.Name == name && !n.Unused {
			return n
		}
	}
	return nil
}

// DNSName returns the site's host name in ASCII if that needs address records, or "".
func (s Site) DNSName() string {
	host := s.ASCIIHost()
	_, err := netip.ParseAddr(host)
	if err == nil || !strings.Contains(host, ".") || strings.HasSuffix(host, ".localhost") {
		return ""
	}
	return host
}

// sharedSpace is for carriers' NAT, and has Tailscale's addresses (RFC 6598).
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

// AddressFile, in the node's directory, has a public address that is on no interface.
const AddressFile = "public-address"

// IsPublic reports whether the Internet can reach an address.
func IsPublic(ip netip.Addr) bool {
	return ip.IsGlobalUnicast() && !ip.IsPrivate() && !sharedSpace.Contains(ip)
}

// VisitorAddresses returns the addresses that belong into DNS, for each machine in turn. Private
// ones do only if no gateway has a public one. But IPv6 replaces no IPv4.
func VisitorAddresses(gateways []Machine) [][]netip.Addr {
	all := make([][]netip.Addr, len(gateways))
	var anyPublic, publicIPv4 bool
	for i, m := range gateways {
		if m.Report.Gateway == nil {
			continue
		}
		for _, text := range m.Report.Gateway.Addresses {
			if ip, err := netip.ParseAddr(text); err == nil {
				all[i] = append(all[i], ip.Unmap().WithZone(""))
				anyPublic = anyPublic || IsPublic(ip.Unmap())
				publicIPv4 = publicIPv4 || IsPublic(ip.Unmap()) && ip.Unmap().Is4()
			}
		}
	}
	for i := range all {
		all[i] = slices.DeleteFunc(all[i], func(ip netip.Addr) bool { return !IsPublic(ip) && (publicIPv4 || anyPublic && ip.Is6()) })
	}
	return all
}
