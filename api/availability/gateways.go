// This file finds the gateways that serve a site. A gateway counts only if it has recently reported
// on the current version of the site's definition.

package availability

import (
	"github.com/honeyant/honeyant/api/spec"
)

// SiteGateway is how one gateway fares with a site.
type SiteGateway struct {
	Machine string `json:"machine"`
	// State is serving, failing, refused, loading or down.
	State  string           `json:"state"`
	Report *spec.SiteReport `json:"report,omitempty"`
}

// SiteGateways judges a version of a site's definition on each of the gateways.
func SiteGateways(site spec.Site, version uint64, gateways []spec.Machine) []SiteGateway {
	all := []SiteGateway{}
	for _, m := range gateways {
		g := SiteGateway{Machine: m.Label(), State: "serving", Report: m.SiteReport(site.Key())}
		switch r := g.Report; {
		case !m.Heard || m.Report.Gateway == nil:
			g.State = "down"
		case r == nil || r.Version != version:
			g.State, g.Report = "loading", nil
		case r.Refused:
			g.State = "refused"
		case r.Problem != nil:
			g.State = "failing"
		}
		all = append(all, g)
	}
	return all
}

// GatewayProblem says why a machine has no working gateway.
func GatewayProblem(m spec.Machine) *spec.Problem {
	switch {
	case !m.Up:
		return &spec.Problem{Text: "the machine is down, or the others cannot reach it", Do: "If the machine is running, it may still serve visitors, so check its firewall. See: honeyant status"}
	case !m.Heard:
		return &spec.Problem{Text: "the machine does not answer", Do: "See: honeyant status"}
	case m.Report.GatewayProblem != nil:
		return m.Report.GatewayProblem
	}
	return &spec.Problem{Text: "it has not reported yet", Do: "Look again in a minute: honeyant site ls"}
}
