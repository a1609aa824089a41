// A project's folder has files that no visitor should get.
//
// Invariant: a new application hides them, and an older one changes only when a person asks.

package rollout

import (
	"github.com/honeyant/honeyant/internal/deploy/parcel"
	"github.com/honeyant/honeyant/internal/records/apps"
	"github.com/honeyant/honeyant/internal/util/feature"
)

func (a *Application) choosePrivate(s *apps.Spec, r *parcel.Request) error {
	switch {
	case hasService(s.Kind) && r.Private != "":
		return refusal("--private is for static files and --php")
	case hasService(s.Kind):
	case r.Private != "":
		s.Private = r.Private
		return a.needLevel(feature.PrivateFiles, "--private")
	case a.Current == nil && a.Level >= feature.PrivateFiles:
		s.Private = parcel.Hide
	}
	return nil
}
