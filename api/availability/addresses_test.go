package availability

import (
	"fmt"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
)

func gatewayAt(name, address string) spec.Machine {
	g := &spec.GatewayReport{Addresses: []string{address}}
	return spec.Machine{Name: name, Up: true, Heard: true, Report: spec.Report{Allowed: spec.AllowedRoles{Sites: true}, Gateway: g}}
}

func pointingOfName(name string, gateways []spec.Machine) Pointing {
	site := spec.Site{Name: name}
	return PointingOf(site, SiteGateways(site, 0, gateways), gateways)
}

func TestWhereANamePoints(t *testing.T) {
	for want, answers := range map[string][2]string{ // of the gateways a and b; c is down
		"{ok [] []}": {"1 2", "?"}, "{unknown [] []}": {"?", "?"}, "{missing [192.0.2.1 192.0.2.2] []}": {"", ""},
		"{partly [192.0.2.2] []}": {"1 2", "1"}, "{partly [] [192.0.2.3]}": {"1 2 3", "?"}, "{elsewhere [192.0.2.1 192.0.2.2] [192.0.2.9]}": {"9", "9"},
	} {
		gateways := []spec.Machine{gatewayAt("a", "192.0.2.1"), gatewayAt("b", "192.0.2.2"), gatewayAt("c", "192.0.2.3"), gatewayAt("private", "10.0.0.1")}
		gateways[2].Up, gateways[2].Heard = false, false
		for i, answer := range answers {
			r := spec.SiteReport{Name: "a.test", Served: true, Resolved: answer != "?"}
			for _, last := range strings.Fields(answer) {
				r.PointsTo = append(r.PointsTo, "192.0.2."+last)
			}
			gateways[i].Report.Gateway.Sites = []spec.SiteReport{r}
		}
		p := pointingOfName("a.test", gateways)
		if fmt.Sprint(p) != want || (p.Problem("a.test", false) == nil) != (p.State == "ok" || p.State == "unknown") {
			t.Errorf("%v, want %s", p, want)
		}
	}
}

func TestAPublicNameLacksNoPrivateAddress(t *testing.T) {
	for points, want := range map[string]string{"2001:db8::1": "", "10.0.0.2 2001:db8::1": "10.0.0.1", "": "10.0.0.1 2001:db8::1"} {
		r := spec.SiteReport{Name: "a.org", Resolved: true, PointsTo: strings.Fields(points)}
		g := &spec.GatewayReport{Addresses: []string{"10.0.0.1", "2001:db8::1"}, Sites: []spec.SiteReport{r}}
		p := pointingOfName(r.Name, []spec.Machine{{Name: "a", Up: true, Heard: true, Report: spec.Report{Gateway: g}}})
		if strings.Join(p.Lacks, " ") != want {
			t.Errorf("with %q: %+v", points, p)
		}
	}
}

func TestAGatewayBehindAFirewallIsNotCalledDead(t *testing.T) {
	if p := GatewayProblem(spec.Machine{}); !strings.Contains(p.Do, "may still serve") {
		t.Error(p)
	}
}

func TestRecordsOfAnInternationalNameAreInASCII(t *testing.T) {
	name := spec.Site{Name: "bücher.org"}.DNSName()
	if line := (AddressRecord{Address: "192.0.2.1"}).Line(name); !strings.HasPrefix(line, "  xn--bcher-kva.org. ") {
		t.Error(line)
	}
	m := gatewayAt("a", "192.0.2.1")
	m.Report.Gateway.DNS = &spec.DNSReport{Names: []spec.DNSName{{Name: "xn--bcher-kva.org"}}}
	if AtProvider(name, []spec.Machine{m}) == nil {
		t.Error("the provider's answer is not found")
	}
}
