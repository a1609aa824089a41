package advice_test

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/storage/bucket"
)

func builtinFleet(t *testing.T, text string) (*advice.Table, []advice.Machine, advice.Setting) {
	table, err := advice.Builtin()
	if err != nil {
		t.Fatal(err)
	}
	fleet, err := advice.ParseFleet(text, table, nil)
	if err != nil {
		t.Fatal(err)
	}
	return table, fleet, advice.Setting{Hazards: advice.DefaultHazards(), Rates: table.Rates}
}

func TestOptions(t *testing.T) {
	table, fleet, setting := builtinFleet(t, "8×lightsail/micro") // 28.5 GB for $7 each
	offer := &advice.Offer{Kind: api.KindBucket, Monthly: advice.Money{Amount: 0.01, Currency: "USD"}, EgressGB: 0.1}
	accounts := []advice.Account{{Offer: offer, GB: 200}, {Offer: offer, Linked: true, Usage: bucket.Usage{Downloaded: 10e9}}}
	data := advice.Data{FilesGB: 200, TrashGB: 20, ColdGB: 100, DiskGB: 100, Compression: 2, Copies: 3, DiskCopies: 1,
		Cache: advice.CacheUse{BucketHits: 30e9, BucketMisses: 10e9}}
	got := map[string]string{}
	for _, o := range advice.Options(table, fleet, data, accounts, setting) {
		got[o.Key] = fmt.Sprintf("%.0f GB on %d, %s", o.DiskGB, o.Machines, o.Monthly)
	}
	for key, want := range map[string]string{ // the link costs $1 in each
		"present":        "100 GB on 4, $31.00",
		"spread":         "300 GB on 12, $85.00",
		"mirror":         "200 GB on 8, $59.00",
		"tier":           "150 GB on 6, $45.50", // 10 GB read back, and a quarter of 20 GB read
		"bucket":         "0 GB on 3, $27.00",
		"no-compression": "200 GB on 8, $59.00",
		"no-cache":       "100 GB on 4, $34.00",
		"no-trash":       "90 GB on 4, $30.80",
	} {
		if got[key] != want {
			t.Errorf("%s: got %s, want %s", key, got[key], want)
		}
	}
	if o := advice.Options(table, fleet, data, []advice.Account{{GB: 1}}, setting)[0]; o.Monthly != nil || o.MachineCost == nil {
		t.Errorf("with a bucket of unknown price: %+v", o)
	}
	for _, d := range []advice.Data{{}, {FilesGB: 1, ColdGB: 1, TrashGB: 2}, {FilesGB: 1e6, DiskGB: 1e6}} {
		if _, err := json.Marshal(advice.Options(table, fleet, d, nil, setting)); err != nil {
			t.Errorf("%+v: %v", d, err)
		}
	}
}

func TestMeasuredCompressionAddsRoom(t *testing.T) {
	_, fleet, setting := builtinFleet(t, "4×lightsail/micro")
	setting.Data.Compression = 3
	o, err := advice.Evaluate("", advice.Colony{Machines: fleet, Way: advice.WaySpread, Copies: 2}, setting)
	if err != nil || math.Round(o.UsableGB) != 171 {
		t.Errorf("%+v, %v", o, err)
	}
}

func TestProposalsKeepTheRoom(t *testing.T) {
	for _, text := range []string{"lightsail/nano", "2×lightsail/nano", "3×lightsail/nano"} {
		table, fleet, setting := builtinFleet(t, text)
		for _, disk := range []float64{15, 110, 4000} {
			fleet[0].DiskGB.Value = disk
			for _, fill := range []float64{0, 0.5, 0.95} {
				p, err := advice.Propose(table, fleet, 0, setting)
				if err == nil {
					p, err = advice.Propose(table, fleet, fill*p.Now.UsableGB, setting)
				}
				if err != nil {
					t.Fatal(err)
				}
				if p.Then.UsableGB < max(0.9*p.Now.UsableGB, 1.25*p.UsedGB) || len(fleet) < 3 && p.Change == advice.Keep {
					t.Errorf("%s with %g GB, %g full: %s %s leaves %.0f of %.0f GB", text, disk, fill, p.Change, p.Plan, p.Then.UsableGB, p.Now.UsableGB)
				}
			}
		}
	}
}

func TestProposedBucketHoldsUncompressedData(t *testing.T) {
	table, fleet, setting := builtinFleet(t, "lightsail/nano")
	fleet[0].DiskGB.Value, setting.Data.Compression = 4000, 3
	p, err := advice.Propose(table, fleet, 100, setting)
	if err != nil || p.Change != advice.AddBucket || p.Then.StoredGB != 300 || p.Now.UsableGB > 4000 {
		t.Errorf("%+v, %v", p, err)
	}
}
