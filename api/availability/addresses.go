// This file checks that a site's name has the addresses of all gateways in DNS. A name counts as
// right only if every gateway that has looked it up agrees.

package availability

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
)

// AddressRecord is one that each site's name needs.
type AddressRecord struct {
	Address, Machine string
	Works            bool // its gateway reports
}

// AddressRecords returns the records that lead visitors to the gateways.
func AddressRecords(gateways []spec.Machine) (all []AddressRecord) {
	for i, addresses := range spec.VisitorAddresses(gateways) {
		for _, ip := range addresses {
			all = append(all, AddressRecord{ip.String(), gateways[i].Label(), gateways[i].Up && gateways[i].Heard})
		}
	}
	return all
}

// Line writes the record as a zone file has it.
func (r AddressRecord) Line(name string) string {
	kind := "A"
	if strings.Contains(r.Address, ":") {
		kind = "AAAA"
	}
	return fmt.Sprintf("  %s.  60  IN  %-4s  %s  ; %s", name, kind, r.Address, r.Machine)
}

// DNSReports returns those of the gateways that know of a provider.
func DNSReports(gateways []spec.Machine) (all []spec.DNSReport) {
	for _, m := range gateways {
		if g := m.Report.Gateway; g != nil && g.DNS != nil {
			all = append(all, *g.DNS)
		}
	}
	return all
}

// AtProvider returns what the provider has for a host name, or nil if no gateway has asked it.
func AtProvider(name string, gateways []spec.Machine) *spec.DNSName {
	for _, r := range DNSReports(gateways) {
		if n := r.Lookup(name); n != nil {
			return n
		}
	}
	return nil
}

// Pointing is where a site's name points.
type Pointing struct {
	// State is ok, partly, elsewhere, missing or unknown; empty for a site without a name.
	State  string   `json:"state,omitempty"`
	Lacks  []string `json:"lacks,omitempty"`  // addresses of gateways that serve the site
	Others []string `json:"others,omitempty"` // addresses of no working gateway
}

func isPrivateAddress(text string) bool {
	ip, _ := netip.ParseAddr(text)
	return !spec.IsPublic(ip)
}

// PointingOf judges a site's name by what its gateways have looked up.
func PointingOf(site spec.Site, states []SiteGateway, gateways []spec.Machine) (p Pointing) {
	if site.DNSName() == "" {
		return p
	}
	records := AddressRecords(gateways)
	var answered, found, ours bool
	for _, g := range states {
		if g.Report == nil || !g.Report.Resolved {
			continue
		}
		answered = true
		for _, address := range g.Report.PointsTo {
			found = true
			ours = ours || slices.ContainsFunc(records, func(r AddressRecord) bool { return r.Address == address })
			if !slices.ContainsFunc(records, func(r AddressRecord) bool { return r.Address == address && r.Works }) {
				p.Others = append(p.Others, address)
			}
		}
		public := len(g.Report.PointsTo) > 0 && !slices.ContainsFunc(g.Report.PointsTo, isPrivateAddress)
		for _, r := range records {
			if public && ours && isPrivateAddress(r.Address) { // a site with only IPv6 needs none
				continue
			}
			serves := func(g SiteGateway) bool { return g.Machine == r.Machine && g.State == "serving" }
			if slices.ContainsFunc(states, serves) && !slices.Contains(g.Report.PointsTo, r.Address) {
				p.Lacks = append(p.Lacks, r.Address)
			}
		}
	}
	p.Lacks = slices.Compact(slices.Sorted(slices.Values(p.Lacks)))
	p.Others = slices.Compact(slices.Sorted(slices.Values(p.Others)))
	switch {
	case !answered:
		p.State = "unknown"
	case !found:
		p.State = "missing"
	case !ours:
		p.State = "elsewhere"
	case len(p.Lacks)+len(p.Others) > 0:
		p.State = "partly"
	default:
		p.State = "ok"
	}
	return p
}

// Problem returns nil if the name is right, or not known.
func (p Pointing) Problem(name string, managed bool) *spec.Problem {
	var faults, steps []string
	if len(p.Others) > 0 {
		faults = append(faults, "points to "+spec.Listed(p.Others)+", where no gateway of the colony works")
		steps = append(steps, "Unless a proxy of yours is there, delete the record for "+spec.Listed(p.Others)+".")
	}
	if len(p.Lacks) > 0 {
		faults = append(faults, "has no record for "+spec.Listed(p.Lacks))
		steps = append(steps, "Add the missing address records. The colony can keep them: honeyant help dns")
	}
	if len(faults) == 0 {
		return nil
	}
	if managed {
		steps = []string{"Resolvers take some minutes to see a change. To see what the provider has: honeyant site dns"}
	}
	return &spec.Problem{Text: name + " " + strings.Join(faults, ", and ") + ".", Do: strings.Join(steps, " ")}
}

// DNSState is what `site dns` shows.
type DNSState struct {
	Provider string         `json:"provider"` // "" if there is none
	Server   string         `json:"server,omitempty"`
	KeptBy   string         `json:"kept_by,omitempty"` // a machine
	Names    []spec.DNSName `json:"names"`
	Problem  *spec.Problem  `json:"problem,omitempty"`
}

// DNSStateOf takes the first gateway that has no problem with the provider, or else the first.
func DNSStateOf(p spec.DNSProvider, version uint64, gateways []spec.Machine) DNSState {
	s := DNSState{Names: []spec.DNSName{}}
	if version == 0 {
		return s
	}
	s.Provider, s.Server = cmp.Or(p.Kind, "unknown"), p.Server
	for _, m := range gateways {
		g := m.Report.Gateway
		if g == nil || g.DNS == nil || g.DNS.Version != version || !g.DNS.Asked {
			continue
		}
		if s.KeptBy == "" || s.Problem != nil && g.DNS.Problem == nil {
			s.KeptBy, s.Problem = m.Label(), g.DNS.Problem
			s.Names = append([]spec.DNSName{}, g.DNS.Names...)
		}
	}
	return s
}
