package api_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/availability"
)

func TestTheLastMachineOfASiteOrServiceIsNamed(t *testing.T) {
	s := api.Status{
		Nodes: []api.NodeStatus{{ID: "n1", Name: "ada"}, {ID: "n2", Name: "bob"}, {ID: "n3"}},
		Sites: []availability.Site{
			{Name: "both.org", Gateways: []availability.Gateway{{Node: "n1", State: availability.Served}, {Node: "n2", State: availability.Served}}},
			{Name: "named.org", Gateways: []availability.Gateway{{Node: "n1", State: availability.Served}, {Node: "n3", State: availability.Served, Unnamed: true}}},
			{Name: "dead.org", Gateways: []availability.Gateway{{Node: "n1", State: availability.Failing}}},
		},
		Services: []api.ServiceStatus{{Path: "/db", State: "running", Node: "n1", Standby: []string{"bob"}},
			{Path: "/cache", State: "running", Node: "n3"}, {Path: "/gone", State: "silent", Node: "n1"}},
	}
	for leaving, want := range map[string]string{
		"bob":    "",
		"nobody": "",
		"ada":    "Without n1, visitors reach no gateway for these sites: named.org.",
		"n3":     "Without n3, no machine is left to run these services: /cache.",
		"n1 n2": "Without n1, n2, visitors reach no gateway for these sites: both.org, named.org.\n" +
			"Without n1, n2, no machine is left to run these services: /db.",
	} {
		if got := s.Stranded(strings.Fields(leaving)...); got != want {
			t.Errorf("without %s: %q", leaving, got)
		}
	}
}
