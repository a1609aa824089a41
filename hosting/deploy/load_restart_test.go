package deploy

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
)

func TestALoadEndsTheTrialAndRestartsTheApplication(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.html=1", atSites("a.test", "b.test"))
		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		defer a.Close()
		r.removeSites("b.test") // while the dump is loading
		during := func(c spec.Change) error {
			text, err := json.Marshal(c)
			r.ok(err)
			r.ok(r.store.Put(r.Context(), spec.ChangePrefix+"x", text))
			r.proposed = controller.Request{}
			return endTrial(r.Context(), a)
		}
		for _, c := range []spec.Change{{App: "blog", State: spec.Trying}, {App: "shop", State: spec.Kept}} {
			if err := during(c); err != nil || r.proposed.Keep {
				t.Errorf("during %+v it proposes %+v: %v", c, r.proposed, err)
			}
		}
		if err := during(spec.Change{App: "shop", State: spec.Trying}); err == nil || !strings.Contains(err.Error(), "on trial") {
			t.Errorf("a release that has not worked is kept: %v", err)
		}
		r.ok(during(spec.Change{App: "shop", State: spec.Working}))
		if !r.proposed.Keep || r.live().Release.Restarts != 0 {
			t.Errorf("to end the trial, it proposes %+v", r.proposed)
		}
		r.ok(reconnect(r.Context(), a))
		if live := r.live().Release; !r.proposed.Keep || live.Number != 1 || live.Restarts != 1 {
			t.Errorf("to restart, it proposes %+v", r.proposed)
		}
		r.hasSites("a.test", "")

		r.removeSites("a.test")
		r.ok(during(spec.Change{App: "shop", State: spec.Working}))
		r.ok(reconnect(r.Context(), a))
		r.hasSites("", "")
	})
}
