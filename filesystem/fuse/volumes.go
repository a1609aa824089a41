package fuse

// `mv data /srv/colony/volumes/` would put an ordinary directory, without a quota, in the place of
// the empty volume data. Within the colony that is a rename. From another file system it is an
// rmdir and a mkdir, which look like those of any other program. So no rename replaces a volume,
// and no rmdir removes one that a container or a service owns. For any other, only the program's
// name tells mv from rm. A wrong guess costs no file, since the volume is empty.

import (
	"context"
	"errors"
	"path"
	"slices"
	"sync/atomic"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/meta/record"
)

// volumesDir is the directory of the volumes as the kernel knows it. It spares the renames and
// removals in all other directories a lookup.
type volumesDir struct {
	ino   atomic.Uint64
	asked atomic.Bool // for what the kernel has learned from an earlier daemon
}

// note is due whenever the kernel learns a name.
func (d *volumesDir) note(ino, dir honeyant.Ino, name string) {
	if dir == honeyant.RootIno && name == record.VolumesDir {
		d.ino.Store(uint64(ino))
	}
}

// volumeGuard refuses the requests that would end a volume.
type volumeGuard struct{ fs *FS }

// holdsVolumes reports whether dir is the directory of the volumes.
func (g volumeGuard) holdsVolumes(ctx context.Context, dir honeyant.Ino) (bool, error) {
	known := &g.fs.names.volumes
	if known.ino.Load() != uint64(dir) && (!g.fs.resumed || known.asked.Load()) {
		return false, nil
	}
	a, err := g.fs.volume.Lookup(ctx, honeyant.RootIno, record.VolumesDir)
	if err != nil && !errors.Is(err, honeyant.NotExist) {
		return false, err
	}
	known.ino.Store(uint64(a.Ino))
	known.asked.Store(true)
	return a.Ino == dir, nil
}

// refusal returns EBUSY if a name is the volume of a container.
func (g volumeGuard) refusal(ctx context.Context, parent honeyant.Ino, name string) gofuse.Status {
	among, err := g.holdsVolumes(ctx, parent)
	if !among || !record.IsVolumeName(name) {
		return status(err)
	}
	dir, err := g.fs.volume.Lookup(ctx, parent, name)
	if err == nil {
		_, err = g.fs.volume.GetXattr(ctx, dir.Ino, record.XattrVolume)
	}
	switch {
	case err == nil:
		return gofuse.EBUSY
	case errors.Is(err, honeyant.NotExist), errors.Is(err, honeyant.NoAttr):
		return gofuse.OK
	}
	return status(err)
}

// movers are the names under which systems install mv.
var movers = []string{"mv", "gmv", "gnumv"}

// rmdirRefusal is refusal, but only for mv, or for a volume that a driver or a service owns: these
// label what they take. The data are gone by now, so `rm -r` of any other would fail for nothing.
func (g volumeGuard) rmdirRefusal(ctx context.Context, thread uint32, parent honeyant.Ino, name string) gofuse.Status {
	code := g.refusal(ctx, parent, name)
	if code != gofuse.EBUSY || slices.Contains(movers, proc.Of(thread).Name()) {
		return code
	}
	found, err := vfs.OwnersOf(g.fs.volume).Find(ctx, path.Join("/", record.VolumesDir, name))
	if err != nil {
		return status(err)
	}
	if o := found.Owner; o.Dir != found.Ino || o.Node == 0 || o.Holder == "" {
		return gofuse.OK
	}
	return code
}
