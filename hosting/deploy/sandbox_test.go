package deploy

import (
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

func TestAReleasedApplicationKeepsTheMachinesTmp(t *testing.T) {
	r := newRig(t)
	const released = `{"name":"old","uid":70001,"last":1,"source":"/home/anna/old","worked":1}` // as 0.7.0 stores it
	r.ok(r.store.Put(t.Context(), spec.AppKey("old"), []byte(released)))
	for name, want := range map[string]bool{"old": false, "new": true} {
		a := &Application{Colony: &r.Colony, App: spec.App{Name: name}}
		for range 2 {
			r.ok(a.settle(t.Context(), spec.CommandApp, &source.Request{Source: r.source}))
		}
		if a.App.SharedTmp == want {
			t.Errorf("%s: %+v", name, a.App)
		}
	}
}
