package measure

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/capacity/history"
)

func zstdRun(day int, node string, rate float64) *bench.Run {
	return &bench.Run{ID: node + strconv.Itoa(day), Began: time.Unix(int64(day)*86400, 0), Host: bench.Host{Name: "vm", Node: node}, Results: []bench.Result{
		{Name: "codec.zstd1.text", Group: "codec", Unit: "MB/s", Better: bench.Higher, Median: rate, Samples: []float64{rate - 2, rate - 1, rate, rate + 1, rate + 2}}}}
}

// Random numbers were 6 times apart, and 6 times again on a third machine: 36 times (A28).
func TestCompareSpellsOutProducts(t *testing.T) {
	row := func(better bench.Better, medians ...float64) history.Row {
		r := history.Row{Title: "random numbers", Better: better}
		for _, m := range medians {
			c := history.Cell{Median: m, N: 5}
			if m == 0 {
				c.N = 0
			}
			r.Cells = append(r.Cells, c)
		}
		return r
	}
	sides := []history.Side{{Label: "azure"}, {Label: "lightsail"}, {Label: "mac"}}
	for _, c := range []struct {
		row  history.Row
		want string
	}{
		{row(bench.Higher, 10, 60, 360), "random numbers: 6.0 × 6.0 = 36 times azure, the reference"},
		{row(bench.Lower, 36, 6, 1), "random numbers: 6.0 × 6.0 = 36 times azure, the reference"},
		{row(bench.Higher, 10, 60), ""},
		{row(bench.Higher, 10, 11, 360), ""},
		{row(bench.Higher, 10, 0, 360), ""},
	} {
		if got := productLine(c.row, sides); got != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}

func TestARunExplainsItself(t *testing.T) {
	past := []*bench.Run{zstdRun(1, "n1", 300), zstdRun(2, "n1", 310), zstdRun(3, "n1", 290), zstdRun(3, "n2", 90)}
	run := zstdRun(4, "n1", 90)
	run.Results[0].Notes = []string{"generator-bound"}
	var out strings.Builder
	printRemarks(&out, run, past)
	for _, want := range []string{"generator-bound", "slower than 90 MB/s (zstd1)", "0.3× the median of 3 earlier runs"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("lacks %q:\n%s", want, &out)
		}
	}
}

func TestBusyMachinesGetNoVerdict(t *testing.T) {
	a, b := zstdRun(1, "n1", 300), zstdRun(2, "n1", 90)
	b.Results[0].Tainted = true
	sides := []history.Side{{Label: "vm", Runs: []*bench.Run{a}}, {Label: "vm", Runs: []*bench.Run{b}}}
	labelApart(sides, []string{"a.json", "b.Console.JSON"})
	c, err := history.Compare(sides, history.Options{})
	if err != nil || c.Rows[0].Cells[1].Sense != history.SenseOpen || c.Sides[1].Label != "b.Console.JSON" {
		t.Errorf("%+v, %v", c, err)
	}
}
