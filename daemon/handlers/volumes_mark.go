package handlers

import (
	"context"
	"errors"
	"path"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/meta"
)

// mark makes a volume of a directory, which keeps its files, its quota and its policy.
func (vc *volumeCommands) mark(ctx context.Context, req volumes.Request) (none volumes.Volume, err error) {
	if strings.Contains(req.Name, "/") {
		_, rel, err := vc.paths.within(req.Name)
		if err != nil {
			return none, err
		}
		if path.Dir(path.Join("/", rel)) != "/"+volumes.Dir {
			return none, honeyant.E("", honeyant.Invalid, req.Name, errors.New("a volume lies in the directory volumes, at the root of the colony; move it there"))
		}
		req.Name = path.Base(rel)
	}
	switch found, err := vc.get(ctx, req); {
	case err == nil && found.Shared != req.Shared:
		return none, volumeError(honeyant.Exist, req.Name, "it is a volume already, with %s", found.Options)
	case !errors.Is(err, honeyant.NotExist) && !errors.Is(err, honeyant.Corrupt):
		return found, err
	}
	d := &volumeDir{name: req.Name, marker: vc.newMarker(volumes.Options{Shared: req.Shared}, "")}
	if d.v, d.attr, err = vc.paths.find(ctx, volumePath(d.name)); errors.Is(err, honeyant.NotExist) || err == nil && !d.attr.IsDir() {
		return none, volumeError(honeyant.NotExist, d.name, "the colony has no directory %s", volumePath(d.name).Path)
	} else if err != nil {
		return none, err
	}
	policy, err := meta.Do(ctx, vc.meta, &meta.GetPolicy{Volume: honeyant.MainVolume, Ino: d.attr.Ino})
	if err != nil {
		return none, err
	}
	if policy.At == d.attr.Ino {
		d.marker.Copies = int(policy.Policy.Copies)
	}
	if err = d.mark(ctx); err == nil {
		err = syncDirectory(ctx, d.v, d.attr.Ino)
	}
	if err != nil {
		return none, err
	}
	return vc.get(ctx, req)
}
