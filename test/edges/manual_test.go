package edges

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
)

// limitTable finds the rows of a table that has a column of limits.
var limitTable = regexp.MustCompile(`(?m)^(?:\|.*)?\| limit\b.*\n\|-.*\n((?:\|.*\n)+)`)

func rowsOf(t *testing.T, page string) (rows []string) {
	text, err := os.ReadFile("../../doc/" + page)
	if err != nil {
		t.Fatal(err)
	}
	for _, table := range limitTable.FindAllStringSubmatch(string(text), -1) {
		rows = slices.AppendSeq(rows, strings.Lines(table[1]))
	}
	return rows
}

func (e edge) isIn(row string) bool { return strings.HasPrefix(row, "| "+e.what) }

var inWords = map[int]string{honeyant.MaxFileSize: "2^63 - 4 MiB", 1<<50 - 1: "below 1 PiB", lastSecond: "year 9999"}

// states reports whether a row has the number, in any of the manual's spellings.
func states(row string, n int) bool {
	if words, ok := inWords[n]; ok {
		return strings.Contains(row, words)
	}
	row = strings.ReplaceAll(row, ",", "")
	for unit, size := range map[string]int{"": 1, "KiB": 1 << 10, "MiB": 1 << 20} {
		if n%size == 0 && strings.Contains(row, fmt.Sprintf(" %d %s", n/size, unit)) {
			return true
		}
	}
	return false
}

func TestTheTableAgreesWithTheManual(t *testing.T) {
	for page, list := range edges {
		rows := rowsOf(t, page)
		for _, row := range rows {
			if !slices.ContainsFunc(list, func(e edge) bool { return e.isIn(row) }) {
				t.Errorf("add this limit of %s to limits_test.go: %s", page, row)
			}
		}
		for _, e := range list {
			switch at := slices.IndexFunc(rows, e.isIn); {
			case at < 0:
				t.Errorf("%s has no row for %q", page, e.what)
			case e.max != 0 && !states(rows[at], e.max):
				t.Errorf("%s does not state %d: %s", page, e.max, rows[at])
			case (e.sample == nil && e.call == nil) == (e.untried == ""):
				t.Errorf("%s, %q: try it, or say why not", page, e.what)
			}
		}
	}
}
