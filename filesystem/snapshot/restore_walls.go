// A snapshot has the modes of its time, and a directory may have been closed since.
//
// Invariant: a restored directory of a drive, site or service is closed before it gets its name, if
// the live one is closed. That also holds for a copy beside it.

package snapshot

import (
	"context"
	"errors"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// keepWalls gives such directories in a clone the owner and mode of the live ones.
func keepWalls(ctx context.Context, k *Keeper, from string, clone honeyant.Ino) error {
	if k.o.Walls == nil {
		return nil
	}
	for _, dir := range k.o.Walls(ctx) {
		inside, isInside := strings.CutPrefix(dir+"/", strings.TrimSuffix(from, "/")+"/")
		if !isInside || dir == "/" {
			continue
		}
		live, missing := k.walk(ctx, dir)
		restored, err := k.walk(ctx, "/"+inside, clone)
		if err := errors.Join(ignoreGone(missing), ignoreGone(err)); err != nil {
			return err
		}
		if missing != nil || err != nil || !live.IsDir() || !restored.IsDir() || live.Mode&0o077 != 0 {
			continue
		}
		op := &meta.SetAttr{Volume: k.o.Volume, Ino: restored.Ino, Valid: meta.SetMode | meta.SetUID | meta.SetGID, Mode: live.Mode & 0o7777, UID: live.UID, GID: live.GID}
		if _, err := meta.Do(ctx, k.o.Meta, op); err != nil {
			return err
		}
	}
	return nil
}
