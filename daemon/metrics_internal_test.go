package daemon

import (
	"maps"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
)

func TestExporterShowsStoresAndNoBackupThatWasNotMade(t *testing.T) {
	db, err := pebbleHome(t)
	if err != nil {
		t.Fatal(err)
	}
	e := &exporter{database: db, usage: always([]cluster.StoreUsage{{ID: 7, Capacity: 100, Used: 120, Available: -20, Failing: true}})}
	got := map[string]uint64{}
	gauge := func(name string, v uint64) { got[name] = v }
	e.storeMetrics(gauge)
	e.backupMetrics(gauge)
	store := `{store="` + honeyant.StoreID(7).String() + `"}`
	want := map[string]uint64{
		"honeyant_store_capacity_bytes" + store: 100, "honeyant_store_used_bytes" + store: 120,
		"honeyant_store_available_bytes" + store: 0, "honeyant_store_failing" + store: 1, "honeyant_backup_alarm": 0,
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
