// This file gives one SiteID to all spellings of a host and port, such as Example.org and
// https://example.org/, or bücher.org and xn--bcher-kva.org. A site keeps the name and the key of
// its first spelling.

package spec

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/idna"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// SFTP is the name of the SFTP server among the sites.
const SFTP = "sftp"

const (
	sitePrefix          = registry.Sites
	httpPort, httpsPort = 80, 443
	sftpPort            = 2022
)

var siteName = lazyregexp.New(`^(https?://)?((?:\*\.)?[\pL\d_][\pL\d_-]*(?:\.[\pL\d_][\pL\d_-]*)*|\[[\da-f:.]+\])?\.?(?::(\d+))?/?$`)

var (
	aroundHost = lazyregexp.New(`^(https?://)?([^:/]+)(.*)$`)
	// asBrowsers maps a host as browsers do. It leaves the ASCII characters to siteName.
	asBrowsers = idna.New(idna.MapForLookup(), idna.StrictDomainName(false), idna.CheckHyphens(false))
)

// loadable writes the host in ASCII, unless gateways take it as it is. They refuse combining marks,
// as in Hindi, and would serve full-width letters under a name that no browser asks for.
func loadable(text string) string {
	text = strings.ToLower(text)
	parts := aroundHost.FindStringSubmatch(text)
	if parts == nil {
		return text
	}
	asked, err := asBrowsers.ToASCII(parts[2])
	if err != nil || asked == inASCII(parts[2]) && siteName.MatchString(text) {
		return text
	}
	return parts[1] + asked + parts[3]
}

// inASCII returns a host as Caddy serves it.
func inASCII(host string) string {
	ascii, err := idna.ToASCII(host)
	if err != nil {
		return host
	}
	return ascii
}

type siteAddress struct {
	host string // without brackets
	port int
	tls  bool
}

func portOf(text string) int {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0
	}
	return int(n)
}

// parseName follows Caddy: a host means HTTPS, except on port 80.
func parseName(text string) (a siteAddress, ok bool) {
	parts := siteName.FindStringSubmatch(strings.ToLower(text))
	if parts == nil || parts[2]+parts[3] == "" || parts[3] != "" && portOf(parts[3]) == 0 {
		return a, false
	}
	scheme := parts[1]
	a.host, a.port = parts[2], portOf(parts[3])
	if inner, bracketed := strings.CutPrefix(a.host, "["); bracketed {
		ip, err := netip.ParseAddr(strings.TrimSuffix(inner, "]"))
		if err != nil {
			return a, false
		}
		a.host = ip.String()
	}
	a.tls = scheme == "https://" || scheme == "" && (a.port == httpsPort || a.host != "" && a.port != httpPort)
	if a.tls {
		a.port = cmp.Or(a.port, httpsPort)
		return a, a.host != "" && a.port != httpPort
	}
	a.port = cmp.Or(a.port, httpPort)
	return a, a.port != httpsPort
}

func (a siteAddress) hostPort() string { return net.JoinHostPort(a.host, strconv.Itoa(a.port)) }

func errNoName(text string) error {
	return fmt.Errorf("%q is no name of a site; write example.org, example.org:8443, 10.0.0.5, or :8080 for plain HTTP", text)
}

// SiteName returns the shortest spelling of a name: example.org, example.org:8443,
// http://example.org, :8080 or sftp.
func SiteName(text string) (string, error) {
	a, ok := parseName(loadable(text))
	switch {
	case !ok || a.host == "import": // a word of the Caddyfile
		return "", errNoName(text)
	case portOf(a.host) != 0: // a port without its colon
		return "", errNoName(text)
	case a.tls:
		return strings.TrimSuffix(a.hostPort(), ":443"), nil
	case a.host == "":
		return a.hostPort(), nil
	}
	return "http://" + strings.TrimSuffix(a.hostPort(), ":80"), nil
}

// SiteKey returns the registry's key for a site's name. To look for a typed name, use FindSite.
func SiteKey(name string) string {
	if a, ok := parseName(name); ok {
		name = strings.TrimSuffix(a.hostPort(), ":443")
	}
	return sitePrefix + name
}

// SiteID returns what all spellings of a site's name have in common.
func SiteID(name string) string {
	a, ok := parseName(name)
	if !ok {
		return name
	}
	a.host = inASCII(a.host)
	return a.hostPort()
}

// FindSite returns the index of the name that a person means, or -1. The same spelling comes first,
// since 0.6.0 could store two for one host.
func FindSite(names []string, typed string) int {
	key, id := SiteKey(typed), SiteID(loadable(typed))
	i := slices.IndexFunc(names, func(name string) bool { return SiteKey(name) == key })
	if i >= 0 {
		return i
	}
	return slices.IndexFunc(names, func(name string) bool { return SiteID(name) == id })
}

// Respell returns the sites with the hosts spelled as in the known names, or else as in the first
// site that has them. Of sites that become the same, the first stays.
func Respell(sites []Site, known []string) (all []Site) {
	hosts, stored := map[string]string{}, map[string]bool{}
	for _, name := range known {
		hosts[SiteID(name)], stored[SiteKey(name)] = Site{Name: name}.Host(), true
	}
	seen := map[string]bool{}
	for _, s := range sites {
		id := SiteID(s.Name)
		if hosts[id] != "" && !stored[s.Key()] {
			s.Name = strings.Replace(s.Name, s.Host(), hosts[id], 1)
		}
		if !seen[s.Key()] {
			all = append(all, s)
		}
		hosts[id], seen[s.Key()] = s.Host(), true
	}
	return all
}

// Key is the site's key in the registry.
func (s Site) Key() string { return SiteKey(s.Name) }

// Host is the host name or IP address, or "" for SFTP and for a site that takes any host.
func (s Site) Host() string {
	if s.Name == SFTP {
		return ""
	}
	a, _ := parseName(s.Name)
	return a.host
}

// ASCIIHost is Host as DNS and certificates spell it.
func (s Site) ASCIIHost() string { return inASCII(s.Host()) }

// Port is where visitors connect.
func (s Site) Port() int {
	if s.Name == SFTP {
		_, port, _ := net.SplitHostPort(s.SFTPListen)
		return cmp.Or(portOf(port), sftpPort)
	}
	a, _ := parseName(s.Name)
	return a.port
}

// TLS reports whether the site needs a certificate.
func (s Site) TLS() bool {
	a, ok := parseName(s.Name)
	return ok && a.tls && s.Name != SFTP
}
