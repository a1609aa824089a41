// This file prepares a live migration of a lone Dockerfile. It needs a machine that has both a copy
// and the next image, as the one that has built that image does.

package supervisor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
)

// ContainerOfNext is for remote.Host. It returns a line that runs a command in the image of a
// release, beside a container of the live one. mark is one more variable.
func ContainerOfNext(ctx context.Context, colony registry.Client, next *spec.ReleaseRecord, beside compose.Container, command []string, mark string) ([]string, error) {
	s := &Service{Call: colony.Call, Path: spec.AppDir(next.App), Release: next.Named()}
	m := compose.Migration{App: next.App, Beside: beside.ID, Command: command}
	image, err := s.findNextImage(ctx, &m.Image)
	if err != nil {
		return nil, err
	}
	for _, target := range declaredBy(image) {
		if !slices.ContainsFunc(beside.Mounts, func(m compose.ContainerMount) bool { return m.Destination == target }) {
			return nil, fmt.Errorf("the running copies lack its new volume %s; for this deploy, add --migrate-live=false", target)
		}
	}
	app, err := loadApp(ctx, s, s.Release)
	if err != nil {
		return nil, err
	}
	if _, given := app.Env["PORT"]; !given && app.Port != 0 { // a program's settings may need one
		m.Env = append(m.Env, fmt.Sprint("PORT=", app.Port))
	}
	for _, name := range slices.Sorted(maps.Keys(app.Env)) {
		m.Env = append(m.Env, name+"="+app.Env[name])
	}
	m.Env = append(m.Env, mark)
	return m.Create(ctx)
}

// findNextImage also sets the name that the image has in the engine.
func (s *Service) findNextImage(ctx context.Context, name *string) (*compose.Image, error) {
	r, err := s.Load(ctx)
	if err != nil {
		return nil, err
	}
	isNext := func(u spec.ImageUse) bool { return u.Number == s.Release.Number }
	if at := slices.IndexFunc(r.Uses, isNext); at >= 0 {
		for _, key := range r.Uses[at].Images { // a Dockerfile has one
			*name = s.pinnedName(key)
			image, err := compose.FindImage(ctx, *name)
			if err != nil || image != nil && image.Has(r.Images[key].Sum) {
				return image, err
			}
		}
	}
	return nil, honeyant.E("", honeyant.NotExist, "", errors.New("it lacks the release's image; deploy again"))
}
