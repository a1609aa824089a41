// This file compares two sets of runs. Any other difference between the sides is printed above
// their figures.

package measure

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/capacity/history"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/cmd/internal/costs"
)

// Comparison is one run of `honeyant bench compare`.
type Comparison struct {
	Console                    console.Console
	By, History                string
	Force, All, Sample, Matrix bool
}

// Run compares the runs that each argument names with those of the first.
func (r *Comparison) Run(ctx context.Context, args []string) error {
	runs, err := runsFor(r.Console, r.History, r.Sample, args)
	if err != nil {
		return err
	}
	named := runs
	if r.History == "" && !r.Sample && len(runs) > 0 {
		named = costs.AsInColony(ctx, r.Console, runs, nil)
	}
	sides := make([]history.Side, 0, len(args))
	for _, word := range args {
		s, err := history.Pick(named, word)
		if err != nil {
			s, err = history.Pick(runs, word) // by host name
		}
		if err != nil {
			return costs.AsRefused(err)
		}
		sides = append(sides, s)
	}
	if r.Matrix {
		return showMatrices(r.Console, os.Stdout, sides, named)
	}
	if len(sides) == 1 {
		return exceptions(r.Console, os.Stdout, sides[0], runs)
	}
	labelApart(sides, args)
	c, err := history.Compare(sides, history.Options{By: history.Axis(r.By), Force: r.Force})
	if err != nil {
		return costs.AsRefused(err)
	}
	a := compareAnswer{Comparison: c}
	for _, s := range sides {
		a.Outliers = append(a.Outliers, outliersOf(s, runs)...)
	}
	if r.Console.JSON {
		return command.PrintJSON(os.Stdout, a)
	}
	showComparison(os.Stdout, a, r.All)
	return nil
}

// runsFor reads the history, unless all sides are files.
func runsFor(c console.Console, dir string, sample bool, words []string) ([]*bench.Run, error) {
	if sample {
		return history.Sample(), nil
	}
	if len(words) > 0 && !slices.ContainsFunc(words, func(w string) bool { return !history.IsFile(w) }) {
		return nil, nil
	}
	runs, _, err := costs.LoadHistory(c, dir)
	return runs, err
}

// labelApart labels sides by their arguments if two files come from hosts of the same name.
func labelApart(sides []history.Side, args []string) {
	count := map[string]int{}
	for _, s := range sides {
		count[s.Label]++
	}
	for i := range sides {
		if count[sides[i].Label] > 1 {
			sides[i].Label = args[i]
		}
	}
}

// showMatrices prints the runs of sides, or all runs if there are no sides.
func showMatrices(c console.Console, w io.Writer, sides []history.Side, runs []*bench.Run) error {
	if len(sides) > 0 {
		runs = nil
		for _, s := range sides {
			runs = append(runs, s.Runs...)
		}
		history.SortByTime(runs)
	}
	all := history.Matrices(history.Apart(runs))
	if len(all) == 0 {
		return command.Usagef("a matrix needs runs on two systems or plans; honeyant bench --plan NAME records the plan")
	}
	if c.JSON {
		return command.PrintJSON(w, map[string]any{"matrices": all})
	}
	for _, m := range all {
		command.PrintText(w, "", fmt.Sprintf("%s (%s, %s is better). %s", m.Title, m.Unit, m.Better, m.Note))
		var rows [][]string
		for i, system := range m.Systems {
			row := []string{system}
			for _, cell := range m.Cells[i] {
				row = append(row, cellText(cell))
			}
			rows = append(rows, row)
		}
		command.PrintTable(w, append([]string{"system"}, m.Plans...), rows)
		fmt.Fprintln(w)
	}
	return nil
}

type compareAnswer struct {
	*history.Comparison
	Outliers []outlierOf `json:"outliers,omitempty"`
}

type outlierOf struct {
	Run  string `json:"run"`
	Text string `json:"text"`
	history.Outlier
}

func outliersOf(s history.Side, runs []*bench.Run) []outlierOf {
	var all []outlierOf
	for _, r := range s.Runs {
		for _, x := range history.Outliers(r, runs) {
			all = append(all, outlierOf{r.ID, x.String(), x})
		}
	}
	return all
}

// exceptions compares the last run of one side with all earlier ones of its machine.
func exceptions(c console.Console, w io.Writer, s history.Side, runs []*bench.Run) error {
	last := s.Runs[len(s.Runs)-1]
	earlier := len(history.Earlier(last, runs))
	found := outliersOf(history.Side{Runs: []*bench.Run{last}}, runs)
	if c.JSON {
		return command.PrintJSON(w, map[string]any{"run": last.ID, "earlier_runs": earlier, "outliers": found})
	}
	switch {
	case earlier < 3:
		fmt.Fprintf(w, "Run %s of %s has %d before it; three are needed to know what is usual.\n", last.ID, command.Clean(last.Host.Name), earlier)
	case len(found) == 0:
		fmt.Fprintf(w, "Run %s of %s is like the %d before it.\n", last.ID, command.Clean(last.Host.Name), earlier)
	}
	for _, x := range found {
		command.PrintText(w, "", x.Text)
	}
	return nil
}

// manyRows is beyond what number the rows without news are left out.
const manyRows = 30

func showComparison(w io.Writer, a compareAnswer, all bool) {
	mark := func(s string) string { return s }
	if command.Colours(w) {
		mark = command.Red
	}
	header := []string{""}
	for i, s := range a.Sides {
		label := s.Label
		if i == 0 {
			label += " (reference)"
		}
		header = append(header, label)
	}
	var rows [][]string
	for _, f := range a.Facts {
		name := f.Name
		if f.Differs {
			name = mark("≠ " + name)
		}
		row := []string{name}
		for _, v := range f.Values {
			v = cmp.Or(v, "?")
			row = append(row, v)
		}
		rows = append(rows, row)
	}
	command.PrintTable(w, header, rows)
	by := "by " + string(a.By)
	if a.Forced {
		by = "forced comparison: any of the differences above may be the cause"
	}
	fmt.Fprintf(w, "\nCompared %s. ≠ differs.\n\n", by)
	for _, n := range a.Notes {
		command.PrintText(w, "note: ", n)
	}
	quiet := 0
	var hidden []string
	rows = rows[:0]
	for _, r := range a.Rows {
		news := len(a.Rows) <= manyRows || all
		row := []string{r.Title, r.Unit, cellText(r.Cells[0])}
		var notes []string
		notes = append(notes, hiddenLines(r, 0, a.Sides)...)
		for i, c := range r.Cells[1:] {
			row = append(row, cellText(c), c.Verdict)
			news = news || c.Sense == history.SenseBetter || c.Sense == history.SenseWorse
			notes = append(notes, hiddenLines(r, i+1, a.Sides)...)
		}
		if !news {
			quiet++
			continue
		}
		rows = append(rows, row)
		hidden = append(hidden, notes...)
	}
	header = []string{"measurement", "unit", a.Sides[0].Label}
	for _, s := range a.Sides[1:] {
		header = append(header, s.Label, "change")
	}
	command.PrintTable(w, header, rows)
	for _, r := range a.Rows {
		if line := productLine(r, a.Sides); line != "" {
			command.PrintText(w, "", line)
		}
	}
	if quiet > 0 {
		fmt.Fprintf(w, "\n%d more rows are equal or not proven to differ (--all shows them).\n", quiet)
	}
	for _, h := range hidden {
		command.PrintText(w, "hidden: ", h)
	}
	for _, x := range a.Outliers {
		command.PrintText(w, "outlier ", "in "+x.Run+": "+x.Text)
	}
	for _, l := range a.LeftOut {
		command.PrintText(w, "not compared: ", l.Key+": "+l.Reason)
	}
}

// leastStep is from which ratio between neighbours on a chain of sides is spelt out.
const leastStep = 1.5

// productLine spells out how far the last of three or more sides is from the reference when each is
// some times better than the one before: "6.0 × 6.0 = 36×". Nothing for other rows.
func productLine(r history.Row, sides []history.Side) string {
	var steps []string
	last, higher := r.Cells[0].Median, r.Better == bench.Higher
	for _, c := range r.Cells[1:] {
		if c.N == 0 || last <= 0 || c.Median <= 0 {
			return ""
		}
		step := c.Median / last
		if !higher {
			step = 1 / step
		}
		if step < leastStep {
			return ""
		}
		steps, last = append(steps, fmt.Sprintf("%.1f", step)), c.Median
	}
	if len(steps) < 2 {
		return ""
	}
	whole := last / r.Cells[0].Median
	if !higher {
		whole = 1 / whole
	}
	return fmt.Sprintf("%s: %s = %.0f times %s, the reference", r.Title, strings.Join(steps, " × "), whole, sides[0].Label)
}

// hiddenLines are what a figure alone does not show.
func hiddenLines(r history.Row, side int, sides []history.Side) (lines []string) {
	for _, h := range r.Cells[side].Hidden {
		lines = append(lines, fmt.Sprintf("%s, %s: %s", r.Title, sides[side].Label, h))
	}
	return lines
}

func cellText(c history.Cell) string {
	if c.N == 0 {
		return "–"
	}
	text := fmt.Sprintf("%.4g", c.Median)
	if c.N > 1 {
		text += fmt.Sprintf(" ±%.2g", c.MAD)
	}
	return text
}
