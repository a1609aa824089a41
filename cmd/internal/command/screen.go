package command

import (
	"io"
	"os"
	"slices"
	"strconv"

	"github.com/jedib0t/go-pretty/v6/text"
	"golang.org/x/term"
)

// Width returns how many columns w has: $COLUMNS, or those of a terminal. 0: any number, as in
// files and pipes.
func Width(w io.Writer) int {
	if n, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil && n > 0 {
		return n
	}
	if f, ok := w.(*os.File); ok {
		if n, _, err := term.GetSize(int(f.Fd())); err == nil && n > 0 {
			return n
		}
	}
	return 0
}

// Colours reports whether w shows them: a terminal, unless $NO_COLOR is set (no-color.org).
func Colours(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && IsTerminal(f) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}

// Colour is one that text can have on a terminal.
type Colour string

// The colours of states, readable on light and dark.
const (
	Bad  Colour = "\x1b[31m"
	Warn Colour = "\x1b[33m"
	Good Colour = "\x1b[32m"

	Plain Colour = "\x1b[0m" // ends the others
)

// Paint gives s a colour if w shows any.
func Paint(w io.Writer, c Colour, s string) string {
	if s == "" || !Colours(w) {
		return s
	}
	return string(c) + s + string(Plain)
}

// textWidth is the widest that running text gets: longer lines are hard to read.
const textWidth = 100

// PrintText prints a text with its lines broken between words at the width of w, the first one
// after first, all others after as many spaces.
func PrintText(w io.Writer, first, s string) {
	io.WriteString(w, fill(first, Clean(s), min(Width(w), textWidth)))
}

// gap is what stands between two columns.
const gap = 2

// least is what a cell keeps of its text, at least, to fit a narrow window.
const least = 12

// fit takes columns away, those named in spare first to last, until a table fits into width, and
// shortens the widest cells if that does not suffice. It tells which columns went.
func fit(width int, header []string, rows [][]string, spare []string) (h []string, r [][]string, gone []string) {
	widths := func() (each []int, sum int) {
		for i := range header {
			most := columns(header[i])
			for _, row := range rows {
				if i < len(row) {
					most = max(most, columns(row[i]))
				}
			}
			each, sum = append(each, most), sum+most+gap
		}
		return each, sum - gap
	}
	drop := func(i int) {
		if header[i] != "" {
			gone = append(gone, header[i])
		}
		header = slices.Delete(slices.Clone(header), i, i+1)
		rows = slices.Clone(rows)
		for k, row := range rows {
			if i < len(row) {
				rows[k] = slices.Delete(slices.Clone(row), i, i+1)
			}
		}
	}
	for _, name := range spare {
		if _, sum := widths(); sum <= width {
			return header, rows, gone
		}
		if i := slices.Index(header, name); i >= 0 {
			drop(i)
		}
	}
	// Cells are shortened below, but not to nothing: drop columns from the right until that can
	// fit.
	for len(header) > 2 {
		each, _ := widths()
		need := -gap
		for i, n := range each {
			need += max(min(n, least), columns(header[i])) + gap
		}
		if need <= width {
			break
		}
		drop(len(header) - 1)
	}
	for range header {
		each, sum := widths()
		if sum <= width {
			break
		}
		widest := 0 // the column that can give up most
		for i := range each {
			if each[i]-max(least, columns(header[i])) > each[widest]-max(least, columns(header[widest])) {
				widest = i
			}
		}
		room := max(least, each[widest]-(sum-width), columns(header[widest]))
		if room >= each[widest] {
			break
		}
		cut := make([][]string, len(rows))
		for k, row := range rows {
			cut[k] = slices.Clone(row)
			if widest < len(row) && columns(row[widest]) > room {
				cut[k][widest] = text.Trim(row[widest], room-1) + "…"
			}
		}
		rows = cut
	}
	return header, rows, gone
}
