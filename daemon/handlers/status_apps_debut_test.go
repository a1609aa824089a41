package handlers

import (
	"testing"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
)

func TestOnlyTheTrialOfAFirstDeployIsADebut(t *testing.T) {
	for name, c := range map[string]struct {
		worked int
		change spec.Change
		want   bool
	}{
		"the first":                   {0, spec.Change{App: "shop", Release: 1, State: spec.Trying}, true},
		"after one that has failed":   {0, spec.Change{App: "shop", Release: 2, State: spec.Trying}, true},
		"after one that has worked":   {1, spec.Change{App: "shop", Release: 2, State: spec.Trying}, false},
		"one that stays, but fails":   {0, spec.Change{App: "shop", Release: 1, State: spec.Failed}, false},
		"that of another application": {0, spec.Change{App: "blog", Release: 1, State: spec.Trying}, false},
	} {
		sites := []availability.Definition{{Name: "shop.test", App: "shop"}, {Name: "plain.test"}}
		markDebut(sites, spec.App{Name: "shop", Worked: c.worked}, []spec.Change{c.change})
		if sites[0].Debut != c.want || sites[1].Debut {
			t.Errorf("%s: %+v", name, sites)
		}
	}
}
