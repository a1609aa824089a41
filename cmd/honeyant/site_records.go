//go:build linux && !desk

// This file shows the DNS records that sites need, and the names that point elsewhere. It prints
// what the gateways have found, and looks up nothing itself.

package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/wait"
)

// namePatience is for a gateway to look up a new name at the provider.
const namePatience = 10 * time.Second

// awaitNames returns the gateways once it is known whether the colony can keep the sites' records.
func (b siteClient) awaitNames(ctx context.Context, changes []siteChange, gateways []spec.Machine) []spec.Machine {
	unknown := func(c siteChange) bool {
		return c.site.DNSName() != "" && availability.AtProvider(c.site.DNSName(), gateways) == nil
	}
	for began := time.Now(); len(availability.DNSReports(gateways)) > 0 && slices.ContainsFunc(changes, unknown); {
		if time.Since(began) > namePatience || wait.For(ctx, sitePace) != nil {
			break
		}
		if now, err := b.gateways(ctx); err == nil { // the site is added in any case
			gateways = now
		}
	}
	return gateways
}

// showRecords prints the address records that the names need, as a zone file has them.
func showRecords(states []siteState, gateways []spec.Machine) {
	var lines []string
	var notes []*spec.Problem
	kept := true
	for _, s := range states {
		if s.DNSName() == "" {
			continue
		}
		for _, r := range availability.AddressRecords(gateways) {
			if line := r.Line(s.DNSName()); r.Works && !slices.Contains(lines, line) {
				lines = append(lines, line)
			}
		}
		n := availability.AtProvider(s.DNSName(), gateways)
		kept = kept && n != nil && n.Note == nil
		if n != nil && n.Note != nil && !slices.Contains(notes, n.Note) {
			notes = append(notes, n.Note)
		}
	}
	switch {
	case len(lines) == 0:
		return
	case kept:
		fmt.Println("\nThe colony makes these address records (see: honeyant site dns):")
	case len(availability.DNSReports(gateways)) > 0:
		fmt.Println("\nThese address records are needed (to see which the colony keeps: honeyant site dns):")
	default:
		fmt.Println("\nMake these address records, or let the colony keep them (see: honeyant help dns):")
	}
	for _, line := range lines {
		command.Printf(os.Stdout, "%s\n", line)
	}
	for _, note := range notes {
		showProblem(note.Text, note.Do)
	}
}

func pointingCell(p availability.Pointing) string {
	switch p.State {
	case "":
		return "-"
	case "ok":
		return command.Paint(os.Stdout, command.Good, p.State)
	case "missing":
		return command.Paint(os.Stdout, command.Bad, p.State)
	}
	return command.Paint(os.Stdout, command.Warn, p.State)
}

// showNameNotes says which names lead visitors astray.
func showNameNotes(states []siteState, gateways []spec.Machine) {
	shown := map[string]bool{}
	for _, s := range states {
		if p := s.DNS.Problem(s.DNSName(), len(availability.DNSReports(gateways)) > 0); p != nil && !shown[s.DNSName()] {
			shown[s.DNSName()] = true
			if n := availability.AtProvider(s.DNSName(), gateways); n != nil && n.Note != nil { // waiting would not help
				p.Text, p.Do = p.Text+" "+n.Note.Text, n.Note.Do
			}
			showProblem(p.Text, p.Do)
		}
	}
	showProviderProblems(gateways)
}

func showProviderProblems(gateways []spec.Machine) {
	var notes spec.Notes
	for _, m := range gateways {
		if g := m.Report.Gateway; g != nil && g.DNS != nil && g.DNS.Problem != nil {
			notes.Add("The DNS provider fails", m.Label(), g.DNS.Problem)
		}
	}
	for _, n := range notes {
		showProblem(n.Sentence(), n.Do)
	}
}
