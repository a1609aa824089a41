package command

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"golang.org/x/term"
)

// PrintTable prints rows under a header, plainly. Cells are cleaned; Red is the only colour.
func PrintTable(w io.Writer, header []string, rows [][]string) { PrintWideTable(w, header, rows) }

// PrintWideTable is PrintTable that drops the columns named in spare, in that order, if w is too
// narrow.
func PrintWideTable(w io.Writer, header []string, rows [][]string, spare ...string) {
	clean := make([][]string, len(rows))
	for i, row := range rows {
		clean[i] = make([]string, len(row))
		for k, cell := range row {
			clean[i][k] = cleanCell(cell)
		}
	}
	header = slices.Clone(header)
	for i, name := range header {
		header[i] = Clean(name) // may be the name of a machine or file
	}
	var gone []string
	if width := Width(w); width > 0 {
		header, clean, gone = fit(width, header, clean, spare)
	}
	t := table.NewWriter()
	style := table.StyleLight
	style.Options = table.OptionsNoBordersAndSeparators
	style.Format.Header = text.FormatDefault
	style.Box.PaddingLeft = ""
	style.Box.PaddingRight = strings.Repeat(" ", gap)
	t.SetStyle(style)
	t.AppendHeader(tableRow(header))
	for _, r := range clean {
		t.AppendRow(tableRow(r))
	}
	for line := range strings.SplitSeq(t.Render(), "\n") {
		fmt.Fprintln(w, strings.TrimRight(line, " "))
	}
	if len(gone) > 0 {
		PrintText(w, "", "Widen the window to see: "+strings.Join(gone, ", ")+".")
	}
}

func tableRow(cells []string) table.Row {
	row := make(table.Row, len(cells))
	for i, c := range cells {
		row[i] = c
	}
	return row
}

// IsTerminal reports whether people look at the file.
func IsTerminal(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }
