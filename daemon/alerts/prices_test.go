package alerts_test

import (
	"path/filepath"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/history"
	"github.com/honeyant/honeyant/daemon/alerts"
)

// What a person said when he measured goes before what the cloud tells; what neither names has no
// price.
func TestPlansAreRecognised(t *testing.T) {
	book := alerts.PriceTable{Dir: t.TempDir()}
	run := *history.Sample()[0]
	run.Host.Node, run.Host.Cloud, run.Host.Plan = "n2", "", "lightsail/nano"
	if err := history.Append(t.Context(), filepath.Join(book.Dir, "bench"), &run); err != nil {
		t.Fatal(err)
	}
	plans, rates := book.Plans(map[honeyant.NodeID]*alerts.Facts{1: {Cloud: "aws", Plan: "t4g.nano"}, 2: {Cloud: "aws", Plan: "t4g.nano"}, 3: {Cloud: "hetzner"}})
	if plans[1].Name != "ec2/t4g.nano" || plans[2].Name != "lightsail/nano" || plans[2].Monthly.Amount <= 0 || len(plans) != 2 || len(rates) == 0 {
		t.Errorf("%+v", plans)
	}
}
