// This file works out which addresses a name should have, from reports that all gateways share. A
// name keeps the addresses that serve it best, so a fault common to all gateways removes none.

package dnsrecords

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

const (
	maxWitnesses = 3 // gateways that check one address

	// How long an address must have been so before its record changes.
	deadHold      = 15 * time.Second // it does not answer; outlasts a restart
	failingHold   = 30 * time.Second // it answers with errors; outlasts a database's fail-over
	recoveredHold = 10 * time.Second
)

// The grades of an address for one site.
const (
	dead    = 0
	failing = 1 // with errors, or without a certificate, which it can get only once it is in DNS
	serving = 2
)

// gatewayScan is the gateways at one moment.
type gatewayScan struct {
	gateways  []spec.Machine // by ID
	addresses [][]netip.Addr
	sites     []map[string]spec.SiteReport // by name
	hosts     map[string][]spec.Site       // by their name in DNS
}

func newGatewayScan(machines []spec.Machine) *gatewayScan {
	s := &gatewayScan{hosts: map[string][]spec.Site{}}
	s.gateways = slices.DeleteFunc(slices.Clone(machines), func(m spec.Machine) bool { return !m.Report.Allowed.Sites })
	slices.SortFunc(s.gateways, func(a, b spec.Machine) int { return strings.Compare(a.ID, b.ID) })
	s.addresses = spec.VisitorAddresses(s.gateways)
	seen := map[string]bool{}
	for i, m := range s.gateways {
		s.sites = append(s.sites, map[string]spec.SiteReport{})
		if !m.Heard || m.Report.Gateway == nil {
			continue
		}
		for _, r := range m.Report.Gateway.Sites {
			if r.Local {
				continue
			}
			s.sites[i][r.Name] = r
			if seen[r.Name] {
				continue
			}
			seen[r.Name] = true
			site := spec.Site{Name: r.Name}
			if host := site.DNSName(); host != "" {
				s.hosts[host] = append(s.hosts[host], site)
			}
		}
	}
	return s
}

func (s *gatewayScan) runs(i int) bool {
	m := s.gateways[i]
	return m.Up && m.Heard && m.Report.Gateway != nil
}

func (s *gatewayScan) report(i int) spec.DNSReport {
	if !s.runs(i) || s.gateways[i].Report.Gateway.DNS == nil {
		return spec.DNSReport{}
	}
	return *s.gateways[i].Report.Gateway.DNS
}

// witnesses returns the gateways that check an address of gateway i. Its own word would not count:
// it passes no firewall.
func (s *gatewayScan) witnesses(i int, ip netip.Addr) (all []int) {
	for step := 1; step < len(s.gateways) && len(all) < maxWitnesses; step++ {
		w := (i + step) % len(s.gateways)
		canAsk := ip.Is4() && len(s.addresses[w]) == 0 || slices.ContainsFunc(s.addresses[w], func(own netip.Addr) bool { return own.Is4() == ip.Is4() })
		if s.runs(w) && canAsk && !slices.Contains(s.addresses[w], ip) {
			all = append(all, w)
		}
	}
	return all
}

// targets returns what a gateway has to check, each with a site that is served there.
func (s *gatewayScan) targets(self int) map[netip.AddrPort]spec.Site {
	ports := map[uint16]spec.Site{}
	for _, host := range slices.Sorted(maps.Keys(s.hosts)) {
		for _, site := range s.hosts[host] {
			ports[uint16(site.Port())] = site
		}
	}
	all := map[netip.AddrPort]spec.Site{}
	for i := range s.gateways {
		for _, ip := range s.addresses[i] {
			if len(s.sites[i]) == 0 || !slices.Contains(s.witnesses(i, ip), self) {
				continue
			}
			for port, site := range ports {
				all[netip.AddrPortFrom(ip, port)] = site
			}
		}
	}
	return all
}

// reached reports whether any witness gets an answer. Without a witness, the gateway is believed.
func (s *gatewayScan) reached(i int, at netip.AddrPort) (reached, known bool) {
	witnesses := s.witnesses(i, at.Addr())
	for _, w := range witnesses {
		yes, asked := s.report(w).Reaches[at.String()]
		reached, known = reached || yes, known || asked
	}
	alone := len(witnesses) == 0
	return reached || alone, known || alone
}

// acts reports whether a gateway should change the records: all before it are gone, or have a
// problem with the provider. A dead gateway's report lingers, so the witnesses count too.
func (s *gatewayScan) acts(self int) bool {
	for i := range self {
		if r := s.report(i); r.Version != 0 && r.Problem == nil && !s.silent(i) {
			return false
		}
	}
	return true
}

// keepsAll reports whether the acting gateway can change each record. Without its report, the
// answer stays as it was.
func (s *gatewayScan) keepsAll(before bool) bool {
	byHand := func(n spec.DNSName) bool { return n.Note != nil && !n.Unused }
	for i := range s.gateways {
		if r := s.report(i); len(r.Names) > 0 || r.Problem != nil {
			return r.Problem == nil && !slices.ContainsFunc(r.Names, byHand)
		}
	}
	return before
}

func (s *gatewayScan) silent(i int) (silent bool) {
	for _, ip := range s.addresses[i] {
		for _, w := range s.witnesses(i, ip) {
			for at, reached := range s.report(w).Reaches {
				if p, err := netip.ParseAddrPort(at); err != nil || p.Addr() != ip {
					continue
				}
				if reached {
					return false
				}
				silent = true
			}
		}
	}
	return silent
}

// grade sums up how an address serves the sites of one host name. It is negative if not known yet.
func (s *gatewayScan) grade(i int, ip netip.Addr, sites []spec.Site, now time.Time) (sum int) {
	for _, site := range sites {
		r := s.sites[i][site.Name]
		if !r.Served {
			continue
		}
		reached, known := s.reached(i, netip.AddrPortFrom(ip, uint16(site.Port())))
		switch {
		case !known:
			return -1
		case !reached:
		case !r.Answers(), !r.Certified(now):
			sum += failing
		default:
			sum += serving
		}
	}
	return sum
}

// recordPlan is what should become of a name's records. Addresses are sorted.
type recordPlan struct {
	best     []netip.Addr // serve it best now
	add      []netip.Addr // those of best that have done so for long enough
	keep     []netip.Addr // best, and those that have not been worse for long enough
	erring   []netip.Addr // those of best at which no site of the name works
	gateways []netip.Addr // all that the colony has
}

// history remembers since when an address has been among the best of a name, or not.
type history map[string]map[netip.Addr]gatewayState

type gatewayState struct {
	best  bool
	since time.Time // zero: it has been among the best from the start
}

// judge returns the verdict for each name, and the next history.
func (s *gatewayScan) judge(before history, now time.Time) (map[string]recordPlan, history) {
	verdicts, after := map[string]recordPlan{}, history{}
	unsure := slices.ContainsFunc(s.gateways, func(m spec.Machine) bool { return m.Report.Gateway == nil })
	for name, sites := range s.hosts {
		grades, top := s.grades(sites, now)
		for ip, was := range before[name] { // a gateway that falls silent may lose its addresses too
			if _, listed := grades[ip]; !listed && (was.best || unsure || now.Sub(was.since) < deadHold) {
				grades[ip] = dead
			}
		}
		after[name] = map[netip.Addr]gatewayState{}
		var v recordPlan
		for _, ip := range slices.SortedFunc(maps.Keys(grades), netip.Addr.Compare) {
			v.gateways = append(v.gateways, ip)
			is := gatewayState{best: grades[ip] == top && top > dead}
			was, seen := before[name][ip]
			switch {
			case grades[ip] < 0:
				v.keep = append(v.keep, ip)
				continue
			case seen && was.best == is.best:
				is.since = was.since
			case seen || !is.best:
				is.since = now
			}
			after[name][ip] = is
			v.place(ip, is.best, grades[ip], now.Sub(is.since))
		}
		v.erring = except(v.best, s.working(sites))
		verdicts[name] = v
	}
	return verdicts, after
}

// working returns the addresses of the gateways on which one of the sites answers. It may lack its
// certificate: a dead address can be the reason for that.
func (s *gatewayScan) working(sites []spec.Site) (all []netip.Addr) {
	for i := range s.gateways {
		if slices.ContainsFunc(sites, func(site spec.Site) bool { return s.sites[i][site.Name].Answers() }) {
			all = append(all, s.addresses[i]...)
		}
	}
	return all
}

func (s *gatewayScan) grades(sites []spec.Site, now time.Time) (grades map[netip.Addr]int, top int) {
	grades = map[netip.Addr]int{}
	for i := range s.gateways {
		for _, ip := range s.addresses[i] {
			grade := s.grade(i, ip, sites, now)
			if other, shared := grades[ip]; shared { // a replacement may have the address of a dead machine
				grade = max(grade, other)
			}
			grades[ip], top = grade, max(top, grade)
		}
	}
	return grades, top
}

func (v *recordPlan) place(ip netip.Addr, best bool, grade int, lasted time.Duration) {
	if best {
		v.best = append(v.best, ip)
	}
	if best && lasted >= recoveredHold {
		v.add = append(v.add, ip)
	}
	if best || lasted < deadHold || grade > dead && lasted < failingHold {
		v.keep = append(v.keep, ip)
	}
}
