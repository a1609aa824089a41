package handlers

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strconv"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

// removalHolder labels the ownership that keeps other machines out during a removal.
const removalHolder = "removal"

// removalBatch is how many names of a directory a removal holds in memory.
const removalBatch = 256

// remove deletes a volume under its own name, so that `honeyant restore` finds it there.
func (vc *volumeCommands) remove(ctx context.Context, req volumes.Request) (none api.None, _ error) {
	d, err := vc.find(ctx, req.Name)
	if err != nil {
		return none, err
	}
	if err := vc.paths.flushLocal(ctx); err != nil { // the trash keeps only what is stored
		return none, err
	}
	tree := api.OwnerRequest{Path: volumePath(d.name).Path, InVolume: true, Holder: removalHolder}
	var undo string // the change that has closed the volume, unless an earlier removal did that
	err = vc.changeUsers(ctx, d.name, func(u *volumeUsers) (bool, error) {
		if undo, u.Change = "", rand.Text(); u.Removing != d.attr.Ino {
			undo, u.Removing = u.Change, d.attr.Ino
		}
		return true, vc.unused(ctx, d, tree, u.Machines)
	})
	if err != nil {
		return none, err
	}
	_, err = vc.owners.take(ctx, tree)
	began := err == nil
	if began {
		err = d.delete(ctx)
	}
	// If one of these fails, the next removal or the next volume of that name mends it.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaderDeadline)
	defer cancel()
	switch {
	case err == nil:
		_ = vc.changeUsers(ctx, d.name, func(u *volumeUsers) (bool, error) {
			ours := u.Removing == d.attr.Ino
			*u = volumeUsers{}
			return ours, nil
		})
	case !began:
		_ = vc.changeUsers(ctx, d.name, func(u *volumeUsers) (bool, error) { u.Removing = 0; return u.Change == undo, nil })
	default: // any machine may finish it
		_, _ = vc.owners.release(ctx, tree)
	}
	return none, err
}

// unused returns Conflict unless all machines are done with a volume. users have entered it.
func (vc *volumeCommands) unused(ctx context.Context, d *volumeDir, tree api.OwnerRequest, users []string) error {
	now, err := vc.owners.get(ctx, tree)
	if err != nil {
		return err
	}
	removal := now.Holder == removalHolder
	if now.Node != "" && !now.Silent && !(now.Mine && removal) {
		return errInUse(d.name, now.Name, strconv.Quote(now.Holder))
	}
	return vc.uses.nowhere(ctx, d.name, func(id string) bool {
		// A machine from which the volume was taken has lost it already.
		return id == now.Node && !removal || slices.Contains(users, id) && !slices.Contains(now.KeptOut, id)
	})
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
func emptyDirectory(ctx context.Context, v *vfs.Volume, dir honeyant.Ino) error {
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
