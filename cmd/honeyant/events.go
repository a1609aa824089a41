//go:build linux && !desk

// Each log stays on its machine. This command shows the colony's own record of the month.

package main

import (
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/webui"
)

func newEvents(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "events", Short: "List what has happened in the last 31 days", Args: cobra.NoArgs,
		Long:    "Lists alerts, joins and reboots of machines, and what administrators did in the dashboard, the newest last.",
		Example: "  honeyant events",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return printAnswer(cmd.Context(), o, handlers.ColonyEventsMethod, webui.Question{}, func(r handlers.EventRecord) {
				showEvents(os.Stdout, r)
			})
		},
	}
}

func showEvents(w io.Writer, r handlers.EventRecord) {
	const minute = "2006-01-02 15:04"
	if !r.Dropped.IsZero() {
		fmt.Fprintf(w, "Events until %s are only in the machines' logs.\n", r.Dropped.Local().Format(minute))
	}
	if len(r.Events) == 0 {
		fmt.Fprintln(w, "No event is on record.")
		return
	}
	var rows [][]string
	for _, e := range slices.Backward(r.Events) {
		rows = append(rows, []string{e.At.Local().Format(minute), e.Kind, e.Text})
	}
	command.PrintTable(w, []string{"at", "kind", "what"}, rows)
}
