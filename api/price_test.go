package api

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
)

func TestAFlatPriceEndsWithItsPlan(t *testing.T) {
	flat := Offer{Kind: KindBucket, DiskGB: 5, TrafficTB: 0.025, Monthly: Money{1, "USD"}}
	for _, c := range []struct {
		gb         float64
		downloaded int64
		beyond     bool
	}{{5, 25e9, false}, {6, 0, true}, {1, 26e9, true}} {
		cost := flat.BucketCost(c.gb, honeyant.BucketUsage{Downloaded: c.downloaded})
		if strings.Contains(cost.String(), "exceeding") != c.beyond {
			t.Errorf("%+v: %s", c, cost)
		}
	}
}
