// This file keeps a restore from reopening a directory that has become private since the snapshot.
// Before a restored directory or a copy beside it gets its name, it gets the live one's mark. That
// of a drive, site or service is also closed if the live one is.

package snapshot

import (
	"context"
	"errors"
	"path"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// keepWalls makes a clone as private as the live tree of its source, and as the one it replaces.
func keepWalls(ctx context.Context, k *Manager, b *bringing, clone honeyant.Ino) error {
	if k.o.Walls == nil {
		return nil
	}
	walls := k.o.Walls(ctx)
	for _, at := range slices.Compact([]string{b.from, b.to}) {
		live, err := k.walk(ctx, at)
		if err == nil {
			err = copyWalls(ctx, k, walls, at, live, clone)
		}
		if ignoreGone(err) != nil && !errors.Is(err, honeyant.NotDir) {
			return err
		}
	}
	return nil
}

// copyWalls visits the directories that both trees have. at is the path of the live one.
func copyWalls(ctx context.Context, k *Manager, walls []string, at string, live honeyant.Attr, clone honeyant.Ino) error {
	if !live.IsDir() || meta.ShowsBucket(live.Ino) {
		return nil
	}
	isMarked, err := copyMark(ctx, &k.o, live.Ino, clone)
	if err == nil && at != "/" && live.Mode&0o077 == 0 && (isMarked || slices.Contains(walls, at)) {
		const valid = meta.SetMode | meta.SetUID | meta.SetGID
		_, err = meta.Do(ctx, k.o.Meta, &meta.SetAttr{Volume: k.o.Volume, Ino: clone, Valid: valid, Mode: live.Mode & 0o7777, UID: live.UID, GID: live.GID})
	}
	if err != nil {
		return err
	}
	return k.entries(ctx, clone, func(e meta.DirEntry) error {
		if e.Type != honeyant.ModeDir {
			return nil
		}
		inner, err := k.lookup(ctx, live.Ino, e.Name)
		if err == nil {
			err = copyWalls(ctx, k, walls, path.Join(at, e.Name), inner, e.Ino)
		}
		return ignoreGone(err)
	})
}

func copyMark(ctx context.Context, o *Options, live, clone honeyant.Ino) (isMarked bool, _ error) {
	mark, err := meta.Do(ctx, o.Meta, &meta.GetXattr{Volume: o.Volume, Ino: live, Name: o.Mark})
	if errors.Is(err, honeyant.NoAttr) {
		return false, nil
	}
	if err == nil {
		_, err = meta.Do(ctx, o.Meta, &meta.SetXattr{Volume: o.Volume, Ino: clone, Name: o.Mark, Value: mark.Value})
	}
	return true, err
}
