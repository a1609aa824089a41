package availability

import (
	"fmt"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/hosting"
)

func gatewayAt(name, address string) hosting.Machine {
	g := &hosting.GatewayReport{Addresses: []string{address}}
	return hosting.Machine{Name: name, Up: true, Heard: true, Report: hosting.Report{Allowed: hosting.Consent{Sites: true}, Gateway: g}}
}

func pointingOfName(name string, gateways []hosting.Machine) Pointing {
	site := hosting.Site{Name: name}
	return PointingOf(site, SiteGateways(site, 0, gateways), gateways)
}

func TestWhereANamePoints(t *testing.T) {
	for want, answers := range map[string][2]string{ // of the gateways a and b; c is down
		"{ok [] []}": {"1 2", "?"}, "{unknown [] []}": {"?", "?"}, "{missing [192.0.2.1 192.0.2.2] []}": {"", ""},
		"{partly [192.0.2.2] []}": {"1 2", "1"}, "{partly [] [192.0.2.3]}": {"1 2 3", "?"}, "{elsewhere [192.0.2.1 192.0.2.2] [192.0.2.9]}": {"9", "9"},
	} {
		gateways := []hosting.Machine{gatewayAt("a", "192.0.2.1"), gatewayAt("b", "192.0.2.2"), gatewayAt("c", "192.0.2.3"), gatewayAt("private", "10.0.0.1")}
		gateways[2].Up, gateways[2].Heard = false, false
		for i, answer := range answers {
			r := hosting.SiteReport{Name: "a.test", Served: true, Resolved: answer != "?"}
			for _, last := range strings.Fields(answer) {
				r.PointsTo = append(r.PointsTo, "192.0.2."+last)
			}
			gateways[i].Report.Gateway.Sites = []hosting.SiteReport{r}
		}
		p := pointingOfName("a.test", gateways)
		if fmt.Sprint(p) != want || (p.Problem("a.test", false) == nil) != (p.State == "ok" || p.State == "unknown") {
			t.Errorf("%v, want %s", p, want)
		}
	}
}

func TestAPublicNameLacksNoPrivateAddress(t *testing.T) {
	for points, want := range map[string]string{"2001:db8::1": "", "10.0.0.2 2001:db8::1": "10.0.0.1", "": "10.0.0.1 2001:db8::1"} {
		r := hosting.SiteReport{Name: "a.org", Resolved: true, PointsTo: strings.Fields(points)}
		g := &hosting.GatewayReport{Addresses: []string{"10.0.0.1", "2001:db8::1"}, Sites: []hosting.SiteReport{r}}
		p := pointingOfName(r.Name, []hosting.Machine{{Name: "a", Up: true, Heard: true, Report: hosting.Report{Gateway: g}}})
		if strings.Join(p.Lacks, " ") != want {
			t.Errorf("with %q: %+v", points, p)
		}
	}
}

func TestAGatewayBehindAFirewallIsNotCalledDead(t *testing.T) {
	if p := GatewayProblem(hosting.Machine{}); !strings.Contains(p.Do, "may still serve") {
		t.Error(p)
	}
}

func TestRecordsOfAnInternationalNameAreInASCII(t *testing.T) {
	name := hosting.Site{Name: "bücher.org"}.DNSName()
	if line := (AddressRecord{Address: "192.0.2.1"}).Line(name); !strings.HasPrefix(line, "  xn--bcher-kva.org. ") {
		t.Error(line)
	}
	m := gatewayAt("a", "192.0.2.1")
	m.Report.Gateway.DNS = &hosting.DNSReport{Names: []hosting.DNSName{{Name: "xn--bcher-kva.org"}}}
	if AtProvider(name, []hosting.Machine{m}) == nil {
		t.Error("the provider's answer is not found")
	}
}
