// This file finds projects with --in-place, whose containers may be able to edit their Compose
// file. They never count as closed.

package controller

import (
	"context"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
)

// ProjectsReadInPlace returns the paths of those services, for WallInput.InPlace.
func ProjectsReadInPlace(ctx context.Context, colony registry.Client, services []spec.Service) (paths []string, _ error) {
	for _, def := range services {
		if def.Release.App == "" || len(def.Command) == 0 || !compose.Of(def.Path, def.Command).Docker {
			continue
		}
		r, err := spec.LoadRelease(ctx, colony, def.Release.App, def.Release.Number)
		if err != nil {
			return nil, err
		}
		if r.Spec.InPlace {
			paths = append(paths, def.Path)
		}
	}
	return paths, nil
}

func (s *wallScan) noteReadInPlace(w *Wall) {
	const do = "Deploy it with --in-place=false. Compose then reads the stored release."
	w.note(ByHand, "has Compose files that a container can change, if it binds this directory", do)
}
