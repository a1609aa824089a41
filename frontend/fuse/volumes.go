package fuse

import (
	"context"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/records/volumes"
	"github.com/honeyant/honeyant/volume"
)

// mvEndsVolume reports whether mv is about to remove or replace the volume of a container.
// `mv data /srv/colony/volumes/` would put an ordinary directory, without a quota, in the place of
// the empty volume data. Only the program's name tells that from an rm, which is allowed.
func mvEndsVolume(ctx context.Context, v *volume.Volume, h *gofuse.InHeader, parent honeyant.Ino, name string) bool {
	if proc.Of(h.Pid).Name() != "mv" {
		return false
	}
	if above, err := v.Lookup(ctx, honeyant.RootIno, volumes.Dir); err != nil || above.Ino != parent {
		return false
	}
	dir, err := v.Lookup(ctx, parent, name)
	if err == nil {
		_, err = v.GetXattr(ctx, dir.Ino, volumes.Marker)
	}
	return err == nil
}
