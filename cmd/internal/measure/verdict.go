//go:build !demo

// This file says what a machine is good for, judging only by the runs just made.

package measure

import (
	"fmt"
	"io"

	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/capacity/history"
	"github.com/honeyant/honeyant/capacity/report"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

// printVerdicts ends a measurement with what each machine is good for, by these runs alone.
func printVerdicts(w io.Writer, runs []*bench.Run) {
	fmt.Fprintln(w, "\nVerdict (honeyant bench report has more):")
	none := true
	for _, v := range report.Judge(&advice.Table{}, history.Apart(runs)) {
		if v.Good != "" {
			command.PrintText(w, "  ", v.Machine+": "+v.Good+" "+v.Why)
		}
		if v.Withheld != "" {
			command.PrintText(w, "  ", v.Machine+": "+v.Withheld)
		}
		none = none && v.Good+v.Withheld == ""
	}
	if none {
		command.PrintText(w, "  ", "None from these figures. It needs: honeyant bench cpu disk")
	}
}
