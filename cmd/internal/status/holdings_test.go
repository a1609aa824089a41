package status

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
)

func TestStatusTellsWhatABucketHolds(t *testing.T) {
	busy := honeyant.BucketHoldings{Listed: time.Now(), Bytes: 12 << 30, HiddenBytes: 11 << 30, BilledBytes: 12 << 30, ExpectedBytes: 1100 << 30,
		ReplacedPerDay: 100 << 30, BilledDays: 11, Churn: honeyant.BucketChurn{Path: "/redis"}}
	for b, wanted := range map[api.BucketStatus][]string{
		{Holdings: busy}:    {"0 B stored", "holds 12 GiB", "11 GiB of that in old versions", "billed for 11 days", "replaced in /redis"},
		{LockUnknown: true}: {"not counted yet", "its key may not ask"},
		{Lock: &api.BucketLock{Problem: "it lacks a right"}}: {"cannot lock its objects there: it lacks a right"},
	} {
		var out strings.Builder
		Buckets(&out, []api.BucketStatus{b})
		for _, want := range wanted {
			if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
				t.Errorf("%q is not in:\n%s", want, &out)
			}
		}
	}
}
