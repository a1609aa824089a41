package commands

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/internal/volumes"
	"github.com/honeyant/honeyant/volume"
)

// removalHolder labels the ownership that keeps other machines out during a removal.
const removalHolder = "removal"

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
	if vc.owners.level() < 3 { // nothing has an owner
		return none, d.delete(ctx)
	}
	tree := admin.OwnerRequest{Path: volumePath(d.name).Path, InVolume: true, Holder: removalHolder}
	now, err := vc.owners.get(ctx, tree)
	if err != nil {
		return none, err
	}
	if now.Node != "" && !now.Silent && !(now.Mine && now.Holder == removalHolder) {
		return none, volumeError(honeyant.Conflict, d.name, "it is in use on %s, by %q; stop that first", now.Name, now.Holder)
	}
	if _, err := vc.owners.take(ctx, tree); err != nil {
		return none, err
	}
	if err = d.delete(ctx); err != nil { // any machine may finish it
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaderDeadline)
		defer cancel()
		_, _ = vc.owners.release(ctx, tree) // if it stays, the next removal names this machine
	}
	return none, err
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
		case !errors.Is(err, honeyant.NotEmpty): // else a program still writes there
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
