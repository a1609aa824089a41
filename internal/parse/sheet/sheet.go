package sheet

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"unicode"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/parse/saved"
)

// Limits of a table: more is refused at once.
const (
	MaxBytes = 16 << 20
	MaxRows  = 100_000
)

// lookFor is how many rows may stand above the header.
const lookFor = 50

// Columns are those that a table may have.
type Columns struct {
	Needed  []string // without which it is no such table
	Numbers []string // these show whether the file has decimal points or commas
	Small   []string // numbers too, but more likely to have three decimals than to reach a thousand
	Dates   []string // these show whether days or months come first
	Others  []string
}

func (c Columns) all() []string {
	return slices.Concat(c.Needed, c.Numbers, c.Small, c.Dates, c.Others)
}

// Row is one row below the header.
type Row struct {
	at    map[string]int
	cells []string
	mark  parse.Mark
	order parse.Order
	small []string
}

// Filled returns how many cells are not empty.
func (r *Row) Filled() (n int) {
	for _, cell := range r.cells {
		if parse.Fold(cell) != "" {
			n++
		}
	}
	return n
}

// Text is a cell; empty if it is, or if the column is not there.
func (r *Row) Text(column string) string {
	if i, ok := r.at[column]; ok && i < len(r.cells) {
		return parse.Fold(r.cells[i])
	}
	return ""
}

// Number reads a cell; given is false if it is empty.
func (r *Row) Number(column string) (v float64, given bool, err error) {
	text := r.Text(column)
	if text == "" {
		return 0, false, nil
	}
	v, err = r.read(column, func(mark parse.Mark) (float64, error) { return parse.Number(text, mark) })
	return v, true, err
}

// read parses a cell with the file's decimal mark. People mix marks when they paste, so a cell such
// as 1.000 is refused if the mark gives it the meaning that is unlikely in its column.
func (r *Row) read(column string, read func(parse.Mark) (float64, error)) (float64, error) {
	text := r.Text(column)
	v, err := read(r.mark)
	if err != nil {
		return 0, explain(column, text, err)
	}
	point, pointErr := read(parse.Point)
	comma, commaErr := read(parse.Comma)
	if pointErr != nil || commaErr != nil || point == comma {
		return v, nil
	}
	fraction, thousand := min(math.Abs(point), math.Abs(comma)), max(math.Abs(point), math.Abs(comma))
	if slices.Contains(r.small, column) != (math.Abs(v) == fraction) {
		return 0, &parse.Ambiguous{Text: text, Thousand: thousand, Fraction: fraction}
	}
	return v, nil
}

// Money reads an amount, with its currency if the cell has one; usual is that of the row, or empty.
func (r *Row) Money(column, usual string) (amount float64, currency string, given bool, err error) {
	text := r.Text(column)
	if text == "" {
		return 0, "", false, nil
	}
	amount, err = r.read(column, func(mark parse.Mark) (v float64, err error) {
		v, currency, err = parse.Money(text, usual, mark)
		return v, err
	})
	return amount, currency, true, err
}

// Date reads a date as 2026-11-20, 2026-11 or 2026; empty if the cell is.
func (r *Row) Date(column string) (string, error) {
	text := r.Text(column)
	if text == "" {
		return "", nil
	}
	return parse.Date(text, r.order)
}

func explain(column, text string, err error) error {
	if err == nil || errors.As(err, new(*parse.Ambiguous)) {
		return err
	}
	return fmt.Errorf("%s must be a number, not %q", column, text)
}

// Read calls fn for each row of a table; lines that begin with # are comments. Errors are Invalid
// and name the line.
func Read(in io.Reader, columns Columns, fn func(*Row) error) error {
	const op = "sheet.Read"
	refuse := func(line int, err error) error {
		return honeyant.E(op, honeyant.Invalid, fmt.Sprintf("line %d", line), err)
	}
	data, err := io.ReadAll(io.LimitReader(in, MaxBytes+1))
	if err != nil {
		return honeyant.E(op, honeyant.Internal, "", err)
	}
	if len(data) > MaxBytes {
		return honeyant.E(op, honeyant.TooLarge, "", fmt.Errorf("a table may have %d MiB at most", MaxBytes>>20))
	}
	text, err := saved.Text(data)
	if err != nil {
		return honeyant.E(op, honeyant.Invalid, "", err)
	}
	t, err := findTable(text, columns)
	if err != nil {
		return refuse(max(1, t.line), err)
	}
	if len(t.rows) > MaxRows {
		return honeyant.E(op, honeyant.TooLarge, "", fmt.Errorf("a table may have %d rows at most", MaxRows))
	}
	mark, order := t.detectLocale(columns)
	for i, cells := range t.rows {
		if err := t.fits(cells); err != nil {
			return refuse(t.lines[i], err)
		}
		if err := fn(&Row{t.at, cells, mark, order, columns.Small}); err != nil {
			return refuse(t.lines[i], err)
		}
	}
	return nil
}

// table is a file cut into cells.
type table struct {
	separator rune
	line      int            // of the header
	at        map[string]int // column by name
	width     int
	rows      [][]string // below the header, empty ones left out
	lines     []int
}

// findTable takes the separator with which a row near the top has the most names of columns.
func findTable(text string, columns Columns) (*table, error) {
	best, most := &table{}, 0
	var fault error
	for _, separator := range []rune{',', ';', '\t'} {
		rows, lines, err := cut(text, separator)
		if err != nil {
			return best, err
		}
		for i, cells := range rows[:min(len(rows), lookFor)] {
			names := make([]string, len(cells))
			known := 0
			for k, cell := range cells {
				names[k] = columnName(cell)
				if slices.Contains(columns.all(), names[k]) {
					known++
				}
			}
			if known > most {
				most = known
				best = &table{separator: separator, line: lines[i], width: len(cells), rows: rows[i+1:], lines: lines[i+1:]}
				fault = best.name(names, columns)
			}
		}
	}
	if most == 0 {
		return best, fmt.Errorf("no header: a row must name the columns %s", strings.Join(columns.Needed, ", "))
	}
	return best, fault
}

// name takes the header in.
func (t *table) name(names []string, columns Columns) error {
	t.at = map[string]int{}
	for i, name := range names {
		if name == "" {
			continue
		}
		if _, twice := t.at[name]; twice {
			return fmt.Errorf("the column %s appears twice", name)
		}
		if all := columns.all(); !slices.Contains(all, name) {
			if near := parse.Nearest(name, all); near != "" {
				return fmt.Errorf("there is no column %s; did you mean %s?", name, near)
			}
			return fmt.Errorf("there is no column %s; there are %s", name, strings.Join(all, ", "))
		}
		t.at[name] = i
	}
	for _, name := range columns.Needed {
		if _, ok := t.at[name]; !ok {
			return fmt.Errorf("the header lacks the column %s", name)
		}
	}
	return nil
}

// columnName folds "Disk GB" and "DISK_GB" into disk_gb.
func columnName(cell string) string {
	words := strings.FieldsFunc(strings.ToLower(parse.Fold(cell)), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	return strings.Join(words, "_")
}

func cut(text string, separator rune) (rows [][]string, lines []int, err error) {
	r := csv.NewReader(strings.NewReader(text))
	r.Comma, r.Comment, r.TrimLeadingSpace, r.FieldsPerRecord, r.LazyQuotes = separator, '#', separator != '\t', -1, true
	for {
		cells, err := r.Read()
		if errors.Is(err, io.EOF) {
			return rows, lines, nil
		}
		if err != nil {
			return nil, nil, err
		}
		line, _ := r.FieldPos(0)
		empty := !slices.ContainsFunc(cells, func(c string) bool { return strings.TrimSpace(c) != "" })
		if !empty && !strings.HasPrefix(cells[0], "#") { // a spreadsheet puts comments into quotes
			rows, lines = append(rows, cells), append(lines, line)
		}
	}
}

// fits refuses a row with more cells than the header.
func (t *table) fits(cells []string) error {
	for _, extra := range cells[min(len(cells), t.width):] {
		if strings.TrimSpace(extra) != "" {
			return fmt.Errorf("%d fields, the header has %d; a cell with %q in it needs quotes", len(cells), t.width, t.separator)
		}
	}
	return nil
}

// detectLocale finds out how the file writes numbers and dates. Where no cell shows it, commas
// between cells go with points in numbers, as in every program that writes such files.
func (t *table) detectLocale(columns Columns) (mark parse.Mark, order parse.Order) {
	marks, orders := map[parse.Mark]int{}, map[parse.Order]int{}
	for _, cells := range t.rows {
		for _, name := range slices.Concat(columns.Numbers, columns.Small) {
			if i, ok := t.at[name]; ok && i < len(cells) {
				marks[parse.MarkOf(cells[i])]++
			}
		}
		for _, name := range columns.Dates {
			if i, ok := t.at[name]; ok && i < len(cells) {
				orders[parse.OrderOf(cells[i])]++
			}
		}
	}
	switch points, commas := marks[parse.Point], marks[parse.Comma]; {
	case points > 0 && commas == 0, points+commas == 0 && t.separator == ',':
		mark = parse.Point
	case commas > 0 && points == 0:
		mark = parse.Comma
	}
	switch days, months := orders[parse.DayFirst], orders[parse.MonthFirst]; {
	case days > 0 && months == 0:
		order = parse.DayFirst
	case months > 0 && days == 0:
		order = parse.MonthFirst
	}
	return mark, order
}
