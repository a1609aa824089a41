package spec

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/registry/registrytest"
)

func TestAPackedValueComesBackAsItWas(t *testing.T) {
	for size, wanted := range map[int]bool{0: true, packFrom: true, MaxPacked - 8: true, MaxPacked: false} {
		value := Packed(`{"a":"` + strings.Repeat("x", size) + `"}`)
		stored, err := json.Marshal(value)
		if err != nil || len(stored) > packFrom || size == 0 && string(stored) != string(value) {
			t.Fatalf("%d bytes are stored as %.80s: %v", size, stored, err)
		}
		var back Packed
		err = json.Unmarshal(stored, &back)
		if got := err == nil && string(back) == string(value); got != wanted {
			t.Errorf("%d bytes come back: %t, %v", size, got, err)
		}
	}
}

func TestALargeRestoreKeepsItsSnapshots(t *testing.T) {
	colony := registrytest.New()
	record, _ := json.Marshal(map[string]Packed{"order": Packed(`{"files":"night","start":"` + strings.Repeat("x", packFrom) + `"}`)})
	if err := colony.Put(t.Context(), ProcedureKey("/apps/shop"), record); err != nil {
		t.Fatal(err)
	}
	if !RestoreReads(t.Context(), colony, "night") || RestoreReads(t.Context(), colony, "day") {
		t.Error("only the snapshot of the order is in use")
	}
}
