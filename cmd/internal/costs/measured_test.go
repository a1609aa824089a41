package costs

import (
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/capacity/bench"
)

func TestRunsGetTheColonysNamesAndPrices(t *testing.T) {
	table, err := advice.Builtin()
	if err != nil {
		t.Fatal(err)
	}
	run := func(node string) *bench.Run {
		return &bench.Run{ID: node, Began: time.Unix(86400, 0), Host: bench.Host{Name: "vm", Node: node}, Results: []bench.Result{{Name: "codec.zstd1.text", Median: 9}}}
	}
	runs := withColonyNames([]*bench.Run{run("n1"), run("n2")}, []api.NodeStatus{{ID: "n1", Name: "ada"}, {ID: "n2", Name: "bob"}},
		map[string]machinePrice{"n1": {Name: "lightsail/nano"}, "n2": {Monthly: advice.Money{Amount: 3.2, Currency: "EUR"}}}, table)
	var got string
	for _, m := range advice.FromRuns(table, runs) {
		got += fmt.Sprint(m.Name, m.Monthly, " ")
	}
	if got != "ada$5.00 bob€3.20 " {
		t.Error(got)
	}
}
