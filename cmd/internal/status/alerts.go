//go:build linux && !desk

// This file prints the alert settings, always with where alerts go and which channel fails.

package status

import (
	"fmt"
	"io"
	"strings"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/daemon/alerts"
)

// Alerts prints what was told and where messages go.
func Alerts(w io.Writer, r *alerts.Report) {
	for _, a := range r.Alerts {
		if !a.Gone.IsZero() {
			fmt.Fprintln(w)
			command.PrintText(w, "- ", fmt.Sprintf("Clear since %s, waiting to confirm: %s", a.Gone.Local().Format("15:04:05"), a.Title))
		}
	}
	if len(r.Told) > 0 {
		fmt.Fprintln(w)
		rows := [][]string{}
		for _, m := range r.Told {
			rows = append(rows, []string{m.At.Local().Format("2006-01-02 15:04"), string(m.Event), m.Title})
		}
		command.PrintTable(w, []string{"told at", "event", "what"}, rows)
	}
	fmt.Fprintln(w)
	AlertSettings(w, r)
}

// AlertSettings prints the channels, limits and reminders.
func AlertSettings(w io.Writer, r *alerts.Report) {
	tells, pings := false, false
	for _, way := range r.Ways {
		tells, pings = tells || way.Name != "ping", pings || way.Name == "ping"
		state := "nothing sent yet"
		if !way.Last.IsZero() {
			state = "delivered last on " + way.Last.Local().Format("2 January 15:04")
		}
		if way.Fault != "" {
			state = fmt.Sprintf("FAILS since %s: %s; next attempt at %s", way.Since.Local().Format("2 January 15:04"), way.Fault, way.Next.Local().Format("15:04:05"))
		}
		if way.Waiting > 0 {
			state += fmt.Sprintf("; waiting: %d", way.Waiting)
		}
		fmt.Fprintf(w, "%-8s to %s: %s\n", way.Name, way.To, state)
	}
	if !tells {
		command.PrintText(w, "", "Alerts go only to the log. Add a channel: honeyant alerts set ntfy=new (or webhook=, mail=)")
	} else if !pings {
		command.PrintText(w, "", alerts.AddPing)
	}
	s, b := &r.Settings, r.Bill
	switch {
	case b != nil:
		fmt.Fprintf(w, "%-8s %s a month; %s so far this month, %s at its end", "cost", b.Monthly, b.Spent, b.Expected)
		if s.Budget.Amount > 0 {
			fmt.Fprintf(w, "; budget %s", s.Budget)
		}
		fmt.Fprintln(w)
		if len(b.Unknown) > 0 {
			fmt.Fprintf(w, "%-8s the price of %s is unknown: honeyant price set all=PLAN\n", "", strings.Join(b.Unknown, ", "))
		}
	case s.Budget.Amount > 0:
		fmt.Fprintf(w, "%-8s %s, but no machine's price is known: honeyant price set all=PLAN (honeyant price lists them)\n", "budget", s.Budget)
	}
	limits := s.Limits()
	fmt.Fprintf(w, "%-8s %s\n", "limits", strings.Join(limits, ", "))
	for _, one := range r.Reminders {
		fmt.Fprintf(w, "%-8s %d on %s: %s\n", "reminder", one.ID, one.At.Format("2006-01-02 15:04"), one.Text)
	}
}
