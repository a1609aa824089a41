//go:build linux && !desk

// This file defines `site ls`. It also lists unreadable entries, so that a person can remove them.

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

type storedSite struct {
	spec.Site
	entry registry.Entry
}

// readSite takes what it understands, so that any entry can be listed and removed.
func readSite(e registry.Entry) storedSite {
	s := storedSite{entry: e}
	if json.Unmarshal(e.Value, &s.Site) != nil || s.Key() != e.Key {
		s.Site = spec.Site{Name: strings.TrimPrefix(e.Key, registry.Sites)}
	}
	return s
}

func (b siteClient) list(ctx context.Context) (all []storedSite, _ error) {
	entries, err := b.registry().List(ctx, registry.Sites)
	for _, e := range entries {
		all = append(all, readSite(e))
	}
	return all, err
}

func namesOfSites(all []storedSite) (names []string) {
	for _, s := range all {
		names = append(names, s.Name)
	}
	return names
}

// siteState is a site with what its gateways report.
type siteState struct {
	spec.Site
	ServedBy []string                   `json:"served_by"`
	Gateways []availability.SiteGateway `json:"gateways"`
	DNS      availability.Pointing      `json:"dns,omitzero"`
	Copies   *availability.CopySummary  `json:"copies,omitempty"` // of its application; only in `site ls`
}

func stateOf(site spec.Site, version uint64, gateways []spec.Machine) siteState {
	s := siteState{Site: site, ServedBy: []string{}, Gateways: availability.SiteGateways(site, version, gateways)}
	for _, g := range s.Gateways {
		if g.State == "serving" || g.State == "failing" {
			s.ServedBy = append(s.ServedBy, g.Machine)
		}
	}
	s.DNS = availability.PointingOf(site, s.Gateways, gateways)
	return s
}

func siteList(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "ls", Short: "Show the colony's sites, and whether visitors are served", Args: cobra.NoArgs,
		Long:    "For each site: its flags, how many gateways answer without errors, whether its name points to them, and its certificate. Problems follow, each with the next step.",
		Example: "  honeyant site ls",
		RunE: func(cmd *cobra.Command, _ []string) error {
			b, err := o.siteClient(cmd.Context())
			if err != nil {
				return err
			}
			all, err := b.list(cmd.Context())
			if err != nil {
				return err
			}
			machines, err := b.machines(cmd.Context())
			if err != nil {
				return err
			}
			gateways := slices.DeleteFunc(slices.Clone(machines), func(m spec.Machine) bool { return !m.Report.Allowed.Sites })
			states := []siteState{}
			for _, s := range all {
				states = append(states, stateOf(s.Site, s.entry.Version, gateways))
			}
			b.addCopies(cmd.Context(), states)
			if o.json {
				return command.PrintJSON(os.Stdout, states)
			}
			b.showSites(states, gateways)
			showOwnSites(machines)
			return nil
		},
	}
}

func (b siteClient) showSites(states []siteState, gateways []spec.Machine) {
	if len(states) == 0 {
		fmt.Println("The colony has no site. To begin: honeyant site add example.org --root /srv/colony/www")
		showSiteNotes(nil, gateways)
		return
	}
	var rows [][]string
	for _, s := range states {
		rows = append(rows, []string{s.Name, withCopies(b.flags(s.Site), s.Copies), s.gatewaysCell(), pointingCell(s.DNS), s.certificateCell()})
	}
	command.PrintWideTable(os.Stdout, []string{"site", "serves", "gateways", "dns", "certificate"}, rows, "serves")
	if len(gateways) == 0 {
		showProblem("No machine allows sites, so none serves them.", "Run `honeyant up` again with --allow sites, or on each machine: honeyant node allow sites")
	}
	showSiteNotes(states, gateways)
	showNameNotes(states, gateways)
}

func (s siteState) gatewaysCell() string {
	good := 0
	for _, g := range s.Gateways {
		if g.State == "serving" && !lacksCertificate(g.Report) {
			good++
		}
	}
	colour := command.Good
	if good == 0 {
		colour = command.Bad
	} else if good < len(s.Gateways) {
		colour = command.Warn
	}
	return command.Paint(os.Stdout, colour, fmt.Sprintf("%d of %d", good, len(s.Gateways)))
}

func lacksCertificate(r *spec.SiteReport) bool {
	return r != nil && r.NeedsCertificate && r.CertificateUntil.Before(time.Now())
}

// certificateCell shows the worst of the gateways.
func (s siteState) certificateCell() string {
	var ends []time.Time
	for _, g := range s.Gateways {
		if g.Report != nil && g.Report.NeedsCertificate {
			ends = append(ends, g.Report.CertificateUntil)
		}
	}
	if len(ends) == 0 {
		return "-"
	}
	switch first := slices.MinFunc(ends, time.Time.Compare); {
	case first.IsZero():
		return command.Paint(os.Stdout, command.Bad, "missing")
	case first.Before(time.Now()):
		return command.Paint(os.Stdout, command.Bad, "expired")
	case s.Internal:
		return "internal"
	default:
		return "until " + first.Local().Format(time.DateOnly)
	}
}

func showSiteNotes(states []siteState, gateways []spec.Machine) {
	var notes spec.Notes
	for _, m := range gateways {
		if !m.Heard {
			notes.Add("The colony knows of no working gateway", m.Label(), availability.GatewayProblem(m))
		} else if m.Report.Gateway == nil || m.Report.GatewayProblem != nil {
			notes.Add("There is no working gateway", m.Label(), availability.GatewayProblem(m))
		}
	}
	for _, s := range states {
		for _, g := range s.Gateways {
			switch {
			case g.State == "refused" && g.Report.Served:
				notes.Add(s.Name+" keeps its earlier definition", g.Machine, g.Report.Problem)
			case g.State == "refused":
				notes.Add(s.Name+" cannot be served", g.Machine, g.Report.Problem)
			case g.State == "failing":
				notes.Add(s.Name+" fails", g.Machine, g.Report.Problem)
			case g.State == "loading":
				notes.Add(s.Name+" is not loaded yet", g.Machine, &spec.Problem{Text: "the gateway has not reported it"})
			}
		}
		s.noteCertificate(&notes)
	}
	for _, n := range notes {
		showProblem(n.Sentence(), n.Do)
	}
}

// noteCertificate names one error for all gateways: theirs differ only in details.
func (s siteState) noteCertificate(notes *spec.Notes) {
	p := &spec.Problem{Text: "it has been ordered", Do: "Look again in a minute: honeyant site ls"}
	var machines []string
	about := s.Name + " has no certificate"
	for _, g := range s.Gateways {
		if g.Report == nil || !lacksCertificate(g.Report) && g.Report.CertificateError == "" {
			continue
		}
		machines = append(machines, g.Machine)
		if !lacksCertificate(g.Report) {
			about = s.Name + " cannot renew its certificate"
		}
		if g.Report.CertificateError != "" {
			p.Text, p.Do = g.Report.CertificateError, "Point the name to the gateways, and open ports 80 and 443. They try again by themselves."
		}
	}
	if s.DNS.State == "missing" && !s.Internal {
		p.Text, p.Do = "its name has no address yet", "Make the address records. The certificate then comes within two minutes."
	}
	for _, m := range machines {
		notes.Add(about, m, p)
	}
}

func showProblem(text, do string) {
	fmt.Println()
	command.PrintText(os.Stdout, command.Paint(os.Stdout, command.Warn, "! "), text)
	if do != "" {
		command.PrintText(os.Stdout, "  ", "What to do: "+do)
	}
}

// showOwnSites names the sites that die with their machines.
func showOwnSites(machines []spec.Machine) {
	const most = 5
	for _, m := range machines {
		var names []string
		if g := m.Report.Gateway; g != nil {
			for _, r := range g.Sites {
				if r.Local {
					names = append(names, r.Name)
				}
			}
		}
		if len(names) > 0 {
			fmt.Println()
			command.PrintText(os.Stdout, "", fmt.Sprintf("%s also serves %s, for itself alone. To move what `gateway add` has added into the colony, run there: honeyant site import", m.Label(), listed(atMost(most, names))))
		}
	}
}

// atMost replaces the end of a long list by its number.
func atMost(most int, names []string) []string {
	if len(names) <= most {
		return names
	}
	return append(names[:most:most], fmt.Sprintf("%d more", len(names)-most))
}
