package deploy

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/hosting/source"
)

func TestAChangeOfVariablesNamesThoseThatNoContainerGets(t *testing.T) {
	play(t, func(r *rig) {
		r.project("code=1", source.Request{Env: envOf(t, "OLD=1")})
		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		defer a.Close()
		set := envOf(t, "PORT=81;STRIPE_KEY=secret")
		next, err := a.WithEnv(set, nil)
		r.ok(err)
		TellOfUnused(r.Context(), a, next, set)
		if said := strings.Join(a.Notices, "\n"); !strings.Contains(said, "No container gets STRIPE_KEY in") {
			t.Errorf("it says: %s", said)
		}
	})
}
