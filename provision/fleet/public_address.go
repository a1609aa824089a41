// This file records the address by which ssh reaches a machine as its public one, since at some
// providers that is on no interface. It never replaces a recorded address.

package fleet

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

const (
	publicAddressFile = nodeDir + spec.AddressFile
	lookupTime        = 5 * time.Second
)

func isPublicIPv4(text string) bool {
	ip, _ := netip.ParseAddr(text)
	return ip.Is4() && spec.IsPublic(ip)
}

// sshAddress returns the public IPv4 address to which ssh connects, or "".
func (h *host) sshAddress(ctx context.Context) string {
	name := h.sshHost(ctx)
	if !strings.Contains(name, ".") {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	ips, _ := net.DefaultResolver.LookupIP(ctx, "ip4", name) // then the person is asked
	if len(ips) != 1 || !isPublicIPv4(ips[0].String()) {
		return ""
	}
	return ips[0].String()
}

// notePublicAddresses takes no address that leads to several machines, by forwarded ports.
func (c *consent) notePublicAddresses(ctx context.Context) {
	servesSites := func(h *host) bool { return slices.Contains(h.allow, "sites") }
	if !slices.ContainsFunc(c.hosts, servesSites) {
		return
	}
	addresses, users := map[*host]string{}, map[string]int{}
	for _, h := range c.hosts {
		addresses[h] = h.sshAddress(ctx)
		users[addresses[h]]++
	}
	c.each(func(h *host) error {
		switch {
		case !servesSites(h):
			return nil
		case users[addresses[h]] > 1:
			return h.notePublicAddress(ctx, "")
		}
		return h.notePublicAddress(ctx, addresses[h])
	})
}

func (h *host) notePublicAddress(ctx context.Context, address string) error {
	text, _ := h.do(ctx, call{words: []string{"addresses"}}) // without ip, the address of ssh remains
	advertised, _, _ := net.SplitHostPort(h.advertise)
	if slices.ContainsFunc(append(interfaceAddresses(text), advertised), isPublicIPv4) {
		return nil
	}
	noted, err := h.do(ctx, call{script: gatewayScript, words: []string{"noted", publicAddressFile}})
	switch {
	case err != nil:
	case noted != "" && (address == "" || slices.Contains(strings.Fields(noted), address)):
	case noted != "":
		h.say("ssh reaches it at " + address + ", but visitors are sent to " + strings.TrimSpace(noted) + ". To change that, edit " + publicAddressFile + " there")
	case address == "":
		h.say("knows no public IPv4 address. If it has one, run there: echo ADDRESS >" + publicAddressFile)
	default:
		h.say("has no public IPv4 address on an interface, so visitors are sent to " + address + ", as ssh is")
		_, err = h.do(ctx, call{words: []string{"file", publicAddressFile, "644"}, input: strings.NewReader(address + "\n")})
	}
	return err
}
