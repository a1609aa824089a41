// This file defines the interface to DNS providers. A change names one record by name, type and
// address, so it touches no other.

package dnsrecords

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"time"

	"github.com/libdns/libdns"

	"github.com/honeyant/honeyant/api/spec"
)

// provider serves one pass over the names. Those have no dot at their end.
type provider interface {
	libdns.RecordAppender
	libdns.RecordDeleter
	// check fails unless the provider answers, and accepts the key. It may ask for the names.
	check(ctx context.Context, names ...string) error
	lookup(ctx context.Context, name string) (listing, error)
	ttl() time.Duration
}

// listing is what a provider has for a name.
type listing struct {
	zone      string // "" if the name is in none of its zones
	addresses []netip.Addr
	alias     bool // it has a CNAME
}

func newProvider(p spec.DNSProvider, web *http.Client) (provider, error) {
	switch p.Kind {
	case spec.RFC2136:
		return &rfc2136{p}, nil
	case spec.Cloudflare:
		return &cloudflareZones{token: p.Secret, web: web, read: map[string]*cloudflareZone{}}, nil
	}
	return nil, errors.New("its entry is damaged, or from a later version")
}
