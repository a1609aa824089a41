package alerts_test

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/storage/bucket"
)

func TestBucketsCountTowardsTheBudget(t *testing.T) {
	table, err := advice.Builtin()
	if err != nil {
		t.Fatal(err)
	}
	usage := bucket.Usage{Writes: 1e6, Reads: 1e7, Downloaded: 400e9}
	for endpoint, want := range map[string]float64{
		"":                                       2.30 + 5 + 4 + 36,
		"https://s3.us-west-004.backblazeb2.com": 0.695 + 1, // 300 GB are free
		"https://ams3.digitaloceanspaces.com":    5,         // the minimum
		"https://s3.eu-central-1.wasabisys.com":  7.99,
		"https://fsn1.your-objectstorage.com":    6.49,
		"https://x.r2.cloudflarestorage.com":     1.5 + 4.5 + 3.6,
	} {
		cost := table.BucketAt(bucket.Location{Endpoint: endpoint}).BucketCost(100, usage)
		if math.Abs(cost.Total.Amount-want) > 1e-9 {
			t.Errorf("%q costs %s, want %g", endpoint, cost, want)
		}
		s := &alerts.Snapshot{Now: time.Now(), Rates: table.Rates, Buckets: []alerts.Bucket{{Name: "cold", Cost: &cost}}}
		told := false
		for _, f := range alerts.Judge(s, &alerts.Settings{Budget: advice.Money{Amount: 3000, Currency: "JPY"}}, nil) {
			told = told || strings.HasPrefix(f.Key, "budget/") && strings.Contains(f.Cause, "bucket cold")
		}
		if told != (endpoint == "") {
			t.Errorf("%s: alert is %t", cost, told)
		}
	}
}

func TestBucketFindings(t *testing.T) {
	for b, want := range map[alerts.Bucket]alerts.Level{
		{Behind: true}: alerts.Warning, {Problem: "down"}: alerts.Warning, {Problem: "down", Unreadable: true}: alerts.Critical, {Unreadable: true}: "",
	} {
		var got alerts.Level
		for _, f := range alerts.Judge(&alerts.Snapshot{Buckets: []alerts.Bucket{b}}, &alerts.Settings{}, nil) {
			if strings.HasPrefix(f.Title, "Bucket") {
				got = f.Level
			}
		}
		if got != want {
			t.Errorf("%+v: %q, want %q", b, got, want)
		}
	}
}
