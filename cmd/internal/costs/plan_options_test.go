package costs

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/storage/bucket"
)

func TestDataInBucketsNeedsNoMachines(t *testing.T) {
	s := &api.Status{Bytes: api.ByteStatus{Used: 1e12}, Buckets: []api.BucketStatus{{StoredBytes: 1e12}},
		Nodes: []api.NodeStatus{{UsedBytes: 10}, {UsedBytes: 20}, {UsedBytes: 30}}}
	if got := bytesOnMachines(s); got != 30 {
		t.Errorf("got %d bytes, want 30", got)
	}
}

func TestPlanShowsOptions(t *testing.T) {
	table, err := advice.Builtin()
	if err != nil {
		t.Fatal(err)
	}
	fleet, _ := advice.ParseFleet("6×lightsail/micro", table, nil)
	s3, _ := table.Find("ec2/s3-standard")
	s := &api.Status{Links: []api.LinkUsage{{Prices: &s3, Usage: bucket.Usage{Downloaded: 10e9}}, {Public: true}}}
	a := &PlanAnswer{Data: &advice.Data{FilesGB: 120, TrashGB: 12, DiskGB: 150, Compression: 1.6, Copies: 2, DiskCopies: 2,
		Cache: advice.CacheUse{Hits: 30e9, Misses: 10e9, BucketHits: 30e9, BucketMisses: 10e9}}}
	a.Options = advice.Options(table, fleet, *a.Data, accountsOf(s), advice.Setting{Rates: table.Rates})
	var out strings.Builder
	showOptions(&out, a)
	t.Log(&out)
	for _, want := range []string{"1.6 to 1", "75% hits", "Best: cold data in a bucket, which saves $20.33",
		"present settings 150 GB the same $0.90 $42.90", "no compression 240 GB +4× lightsail/micro $0.90 $70.90"} {
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
			t.Errorf("%q is missing", want)
		}
	}
}
