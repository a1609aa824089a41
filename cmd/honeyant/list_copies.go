//go:build linux && !desk

// This file adds an application's copies to `app ls`, `service ls` and `site ls`.

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/deploy"
)

// withCopies adds to a cell how many copies serve.
func withCopies(cell string, c *availability.CopySummary) string {
	if c == nil {
		return cell
	}
	return cell + " (" + c.Count() + ")"
}

// copiesCells returns the columns "state", "machine" and "standing by" of `service ls`.
func copiesCells(s *api.ServiceStatus) []string {
	c := availability.SumUpCopies(s.Copies)
	spare := api.ServiceStatus{Verdict: s.Verdict, Standby: c.Spare}
	return []string{withCopies(serviceState(s), c), cmp.Or(strings.Join(c.Serving, ", "), "none"), cmp.Or(standbyText(&spare), "-")}
}

// showCopies follows a table. Unless always is set, it prints only what the table does not say.
func showCopies(w io.Writer, name string, copies *spec.Copies, always bool) {
	c := availability.SumUpCopies(copies)
	switch {
	case c == nil:
		return
	case always:
		command.PrintText(w, "", strings.ToUpper(c.Text[:1])+c.Text[1:]+".")
	case c.InFlux:
		fmt.Fprintln(w)
		command.PrintText(w, "", name+": "+c.Text+".")
	}
	for _, one := range copies.All {
		if one.State == spec.CopyFailing {
			text := fmt.Sprintf("its copy of release %d has ended %d times in a row. The last time: %s.", one.Release.Number, one.Exits, strings.TrimSuffix(one.Failure, "."))
			showFaults(w, name, []deploy.UnableMachine{{Machine: one.Machine, Problem: spec.Problem{Text: text, Do: "Read its log there: " + spec.LogCommand(one.Release.App, "")}}})
			if always { // the verdict follows
				fmt.Fprintln(w)
			}
		}
	}
}

// addCopies leaves the sites as they are if the leader does not answer.
func (b siteClient) addCopies(ctx context.Context, states []siteState) {
	var board []api.ServiceStatus
	if !slices.ContainsFunc(states, func(s siteState) bool { return s.Release.InCopies() }) || api.ServiceLsMethod.Query(ctx, b.call, &board) != nil {
		return
	}
	for i := range states {
		s := &states[i]
		at := slices.IndexFunc(board, func(one api.ServiceStatus) bool { return one.Copies != nil && one.Copies.Live.App == s.Release.App })
		switch {
		case !s.Release.InCopies():
		case at < 0:
			s.Copies = availability.SumUpCopies(&spec.Copies{Live: s.Release})
		default:
			s.Copies = availability.SumUpCopies(board[at].Copies)
		}
	}
}
