// This file refuses host names that Caddy takes, but certificate authorities or browsers do not.
// Only new sites are checked, so stored ones still load.

package spec

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// These are the limits of DNS, in bytes (RFC 1035).
const (
	maxLabel = 63
	maxHost  = 253
)

// privateEndings get the certificates of the gateways' own authority even without --internal.
var privateEndings = []string{".localhost", ".local", ".internal", ".home.arpa"}

// CheckCertifiable refuses an HTTPS site whose name can never get a certificate.
func (s Site) CheckCertifiable() error {
	host := s.ASCIIHost()
	if _, err := netip.ParseAddr(host); err == nil || !s.TLS() {
		return nil
	}
	labels := strings.Split(host, ".")
	refuse := func(why, step string) error {
		return fmt.Errorf("%s can never get a certificate, because %s; %s", s.Name, why, step)
	}
	const private = "choose another name, or add --internal for a private network"
	switch {
	case len(host) > maxHost || slices.ContainsFunc(labels, func(label string) bool { return len(label) > maxLabel }):
		return refuse(fmt.Sprintf("a name has at most %d characters between two dots, and %d in all", maxLabel, maxHost), "choose a shorter one")
	case strings.Trim(labels[len(labels)-1], "0123456789") == "":
		return refuse("it is neither a host name nor an IP address", "check its spelling")
	case s.Internal, slices.ContainsFunc(privateEndings, func(end string) bool { return strings.HasSuffix("."+host, end) }):
		return nil
	case strings.Contains(host, "_"):
		return refuse("authorities sign no name with an underscore", private)
	case slices.ContainsFunc(labels, func(label string) bool { return strings.HasSuffix(label, "-") }):
		return refuse("a part of it ends with a hyphen", private)
	case len(labels) == 1:
		return refuse("it lacks a domain such as example.org", private)
	}
	return nil
}
