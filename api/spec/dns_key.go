// This file parses a DNS provider's key in the forms in which people have it. No error repeats the
// input.

package spec

import (
	"encoding/base64"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

var (
	cloudflareToken = lazyregexp.New(`^[\w-]{20,}$`)
	domainName      = lazyregexp.New(`^[\w-]{1,63}(\.[\w-]{1,63})*\.?$`)

	// bindKey begins a key file of BIND.
	bindKey       = lazyregexp.New(`(?m)^\s*key\s+"?([^\s"{]+)"?\s*\{`)
	bindAlgorithm = lazyregexp.New(`\balgorithm\s+"?([\w.-]+)`)
	bindSecret    = lazyregexp.New(`\bsecret\s+"([^"]*)"`)
	// lineKey is the form of nsupdate. Knot's keymgr prints it as a comment.
	lineKey = lazyregexp.New(`(?m)^(?:# )?([\w.-]+):([\w.-]+):(\S+)\s*$`)

	tsigAlgorithms = []string{"hmac-sha1", "hmac-sha224", "hmac-sha256", "hmac-sha384", "hmac-sha512"}
)

// ParseNameServer returns HOST:PORT for a name server, with or without its port.
func ParseNameServer(text string) (string, error) {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		host, port = strings.Trim(text, "[]"), "53"
	}
	_, noAddress := netip.ParseAddr(host)
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 || noAddress != nil && !domainName.MatchString(host) {
		return "", errors.New("name the zones' primary server: --server ns1.example.org, or with a port 192.0.2.1:53")
	}
	return net.JoinHostPort(host, port), nil
}

// ParseKey takes the key from a text, as the provider's kind needs it.
func (p *DNSProvider) ParseKey(text string) error {
	if p.Kind == Cloudflare {
		if !cloudflareToken.MatchString(text) {
			return errors.New("that is no API token of Cloudflare; give the token alone, on standard input")
		}
		p.Secret = text
		return nil
	}
	names := bindKey.FindAllStringSubmatch(text, -1)
	algorithm, secret := bindAlgorithm.FindStringSubmatch(text), bindSecret.FindStringSubmatch(text)
	switch line := lineKey.FindStringSubmatch(text); {
	case len(names) > 1:
		return errors.New("the file has several keys; give only the colony's")
	case len(names) == 1 && algorithm != nil && secret != nil:
		p.Algorithm, p.KeyName, p.Secret = algorithm[1], names[0][1], secret[1]
	case line != nil:
		p.Algorithm, p.KeyName, p.Secret = line[1], line[2], line[3]
	default:
		return errors.New("that is no TSIG key; give a file as `tsig-keygen colony` prints it on standard input, or ALGORITHM:NAME:SECRET")
	}
	p.Algorithm = strings.TrimSuffix(strings.ToLower(p.Algorithm), ".")
	decoded, err := base64.StdEncoding.DecodeString(p.Secret)
	switch {
	case !slices.Contains(tsigAlgorithms, p.Algorithm):
		return errors.New("the key's algorithm is none of " + Listed(tsigAlgorithms) + "; make a new one: tsig-keygen colony")
	case !domainName.MatchString(p.KeyName):
		return errors.New("the key's name is no domain name")
	case err != nil || len(decoded) == 0:
		return errors.New("the key's secret is not in base64; copy it whole")
	}
	return nil
}
