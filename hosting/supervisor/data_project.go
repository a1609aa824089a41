// This file creates a project's new volumes in the service's directory. A volume that already has
// data on the local disk stays in use until a person has it moved.

package supervisor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/fsutil"
)

func (l *launch) prepareProject(ctx context.Context, root *os.Root) error {
	line, config, err := l.readProject(ctx)
	if err != nil {
		return fmt.Errorf("cannot read the Compose project: %w", err)
	}
	r, err := l.Load(ctx)
	if err != nil {
		return err
	}
	images, err := l.chooseImages(ctx, config, r)
	if err != nil && l.lone != nil && r.Started.App == "" {
		return fmt.Errorf("%s: %w", failover.FirstBuildFailed, err)
	}
	if err != nil {
		return err
	}
	if r.Move && r.Last.ID == l.Self.ID {
		r, err = l.rescue(ctx, r)
	}
	if err == nil {
		err = checkMovedOut(&l.Service, r)
	}
	if err != nil {
		return err
	}
	if err := l.setAside(ctx, root, r, l.formOf(config, images), l.mayRenew(config)); err != nil {
		return fmt.Errorf("cannot save what its containers have written outside their volumes: %w. To give it up, see: %s", err, l.step())
	}
	if err := l.implyVolumes(config, r); err != nil {
		return err
	}
	items, foreign, err := l.scanStores(ctx, config, r)
	if err != nil {
		return err
	}
	r, err = l.update(ctx, func(r *spec.DataRecord) error {
		for _, item := range items {
			r.Add(item)
		}
		images.note(r, l.Release)
		return l.begin(r)
	})
	if err != nil {
		return err
	}
	r, err = l.moveIn(ctx, root, r)
	if err != nil {
		return err
	}
	stores := slices.DeleteFunc(config.Stores(), func(s compose.Store) bool { return slices.Contains(foreign, s) })
	var places map[compose.Store]compose.Store
	provide := func() (err error) {
		places, err = l.provideStores(ctx, root, config, stores, r)
		return err
	}
	if len(stores) == 0 {
		err = provide()
	} else {
		err = inTurn(ctx, &l.Service, givingVolumes, provide)
	}
	if err != nil {
		return err
	}
	override, err := config.Override(images.others, places)
	if err != nil {
		return err
	}
	if override != nil {
		file := l.runFile(".json")
		if err := errors.Join(os.WriteFile(file, override, 0o644), os.Chmod(file, 0o644)); err != nil {
			return err
		}
		l.Args = line.With(config, file)
	}
	if err := ownProject(&l.Service).Reuse(ctx, config); err != nil {
		l.Say("a container may lack its restart policy: " + err.Error())
	}
	if l.Release.Paused { // the container of a migration is removed, so its layer must not be watched
		return nil
	}
	return launched{Tags: images.tags, InPlace: l.isApp() && l.files == nil}.send(nil)
}

// provideStores makes them usable, and returns where they lie.
func (l *launch) provideStores(ctx context.Context, root *os.Root, config *compose.Config, stores []compose.Store, r *spec.DataRecord) (map[compose.Store]compose.Store, error) {
	if l.lone != nil {
		if err := (loneVolumes{&l.Service}).splitVolumes(root, config.Services[compose.LoneService].Implied); err != nil {
			return nil, err
		}
	}
	places, err := l.places(root, stores, r)
	if err == nil && l.files != nil { // else a container's user could get the files that Compose reads
		err = l.prepareBinds(ctx, root, config)
	}
	if err != nil {
		return nil, err
	}
	return places, l.fitToImage(ctx, root, config)
}

// implyVolumes keeps each anonymous volume that has data, also if neither file nor image names it.
func (s *Service) implyVolumes(config *compose.Config, r *spec.DataRecord) error {
	keys, err := s.names(volumesDir)
	for _, item := range r.On(s.Self) {
		keys = append(keys, item.Volume)
	}
	for _, key := range keys {
		name, target, ok := compose.CutAnonymous(key)
		if service := config.Services[name]; ok && service != nil {
			service.Implied = append(service.Implied, target)
		}
	}
	return err
}

// unsettled returns the stores that are not in the colony, with resolved paths.
func (s *Service) unsettled(config *compose.Config, r *spec.DataRecord) (all []compose.Store) {
	for _, store := range config.Stores() {
		if store.Volume != "" {
			if !s.holds(store.Volume) && !slices.Contains(r.Ignored, store.Volume) {
				all = append(all, store)
			}
			continue
		}
		store.Path = resolved(store.Path)
		if !store.ReadOnly && !spec.KeyWithin(store.Path, slices.Concat(r.Moved, r.Ignored)...) && onDisk(store.Path) {
			all = append(all, store)
		}
	}
	return all
}

// scanStores returns what the project would use on this machine's disk, and the volumes that
// somebody has made in another way, such as with a driver.
func (s *Service) scanStores(ctx context.Context, config *compose.Config, r *spec.DataRecord) (items []spec.DataItem, foreign []compose.Store, _ error) {
	for _, store := range s.unsettled(config, r) {
		if store.Volume == "" {
			items = append(items, spec.DataItem{On: s.Self, Path: store.Path, Fixed: s.shared(store.Path)})
			continue
		}
		known := r.Find(s.Self, store.Volume)
		if store.Name == "" && known != nil {
			store.Name = known.Name
		}
		if store.Name == "" {
			continue
		}
		v, err := compose.FindVolume(ctx, store.Name)
		switch {
		case err != nil:
			return nil, nil, err
		case v == nil && store.External, v != nil && !v.Plain():
			foreign = append(foreign, store)
		case v != nil && (store.External || known != nil || hasFiles(v.Mountpoint)):
			items = append(items, spec.DataItem{On: s.Self, Path: v.Mountpoint, Volume: store.Volume, Name: v.Name})
		}
	}
	return items, foreign, nil
}

// places returns where the stores are to lie, and makes the new volumes.
func (s *Service) places(root *os.Root, stores []compose.Store, r *spec.DataRecord) (map[compose.Store]compose.Store, error) {
	places := map[compose.Store]compose.Store{}
	for _, store := range stores {
		if store.Volume == "" {
			path := resolved(store.Path)
			for _, moved := range s.movedPaths(r) {
				if spec.KeyWithin(path, moved) {
					places[store] = compose.Store{Path: s.Place(moved) + strings.TrimPrefix(path, moved)}
				}
			}
			continue
		}
		item := r.Find(s.Self, store.Volume)
		local := item != nil && !item.Fixed
		switch {
		case local && store.Name == "":
			places[store] = compose.Store{Name: item.Name, Path: item.Path}
		case local, slices.Contains(r.Ignored, store.Volume) && !s.holds(store.Volume):
		default:
			if err := s.makeVolume(root, store.Volume); err != nil {
				return nil, err
			}
			places[store] = compose.Store{Path: s.Place(store.Volume)}
		}
	}
	return places, nil
}

// makeVolume refuses a link, which the engine would follow.
func (s *Service) makeVolume(root *os.Root, key string) error {
	if !s.holds(key) {
		if err := makePrivate(root, filepath.Dir(placeOf(key))); err != nil {
			return err
		}
	}
	return fsutil.Sync(OpenDirectory(s.Place(key), true))
}
