package handlers

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
)

func TestAFarZoneIsNotStuckWhileTheMapIsBehind(t *testing.T) {
	osaka := honeyant.FarPlace{Zone: "osaka"}
	lima := honeyant.FarPlace{Zone: "lima"}
	m := &honeyant.Map{
		Nodes:  []honeyant.Node{{ID: 1, Zone: "lima"}, {ID: 2, Zone: "Osaka"}},
		Stores: []honeyant.Store{{ID: 1, Node: 1, State: honeyant.StoreActive}, {ID: 2, Node: 2, State: honeyant.StoreActive}},
	}
	if got := whyUnmarked(m, []honeyant.FarPlace{osaka}, osaka); got != "" {
		t.Errorf("a zone with a store, beside a near one: %s", got)
	}
	if len(m.FarPlaces()) > 0 {
		t.Error("the caller's map has changed")
	}
	if got := whyUnmarked(m, []honeyant.FarPlace{osaka, lima}, osaka); !strings.HasPrefix(got, "no machine outside") {
		t.Errorf("all zones are far: %q", got)
	}
	oslo := honeyant.FarPlace{Zone: "oslo"}
	if got := whyUnmarked(m, []honeyant.FarPlace{oslo}, oslo); !strings.HasPrefix(got, "no machine there") {
		t.Errorf("a zone without machines: %q", got)
	}
}
