package costs

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/capacity/bench"
)

func TestAPlanMarksDisturbedFigures(t *testing.T) {
	run := &bench.Run{Host: bench.Host{Name: "ada"}, Results: []bench.Result{
		{Name: "disk.write.seq", Median: 123, Tainted: true}, {Name: "disk.fsync", Median: 4.56},
	}}
	var out strings.Builder
	showFleet(&out, advice.FromRuns(&advice.Table{}, []*bench.Run{run}))
	if got := out.String(); !strings.Contains(got, "123*") || strings.Contains(got, "4.56*") || !strings.Contains(got, "* the machine was not idle") {
		t.Error(got)
	}
}
