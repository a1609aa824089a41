// This file resolves the names of a gateway's sites. If the resolver fails, a name counts as
// unknown, and not as having no address.

package dnsrecords

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// resolverVariable names another resolver than the machine's, as HOST:PORT.
	resolverVariable = "HONEYANT_RESOLVER"

	resolvePace     = 15 * time.Second
	namePace        = 100 * time.Millisecond // stretches that for many names
	resolveDeadline = 5 * time.Second
	maxLookups      = 8 // at a time
)

type resolver struct {
	net      *net.Resolver
	wake     chan struct{}
	zonePort string

	mu      sync.Mutex
	answers map[string][]string  // of the names that are wanted; nil while one is unknown
	held    map[string]time.Time // until when each of them waits for its records
	made    map[string][]string  // what the provider has, at the last survey
	byHand  bool                 // none waits
}

func newResolver() *resolver {
	r := &resolver{net: &net.Resolver{PreferGo: true, StrictErrors: true}, wake: make(chan struct{}, 1), zonePort: "53"}
	if server := os.Getenv(resolverVariable); server != "" {
		r.net.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, server)
		}
	}
	return r
}

// fill gives the sites what is known, and has their names looked up from now on.
func (r *resolver) fill(sites []spec.SiteReport) {
	r.mu.Lock()
	defer r.mu.Unlock()
	wanted, held := map[string][]string{}, map[string]time.Time{}
	for i := range sites {
		name := spec.Site{Name: sites[i].Name}.DNSName()
		if name == "" {
			continue
		}
		answer, old := r.answers[name]
		held[name] = r.held[name]
		if !old {
			held[name] = time.Now().Add(longestHold)
			wait.Wake(r.wake)
		}
		wanted[name] = answer
		sites[i].Resolved, sites[i].PointsTo = answer != nil, answer
	}
	r.answers, r.held = wanted, held
}

func (r *resolver) run(ctx context.Context) {
	for ctx.Err() == nil {
		names, pause := r.due()
		var lookups errgroup.Group
		lookups.SetLimit(maxLookups)
		for _, name := range names {
			lookups.Go(func() error {
				r.note(name, r.lookup(ctx, name))
				return nil
			})
		}
		_ = lookups.Wait() // none fails
		select {
		case <-ctx.Done():
		case <-r.wake:
		case <-time.After(pause):
		}
	}
}

func (r *resolver) note(name string, answer []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, wanted := r.answers[name]; wanted {
		r.answers[name] = answer
	}
}

func (r *resolver) lookup(ctx context.Context, name string) []string {
	ctx, cancel := context.WithTimeout(ctx, resolveDeadline)
	defer cancel()
	answer := r.resolve(ctx, spec.SampleName(name))
	if answer != nil && len(answer) == 0 {
		return r.askZone(ctx, spec.SampleName(name), maxAliases)
	}
	return answer
}

// resolve returns nil if the resolver fails, and an empty list if it knows no address.
func (r *resolver) resolve(ctx context.Context, name string) []string {
	ips, err := r.net.LookupNetIP(ctx, "ip", name+".")
	if failure, ok := errors.AsType[*net.DNSError](err); ok && failure.IsNotFound {
		return []string{}
	}
	for i := range ips {
		ips[i] = ips[i].Unmap()
	}
	// /etc/hosts gives a machine's own name such an address, which tells nothing of visitors.
	if err != nil || slices.Contains(ips, netip.AddrFrom4([4]byte{127, 0, 1, 1})) {
		return nil
	}
	return slices.Compact(texts(ips))
}
