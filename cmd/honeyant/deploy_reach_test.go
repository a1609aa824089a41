//go:build linux && !desk

package main

import (
	"fmt"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

func TestADeployNamesTheGatewaysThatItCannotReach(t *testing.T) {
	plain, secure, gone := httptest.NewServer(nil), httptest.NewTLSServer(nil), httptest.NewServer(nil)
	defer plain.Close()
	defer secure.Close()
	gone.Close()
	at := func(s *httptest.Server) netip.AddrPort { return netip.MustParseAddrPort(s.Listener.Addr().String()) }
	got := unreached(t.Context(), []source.Entrance{
		{Machine: "web1", Address: at(plain), Site: "http://example.org"}, {Machine: "web1", Address: at(secure), Site: "example.org"},
		{Machine: "web2", Address: at(gone), Site: "http://example.org"}, {Machine: "web2", Address: at(plain), Site: "example.org"},
	})
	want := fmt.Sprintf("cannot reach web2 at %s and %s,", at(gone), at(plain))
	if len(got) != 1 || !strings.Contains(got[0], want) || !strings.Contains(got[0], "firewall") {
		t.Errorf("%q", got)
	}
}

func TestADeploySaysOnceThatItReachesNoGateway(t *testing.T) {
	for network, advice := range map[string]string{"203.0.113.": "firewall", "10.0.0.": "are private"} {
		got := describeUnreached([]source.Entrance{
			{Machine: "web1", Address: netip.MustParseAddrPort(network + "1:443")}, {Machine: "web2", Address: netip.MustParseAddrPort(network + "2:443")},
		}, []error{os.ErrDeadlineExceeded, os.ErrDeadlineExceeded})
		want := fmt.Sprintf("web1 at %s1:443; web2 at %[1]s2:443.", network)
		if len(got) != 1 || !strings.Contains(got[0], "reaches no gateway") || !strings.Contains(got[0], want) || !strings.Contains(got[0], advice) {
			t.Fatalf("%q", got)
		}
		if !strings.Contains(got[0], "honeyant node allow sites") {
			t.Errorf("%q does not say what opens the ports", got)
		}
	}
}

func TestTheEntrancesAreThoseOfServingGateways(t *testing.T) {
	sites := []spec.Site{{Name: "example.org"}, {Name: "www.example.org"}, {Name: ":8080"}}
	var reports []spec.SiteReport
	for _, s := range sites {
		reports = append(reports, spec.SiteReport{Name: s.Name, Version: 1})
	}
	gateways := []spec.Machine{
		{Heard: true, Report: spec.Report{Gateway: &spec.GatewayReport{Addresses: []string{"203.0.113.1"}}}},
		{Heard: true, Report: spec.Report{Gateway: &spec.GatewayReport{Addresses: []string{"203.0.113.2"}, Sites: reports}}},
	}
	var states []siteState
	for _, s := range sites {
		states = append(states, stateOf(s, 1, gateways))
	}
	var got []string
	for _, e := range entrancesOf(states, gateways) {
		got = append(got, e.Address.String()+" "+e.Site)
	}
	if strings.Join(got, ", ") != "203.0.113.2:80 http://example.org, 203.0.113.2:443 example.org, 203.0.113.2:8080 :8080" {
		t.Errorf("%q", got)
	}
}
