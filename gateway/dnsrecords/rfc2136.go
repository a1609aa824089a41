// This file makes dynamic updates (RFC 2136) with TSIG, for BIND, Knot and PowerDNS. It needs no
// zone transfer, and acts only on signed answers.

package dnsrecords

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/libdns/libdns"
	"github.com/miekg/dns"

	"github.com/honeyant/honeyant/api/spec"
)

const (
	exchangeDeadline = 5 * time.Second
	clockSkew        = 300 // seconds, as RFC 8945 recommends
)

// Knot refuses a zone that it does not have before it looks at the key.
var errForeignZone = errors.New("refuses the zone, and has not signed that answer")

type rfc2136 struct{ spec.DNSProvider }

func (*rfc2136) ttl() time.Duration { return 30 * time.Second }

func (p *rfc2136) exchange(ctx context.Context, m *dns.Msg) (*dns.Msg, error) {
	key := dns.CanonicalName(p.KeyName)
	m.RecursionDesired = false
	m.SetTsig(key, dns.CanonicalName(p.Algorithm), clockSkew, time.Now().Unix())
	client := dns.Client{Net: "tcp", Timeout: exchangeDeadline, TsigSecret: map[string]string{key: p.Secret}}
	answer, _, err := client.ExchangeContext(ctx, m, p.Server)
	var signature *dns.TSIG
	if answer != nil {
		signature = answer.IsTsig()
	}
	switch {
	case signature != nil && signature.Error == dns.RcodeBadTime:
		return nil, fmt.Errorf("the clocks of %s and of this machine differ by more than five minutes", p.Server)
	case signature != nil && signature.Error != 0:
		return nil, fmt.Errorf("%s does not accept the key %s (%s)", p.Server, p.KeyName, dns.RcodeToString[int(signature.Error)])
	case signature != nil && answer.Rcode == dns.RcodeNotAuth: // the library verifies no such answer
		return nil, fmt.Errorf("%s is not in charge of %s", p.Server, m.Question[0].Name)
	case err != nil:
		return nil, err
	case signature == nil && answer.Rcode == dns.RcodeRefused:
		return nil, fmt.Errorf("%s %w", p.Server, errForeignZone)
	case signature == nil:
		return nil, fmt.Errorf("%s has not signed its answer (%s) with the key %s", p.Server, dns.RcodeToString[answer.Rcode], p.KeyName)
	}
	return answer, nil
}

func (p *rfc2136) ask(ctx context.Context, name string, kind uint16) (*dns.Msg, error) {
	return p.exchange(ctx, new(dns.Msg).SetQuestion(dns.Fqdn(name), kind))
}

func (p *rfc2136) responseError(answer *dns.Msg, what string) error {
	return fmt.Errorf("%s answers %s to %s", p.Server, dns.RcodeToString[answer.Rcode], what)
}

// check takes any signed answer, also a refusal. Knot can judge the key only once it has a site.
func (p *rfc2136) check(ctx context.Context, names ...string) error {
	for _, name := range append([]string{"."}, names...) {
		_, err := p.ask(ctx, name, dns.TypeSOA)
		if !errors.Is(err, errForeignZone) {
			return err
		}
	}
	return nil
}

// zoneOf returns the closest zone above a name, or "" if the server is in charge of none.
func (p *rfc2136) zoneOf(ctx context.Context, name string) (string, error) {
	for zone := strings.TrimPrefix(name, "*."); zone != ""; _, zone, _ = strings.Cut(zone, ".") {
		answer, err := p.ask(ctx, zone, dns.TypeSOA)
		switch {
		case errors.Is(err, errForeignZone):
			return "", nil
		case err != nil:
			return "", err
		case answer.Rcode == dns.RcodeServerFailure:
			return "", p.responseError(answer, "a question for "+zone)
		case !answer.Authoritative:
			return "", nil
		}
		for _, r := range answer.Answer {
			if _, ok := r.(*dns.SOA); ok && strings.EqualFold(r.Header().Name, zone+".") {
				return zone, nil
			}
		}
	}
	return "", nil
}

func (p *rfc2136) lookup(ctx context.Context, name string) (l listing, err error) {
	l.zone, err = p.zoneOf(ctx, name)
	if l.zone == "" {
		return l, err
	}
	// A question would also be answered from a wildcard. An update without a change is not.
	exists := new(dns.Msg).SetUpdate(l.zone + ".")
	exists.NameUsed([]dns.RR{&dns.ANY{Hdr: dns.RR_Header{Name: name + "."}}})
	answer, err := p.exchange(ctx, exists)
	switch {
	case err != nil || answer.Rcode == dns.RcodeNameError:
		return l, err
	case answer.Rcode != dns.RcodeSuccess:
		return l, p.responseError(answer, "an update of "+l.zone)
	}
	for _, kind := range []uint16{dns.TypeA, dns.TypeAAAA} {
		answer, err := p.ask(ctx, name, kind)
		if err != nil {
			return l, err
		}
		for _, r := range answer.Answer {
			l.add(r, name)
		}
		if answer.Rcode != dns.RcodeSuccess && !l.alias {
			return l, p.responseError(answer, "a question for "+name)
		}
	}
	return l, nil
}

func (l *listing) add(r dns.RR, name string) {
	if !strings.EqualFold(r.Header().Name, name+".") {
		return
	}
	var ip netip.Addr
	switch r := r.(type) {
	case *dns.A:
		ip, _ = netip.AddrFromSlice(r.A.To4())
	case *dns.AAAA:
		ip, _ = netip.AddrFromSlice(r.AAAA)
	case *dns.CNAME:
		l.alias = true
	}
	if ip.IsValid() {
		l.addresses = append(l.addresses, ip)
	}
}

// AppendRecords implements libdns.RecordAppender.
func (p *rfc2136) AppendRecords(ctx context.Context, zone string, records []libdns.Record) ([]libdns.Record, error) {
	return p.update(ctx, zone, records, (*dns.Msg).Insert)
}

// DeleteRecords implements libdns.RecordDeleter, for records that have a value.
func (p *rfc2136) DeleteRecords(ctx context.Context, zone string, records []libdns.Record) ([]libdns.Record, error) {
	return p.update(ctx, zone, records, (*dns.Msg).Remove)
}

func (p *rfc2136) update(ctx context.Context, zone string, records []libdns.Record, change func(*dns.Msg, []dns.RR)) ([]libdns.Record, error) {
	m := new(dns.Msg).SetUpdate(dns.Fqdn(zone))
	for _, record := range records {
		r := record.RR()
		if r.Data == "" {
			return nil, errors.New("a record without a value stands for all of its name")
		}
		parsed, err := dns.NewRR(fmt.Sprintf("%s %.0f IN %s %s", libdns.AbsoluteName(r.Name, dns.Fqdn(zone)), r.TTL.Seconds(), r.Type, r.Data))
		if err != nil {
			return nil, err
		}
		change(m, []dns.RR{parsed})
	}
	answer, err := p.exchange(ctx, m)
	if err != nil {
		return nil, err
	}
	if answer.Rcode != dns.RcodeSuccess {
		return nil, p.responseError(answer, "an update of "+zone)
	}
	return records, nil
}
