// This file works out whether visitors can reach each site. A gateway counts only if it has a valid
// certificate and the site's name points to it.

package availability

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

// The further states of a Gateway.
const (
	Stopped       State = "stopped" // its machine is up, and has no report from it
	Failing       State = "failing"
	NoCertificate State = "no-certificate" // or an expired one
)

// Where a site's name points.
const (
	ToGateways  = "gateways"  // to one at least
	ToElsewhere = "elsewhere" // such as to a proxy, or to a machine that was removed
	ToNowhere   = "nowhere"
)

// Site is one name, on all the gateways that should serve it.
type Site struct {
	Name     string    `json:"name"`
	Local    bool      `json:"local,omitempty"` // it belongs to its machines, and not to the colony
	State    State     `json:"state"`
	Debut    bool      `json:"-"` // see Definition
	CanLose  int       `json:"can_lose_nodes"`
	Gateways []Gateway `json:"gateways"`

	Points string   `json:"points,omitempty"`          // empty if that is not known
	Others []string `json:"other_addresses,omitempty"` // of the name, which none of its gateways has

}

// Gateway is a site on one machine.
type Gateway struct {
	Node    string        `json:"node"`
	Name    string        `json:"name"`
	State   State         `json:"state"`
	Problem *spec.Problem `json:"problem,omitempty"`
	Unnamed bool          `json:"not_in_dns,omitempty"` // the name points to other gateways only

	CertificateUntil time.Time `json:"certificate_until,omitzero"`
	Expiring         bool      `json:"certificate_expiring,omitempty"`
	CertificateError string    `json:"certificate_error,omitempty"`

	Machine *Machine `json:"-"`

	untested bool // it refuses the definition, and serves another under that name
}

// Serves reports whether visitors get the site from this gateway.
func (g *Gateway) Serves() bool { return g.State == Served && !g.Unnamed }

// Gateways renew a certificate when a third of its life is left. It is expiring when half of that
// has passed too, but not before longestNotice.
const (
	noticeShare   = 6
	longestNotice = 14 * 24 * time.Hour
)

// expectation is a site, and the machines that should serve it.
type expectation struct {
	Definition
	local    bool
	machines []*Machine
}

// reports has the machines' reports by the names of sites.
type reports map[*Machine]map[string]*spec.SiteReport

func (c *Colony) sites() []Site {
	heard := reports{}
	for i := range c.Machines {
		m := &c.Machines[i]
		if !m.Heard || m.Report.Gateway == nil {
			continue
		}
		heard[m] = map[string]*spec.SiteReport{}
		for j := range m.Report.Gateway.Sites {
			r := &m.Report.Gateway.Sites[j]
			if heard[m][r.Name] == nil { // the colony's comes before the machine's own of that name
				heard[m][r.Name] = r
			}
		}
	}
	var all []Site
	for _, e := range c.expectations() {
		all = append(all, e.assess(heard))
	}
	slices.SortStableFunc(all, func(a, b Site) int {
		return cmp.Or(rank(a.State, a.CanLose)-rank(b.State, b.CanLose), cmp.Compare(a.Name, b.Name))
	})
	return all
}

// expectations lists the colony's sites, and then those of single machines. Machines that have
// added the same domain share that site. One such as ":8080" is another site on each machine.
func (c *Colony) expectations() (all []*expectation) {
	shared := map[string]*expectation{}
	for _, d := range c.Sites {
		e := &expectation{Definition: d}
		for i := range c.Machines {
			if c.Machines[i].Report.Allowed.Sites {
				e.machines = append(e.machines, &c.Machines[i])
			}
		}
		shared[d.Name] = e
		all = append(all, e)
	}
	for i := range c.Machines {
		m := &c.Machines[i]
		for _, name := range m.ownSites() {
			e := shared[name]
			if e == nil {
				e = &expectation{Definition: Definition{Name: name, Age: startTime}, local: true}
				all = append(all, e)
			}
			if !slices.Contains(e.machines, m) {
				e.machines = append(e.machines, m)
			}
			if IsDomain(name) {
				shared[name] = e
			}
		}
	}
	return all
}

func (m *Machine) ownSites() (names []string) {
	if !m.Heard || m.Report.Gateway == nil {
		return m.Added
	}
	for _, r := range m.Report.Gateway.Sites {
		if r.Local {
			names = append(names, r.Name)
		}
	}
	return names
}

// IsDomain reports whether a site has a name that can point to several machines.
func IsDomain(site string) bool {
	host := spec.Site{Name: site}.Host()
	_, err := netip.ParseAddr(host)
	return err != nil && strings.Contains(host, ".") && !strings.HasSuffix(host, ".localhost")
}

func (e *expectation) assess(heard reports) Site {
	s := Site{Name: e.Name, Local: e.local, Debut: e.Debut, Gateways: []Gateway{}}
	var answers [][]string
	for _, m := range e.machines {
		r := heard[m][e.Name]
		s.Gateways = append(s.Gateways, m.gateway(r))
		if r != nil && r.Resolved {
			answers = append(answers, r.PointsTo)
		}
	}
	s.follow(answers)
	s.sumUp(e.Young())
	return s
}

// sumUp gives the site the best state that a visitor may find.
func (s *Site) sumUp(young bool) {
	s.State = Down
	fit := 0
	for _, g := range s.Gateways {
		switch {
		case g.Serves() && g.Machine.Fit:
			s.State = Served
			fit++
		case g.Serves():
			s.State = Served
		case s.State == Served:
		case g.State == Served && len(s.Others) > 0: // one of those may lead to it
			s.State = Unknown
		case g.Unnamed:
		case g.State == Unknown, g.untested:
			s.State = Unknown
		case g.State == Starting, s.Debut && g.State == Failing, young && g.State != Down && g.Problem == nil && g.CertificateError == "":
			s.State = Starting
		}
	}
	if s.State == Served && (s.Points == ToNowhere || s.Points == ToElsewhere) {
		s.State = Unknown // visitors may have another name server, or come through a proxy
	}
	if s.State == Served {
		s.CanLose = max(0, fit-1)
	}
}

// gateway judges a machine's report of a site, which may be nil.
func (m *Machine) gateway(r *spec.SiteReport) Gateway {
	g := Gateway{Node: m.ID, Name: cmp.Or(m.Name, m.ID), Machine: m}
	switch {
	case !m.Up:
		g.State = Down
	case !m.Heard, m.Report.Gateway == nil && m.Report.GatewayProblem == nil && m.Unsure():
		g.State = Unknown
	case m.Report.Gateway == nil && !m.Report.Allowed.Sites && !m.Report.GatewayLost:
		g.State = Unknown // a gateway that is not root does not report
	case m.Report.Gateway == nil:
		g.State, g.Problem = Stopped, m.Report.GatewayProblem
	case r == nil:
		g.State = Starting
	default:
		g.read(r, m.Clock)
	}
	return g
}

// read takes a running gateway's report. now is by that machine's clock.
func (g *Gateway) read(r *spec.SiteReport, now time.Time) {
	g.State = Served
	if !r.Local && (!r.Served || !r.Probed) { // a site in a machine's Caddyfile is never probed
		g.State = Starting
	}
	if r.NeedsCertificate {
		left := r.CertificateUntil.Sub(now)
		g.CertificateUntil, g.CertificateError = r.CertificateUntil, r.CertificateError
		g.Expiring = left > 0 && left < min(r.CertificateUntil.Sub(r.CertificateFrom)/noticeShare, longestNotice)
		if left <= 0 {
			g.State = NoCertificate
		}
	}
	if r.Problem != nil {
		g.State, g.Problem, g.untested = Failing, r.Problem, r.Refused && (r.Served || r.Shadowed)
	}
}

// follow compares the gateways' addresses with those that they have got for the name. Their name
// servers differ while a change spreads, and a gateway then counts only if all have it.
func (s *Site) follow(answers [][]string) {
	if len(answers) == 0 {
		return
	}
	named := slices.Compact(slices.Sorted(slices.Values(slices.Concat(answers...))))
	s.Others = slices.DeleteFunc(slices.Clone(named), func(address string) bool {
		return slices.ContainsFunc(s.Gateways, func(g Gateway) bool { return g.Machine.has(address) })
	})
	switch {
	case len(named) == 0:
		s.Points = ToNowhere
		return
	case len(named) == len(s.Others):
		s.Points = ToElsewhere
		return
	}
	s.Points = ToGateways
	for i := range s.Gateways {
		g := &s.Gateways[i]
		lacks := func(answer []string) bool { return len(answer) > 0 && !slices.ContainsFunc(answer, g.Machine.has) }
		g.Unnamed = slices.ContainsFunc(answers, lacks)
	}
}

func (m *Machine) addresses() []string {
	if m.Report.Gateway == nil || len(m.Report.Gateway.Addresses) == 0 {
		return m.Addresses
	}
	return m.Report.Gateway.Addresses
}

func (m *Machine) has(address string) bool { return slices.Contains(m.addresses(), address) }
