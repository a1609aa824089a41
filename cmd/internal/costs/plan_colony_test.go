package costs

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
)

func TestPlanOfAColonyWithoutPrices(t *testing.T) {
	table, err := advice.Builtin()
	if err != nil {
		t.Fatal(err)
	}
	s, setting := &api.Status{}, advice.Setting{Rates: table.Rates, Hazards: advice.DefaultHazards()}
	for _, name := range []string{"ada", "bob", "eve"} {
		s.Nodes = append(s.Nodes, api.NodeStatus{ID: name, Name: name, CapacityBytes: 9e9})
	}
	fleet := colonyFleet(table, s, nil, nil)
	for gb, wants := range map[float64][]string{
		0:    {"GB, all free", "none in the stores yet"},
		0.05: {"GB, 50 MB in use", "too little to compare layouts"},
		4:    {"GB, 4.0 GB in use", "option on disks machines buckets present settings"},
	} {
		a := &PlanAnswer{Data: &advice.Data{FilesGB: gb, DiskGB: 2 * gb, Compression: 1, Copies: 2, DiskCopies: 2}}
		a.Options = advice.Options(table, fleet, *a.Data, nil, setting)
		if a.Proposal, err = advice.Propose(table, fleet, gb, setting); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		showProposal(&out, a.Proposal, fleet)
		showOptions(&out, a)
		t.Log(&out)
		text := strings.Join(strings.Fields(out.String()), " ")
		for _, want := range append(wants, "now ada, bob, eve money not known", "honeyant price set all=", "(assumed, not measured)") {
			if !strings.Contains(text, want) || strings.Contains(text, "?") {
				t.Errorf("%v GB: lacks %q, or has a question mark", gb, want)
			}
		}
	}
}
