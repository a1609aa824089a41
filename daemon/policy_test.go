package daemon_test

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/handlers"
)

func TestParsePolicy(t *testing.T) {
	for _, c := range []struct {
		words string
		want  honeyant.Policy
	}{
		{"copies=3", honeyant.Policy{Copies: 3}},
		{"copies=auto placement=local", honeyant.Policy{Placement: honeyant.PlaceLocal}},
		{"copies=2 min_copies=1 placement=pinned:s1,s7", honeyant.Policy{Copies: 2, MinCopies: 1, Placement: honeyant.PlacePinned, Pinned: []honeyant.StoreID{1, 7}}},
		{"placement=spread", honeyant.Policy{}},
		{"names=sync", honeyant.Policy{SyncNames: true}},
		{"names=lazy", honeyant.Policy{LazyNames: true}},
		{"names=auto", honeyant.Policy{}},
	} {
		got, err := handlers.ParsePolicy(strings.Fields(c.words))
		if err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, %v; want %+v", c.words, got, err, c.want)
		}
	}
}

func TestParsePolicyNamesEveryFault(t *testing.T) {
	_, err := handlers.ParsePolicy([]string{"copies=9", "placement=pinned:", "tier=x", "colour=x", "nonsense", "min_copies=0", "names=fast"})
	if !errors.Is(err, honeyant.Invalid) {
		t.Fatalf("got %v", err)
	}
	for _, want := range []string{"copies: \"9\"", "placement:", `tier: "x" is not a store`, "colour: unknown", "nonsense", "min_copies: \"0\"", "names: \"fast\""} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q is not in: %v", want, err)
		}
	}
}
