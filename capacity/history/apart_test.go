package history_test

import (
	"slices"
	"testing"

	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/capacity/history"
)

func TestMachinesOfOneHostNameStayApart(t *testing.T) {
	host := func(name, node, machine string) *bench.Run {
		return &bench.Run{Host: bench.Host{Name: name, Node: node, Machine: machine}}
	}
	runs := []*bench.Run{host("vm", "n1", "x"), host("vm", "n2", "x"), host("vm", "n1", "x"), host("hive", "n3", "y"), host("box", "", "p"), host("box", "", "q")}
	var names []string
	for _, r := range history.Apart(runs) {
		names = append(names, r.Host.Name)
	}
	if want := []string{"vm (n1)", "vm (n2)", "vm (n1)", "hive", "box (1)", "box (2)"}; !slices.Equal(names, want) {
		t.Errorf("%q, want %q", names, want)
	}
	if runs[0].Host.Name != "vm" {
		t.Error("the run itself was changed")
	}
}
