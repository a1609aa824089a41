//go:build linux && !desk

// A colony may have many sites, and status must stay short.
//
// Invariant: the sites that need a person come first, and the rest is counted.

package main

import (
	"io"
	"strings"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/hosting/availability"
)

// statusSites is how many sites status lists.
const statusSites = 10

// gatewayWords precede the machines on which a site is in a state.
var gatewayWords = []struct {
	state availability.State
	words string
}{
	{availability.Served, "served by"}, {unnamed, "not in DNS:"}, {availability.Starting, "starting on"}, {availability.Failing, "fails on"},
	{availability.NoCertificate, "no certificate on"}, {availability.Stopped, "no gateway on"}, {availability.Down, "machine down:"},
	{availability.Unknown, "no report from"},
}

// unnamed stands for a gateway that serves a site whose name does not point to it.
const unnamed availability.State = "unnamed"

func showSiteLines(w io.Writer, s *admin.Status) {
	shown := s.Sites[:min(len(s.Sites), statusSites)]
	for _, site := range shown {
		line(w, "site", "%s: %s", command.Clean(site.Name), command.Clean(gatewaysText(&site)))
	}
	if more := s.Availability.Sites.Total - len(shown); more > 0 && len(shown) > 0 {
		line(w, "", "and %d more (honeyant site ls)", more)
	}
}

func gatewaysText(site *availability.Site) string {
	machines := map[availability.State][]string{}
	for _, g := range site.Gateways {
		state := g.State
		if state == availability.Served && g.Unnamed {
			state = unnamed
		}
		machines[state] = append(machines[state], g.Name)
	}
	var parts []string
	switch {
	case site.State == availability.Down, site.State == availability.Starting:
		parts = append(parts, string(site.State))
	case site.Points == availability.ToNowhere, site.Points == availability.ToElsewhere:
		parts = append(parts, "its name points "+site.Points)
	}
	for _, one := range gatewayWords {
		if names := machines[one.state]; len(names) > 0 {
			parts = append(parts, one.words+" "+strings.Join(names, ", "))
		}
	}
	return strings.Join(parts, "; ")
}
