package commands

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/internal/volumes"
	"github.com/honeyant/honeyant/volume"
)

// removalBatch is how many names of a directory a removal holds in memory.
const removalBatch = 256

// remove deletes a volume under its own name, so that `honeyant restore` finds it there.
func (vc *volumeCommands) remove(ctx context.Context, req volumes.Request) (none admin.None, _ error) {
	d, err := vc.find(ctx, req.Name)
	if err != nil {
		return none, err
	}
	if err := vc.paths.flushLocal(ctx); err != nil { // the trash keeps only what is stored
		return none, err
	}
	return none, d.delete(ctx)
}

func (d *volumeDir) delete(ctx context.Context) error {
	d.marker.Removing = d.attr.Ino // V2
	if err := d.mark(ctx); err != nil {
		return err
	}
	for {
		if err := emptyDirectory(ctx, d.v, d.attr.Ino); err != nil {
			return err
		}
		switch err := d.v.Rmdir(ctx, d.parent, d.name); {
		case err == nil:
			return syncDirectory(ctx, d.v, d.parent)
		case !errors.Is(err, honeyant.NotEmpty): // else a container still writes to a shared volume
			return err
		}
	}
}

// emptyDirectory deletes all that is in dir, until ctx ends. Others may change it meanwhile.
func emptyDirectory(ctx context.Context, v *volume.Volume, dir honeyant.Ino) error {
	for ctx.Err() == nil {
		entries, err := firstEntries(ctx, v, dir, removalBatch)
		if err != nil || len(entries) == 0 {
			return err
		}
		for _, e := range entries {
			if e.Type != honeyant.ModeDir {
				err = v.Unlink(ctx, dir, e.Name)
			} else if err = emptyDirectory(ctx, v, e.Ino); err == nil {
				err = v.Rmdir(ctx, dir, e.Name)
			}
			if err != nil && !errors.Is(err, honeyant.NotExist) && !errors.Is(err, honeyant.NotEmpty) {
				return err
			}
		}
	}
	return &honeyant.Error{Kind: honeyant.Unavailable, Err: errors.New("the removal is not finished; remove the volume again")}
}
