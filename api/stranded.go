// This file warns of the sites and services that a departing machine leaves behind. It only warns,
// because a failing site must not keep a machine in the colony.

package api

import (
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/parse"
)

// Stranded says which sites and services stop without some machines, given by ID or name, or
// returns "". What does not work now is left out.
func (s *Status) Stranded(leaving ...string) string {
	var going []string // IDs and names
	var names []string
	for _, n := range s.Nodes {
		if slices.Contains(leaving, n.ID) || n.Name != "" && slices.Contains(leaving, n.Name) {
			going, names = append(going, n.ID, n.Name), append(names, n.ID)
		}
	}
	stays := func(machine string) bool { return !slices.Contains(going, machine) }
	var sites, services, lines []string
	for _, site := range s.Sites {
		serving := slices.DeleteFunc(slices.Clone(site.Gateways), func(g availability.Gateway) bool { return !g.Serves() })
		if len(serving) > 0 && !slices.ContainsFunc(serving, func(g availability.Gateway) bool { return stays(g.Node) }) {
			sites = append(sites, site.Name)
		}
	}
	for _, service := range s.Services {
		runners := slices.DeleteFunc(slices.Clone(service.Standby), func(name string) bool {
			return slices.ContainsFunc(service.Failed, func(f ServiceFailure) bool { return f.Machine == name })
		})
		if service.Node != "" && service.State != "silent" {
			runners = append(runners, service.Node)
		}
		if service.Copies != nil {
			runners = copyRunners(service.Copies)
		}
		if len(runners) > 0 && !slices.ContainsFunc(runners, stays) {
			services = append(services, service.Path)
		}
	}
	who := strings.Join(names, ", ")
	if len(sites) > 0 {
		lines = append(lines, fmt.Sprintf("Without %s, visitors reach no gateway for these sites: %s.", who, parse.Clean(strings.Join(sites, ", "))))
	}
	if len(services) > 0 {
		lines = append(lines, fmt.Sprintf("Without %s, no machine is left to run these services: %s.", who, parse.Clean(strings.Join(services, ", "))))
	}
	return strings.Join(lines, "\n")
}

// copyRunners returns the machines that run a copy of the live release, or could.
func copyRunners(c *spec.Copies) (ids []string) {
	for _, one := range c.Of(c.Live) {
		if one.State != spec.CopyFailing && one.State != spec.CopySilent {
			ids = append(ids, one.Node)
		}
	}
	return ids
}
