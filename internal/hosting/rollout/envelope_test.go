package rollout

import (
	"testing"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/source"
	"github.com/honeyant/honeyant/internal/util/feature"
)

func TestAReleasedApplicationKeepsTheMachinesTmp(t *testing.T) {
	r := newRig(t)
	r.Level = feature.Envelopes
	const released = `{"name":"old","uid":70001,"last":1,"source":"/home/anna/old","worked":1}` // as 0.7.0 stores it
	r.ok(r.store.Put(t.Context(), hosting.AppKey("old"), []byte(released)))
	for name, want := range map[string]bool{"old": false, "new": true} {
		a := &Application{Colony: &r.Colony, App: hosting.App{Name: name}}
		for range 2 {
			r.ok(a.settle(t.Context(), hosting.CommandApp, &source.Request{Source: r.source}))
		}
		if a.App.SharedTmp == want {
			t.Errorf("%s: %+v", name, a.App)
		}
	}
}
