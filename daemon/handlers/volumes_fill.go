package handlers

import (
	"cmp"
	"context"
	"errors"
	"hash/fnv"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/meta/filelock"
)

// fillLock is a lock on the directory of a volume. It never meets those of programs, since the
// kernel keeps locks on directories to itself.
func fillLock(use string) filelock.Lock {
	owner := fnv.New64a()
	_, _ = owner.Write([]byte(use)) // it cannot fail
	return filelock.Lock{Kind: filelock.Posix, Write: true, Owner: owner.Sum64(), Start: 1, End: 1}
}

// fill is volumes.Client.Fill.
func (vc *volumeCommands) fill(ctx context.Context, req volumes.FillRequest) (empty bool, _ error) {
	d, err := vc.find(ctx, req.Name)
	if err != nil {
		return false, err
	}
	entries, err := firstEntries(ctx, d.v, d.attr.Ino, 1)
	if err != nil {
		return false, err
	}
	lock := fillLock(req.Use)
	if empty = len(entries) == 0; !empty {
		if free, _, err := d.v.GetLock(ctx, d.attr.Ino, lock); free || err != nil {
			return false, err
		}
	}
	switch err = d.v.SetLock(ctx, d.attr.Ino, lock, false); { // this ends the lock of a dead machine
	case errors.Is(err, honeyant.Conflict):
		return false, volumeError(honeyant.Unavailable, req.Name, "an engine is still copying the files of an image into it")
	case err == nil && empty:
		return true, nil
	}
	return false, cmp.Or(err, d.v.Unlock(context.WithoutCancel(ctx), d.attr.Ino, lock))
}

func (vc *volumeCommands) filled(ctx context.Context, req volumes.FillRequest) (none api.None, _ error) {
	d, err := vc.find(ctx, req.Name)
	if errors.Is(err, honeyant.NotExist) {
		return none, nil
	} else if err != nil {
		return none, err
	}
	return none, d.v.Unlock(ctx, d.attr.Ino, fillLock(req.Use))
}
