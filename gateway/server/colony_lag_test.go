package server

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

func TestTheSitesOfAReleaseWaitForTheGateToClose(t *testing.T) {
	release := func(number int) spec.Release {
		return spec.Release{App: "shop", Number: number, Files: strings.Repeat("0", 64)}
	}
	sites := func(r spec.Release) []registry.Entry {
		text, _ := json.Marshal(spec.Site{Name: "shop.test", Root: "/apps/shop", Release: r})
		return []registry.Entry{{Key: spec.SiteKey("shop.test"), Value: text}}
	}
	copies := func(number int) spec.Release {
		r := release(number)
		r.Copies = 2
		return r
	}
	for name, test := range map[string]struct {
		before, now  []registry.Entry
		closes, want time.Duration
	}{
		"the next release":           {sites(release(1)), sites(release(2)), time.Second, time.Second},
		"a daemon that hangs":        {sites(release(1)), sites(release(2)), time.Hour, gateLag},
		"the release of the gate":    {sites(release(2)), sites(release(1)), time.Hour, 0},
		"a site that stays as it is": {sites(release(2)), sites(release(2)), time.Hour, 0},
		"the next one in copies":     {sites(copies(1)), sites(copies(2)), time.Hour, 0},
		"the first one in copies":    {sites(release(1)), sites(copies(2)), time.Second, time.Second},
		"a site of no application":   {nil, sites(spec.Release{}), time.Hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				gate := spec.GateOf(dir, "shop")
				note := spec.GateNote{Release: release(1)}
				if name == "the next one in copies" {
					note = spec.GateNote{Release: copies(1), Guards: spec.Site{Release: copies(1)}.SumOfGuards()}
				}
				if err := gate.Open(note); err != nil {
					t.Fatal(err)
				}
				closing := time.AfterFunc(test.closes, func() { _ = gate.Close(context.Background()) }) // the time shows a failure
				defer closing.Stop()
				began := time.Now()
				awaitClosing(t.Context(), dir, test.before, test.now)
				if took := time.Since(began); took < test.want || took > test.want+closedPace {
					t.Errorf("it has waited for %s, want %s", took, test.want)
				}
			})
		})
	}
}

func TestOtherRulesWaitForTheStandInToClose(t *testing.T) {
	open := spec.Site{Name: "shop.test", Root: "/apps/shop", Release: spec.Release{App: "shop", Number: 2}}
	guarded := open
	guarded.Login = []string{"anna"}
	gate := spec.GateOf(t.TempDir(), "shop")
	if err := gate.StandIn().Open(spec.GateNote{Static: spec.RulesOf(guarded)}); err != nil {
		t.Fatal(err)
	}
	renamed := guarded
	renamed.Name = "public.test"
	if hasYetToClose(gate, guarded) || !hasYetToClose(gate, open) || !hasYetToClose(gate, renamed) {
		t.Error("only the site without the login and the new name must wait")
	}
}

func TestASiteIsNotDownWhileASnapshotStandsIn(t *testing.T) {
	gate := spec.GateOf(t.TempDir(), "shop")
	h := &health{closed: time.Now().Add(-spec.GateHoldLimit)}
	if err := gate.StandIn().Open(spec.GateNote{}); err != nil {
		t.Fatal(err)
	}
	if h.noteClosed(gate); h.fault != nil || !h.holdsVisitors() {
		t.Errorf("its health is %+v", h)
	}
}
