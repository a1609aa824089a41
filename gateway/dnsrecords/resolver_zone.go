// This file works around resolvers that cache a missing name, often for half an hour (RFC 2308). A
// name is not looked up while its records are about to be made, and the zone's own servers may
// overrule "no such name". An address from the resolver is never overruled.

package dnsrecords

import (
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// longestHold bounds the wait for the provider's records.
	longestHold = time.Minute
	// spreadTime lets a new record reach all servers of its zone.
	spreadTime     = 5 * time.Second
	serverDeadline = 2 * time.Second
	maxAliases     = 3
)

// hold says whether the colony has a provider. Until the first call, it may have one.
func (r *resolver) hold(provider bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.byHand = !provider
	wait.Wake(r.wake)
}

// release ends the wait of the names that the provider has, or will not get.
func (r *resolver) release(s *gatewayScan) {
	r.mu.Lock()
	defer r.mu.Unlock()
	soon := time.Now().Add(spreadTime)
	r.made = map[string][]string{}
	for i := range s.gateways {
		for _, n := range s.report(i).Names {
			if len(n.Addresses) > 0 {
				r.made[n.Name] = n.Addresses
			}
			if (len(n.Addresses) > 0 || n.Note != nil) && r.held[n.Name].After(soon) {
				r.held[n.Name] = soon
				wait.Wake(r.wake)
			}
		}
	}
}

// due returns the names to look up now, and the time until the next round.
func (r *resolver) due() (names []string, pause time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	pause = max(resolvePace, time.Duration(len(r.held))*namePace)
	for name, until := range r.held {
		if left := time.Until(until); left > 0 && !r.byHand {
			pause = min(pause, left)
		} else {
			names = append(names, name)
		}
	}
	return names, pause
}

// askZone returns the addresses that the first server of a name's zone to answer has for it. It
// follows so many aliases.
func (r *resolver) askZone(ctx context.Context, name string, aliases int) []string {
	var servers []*net.NS
	for zone := name; len(servers) == 0 && strings.Contains(zone, "."); _, zone, _ = strings.Cut(zone, ".") {
		servers, _ = r.net.LookupNS(ctx, zone+".") // most names are no zones
	}
	client := dns.Client{Dialer: &net.Dialer{Resolver: r.net, Timeout: serverDeadline}}
next:
	for _, server := range servers {
		var l listing
		for _, kind := range []uint16{dns.TypeA, dns.TypeAAAA} {
			question := new(dns.Msg).SetQuestion(name+".", kind).SetEdns0(dns.DefaultMsgSize, false)
			question.RecursionDesired = false
			answer, _, err := client.ExchangeContext(ctx, question, net.JoinHostPort(server.Host, r.zonePort))
			if err != nil || !answer.Authoritative || answer.Truncated {
				continue next
			}
			for _, record := range answer.Answer {
				if alias, ok := record.(*dns.CNAME); ok && aliases > 0 {
					return r.askZone(ctx, strings.TrimSuffix(alias.Target, "."), aliases-1)
				}
				l.add(record, name)
			}
		}
		return slices.Compact(texts(l.addresses))
	}
	return []string{}
}
