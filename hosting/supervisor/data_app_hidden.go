// This file refuses a release whose code is covered by a volume from --move-in, since the old code
// would keep running. A release whose files have run before is never refused.

package supervisor

import (
	"context"
	"errors"
	"fmt"

	"github.com/honeyant/honeyant/hosting/compose"
)

// checkHidden refuses a release whose images change files below such a volume.
func (w *workshop) checkHidden(ctx context.Context) error {
	if w.record.UseOf(w.release) != nil {
		return nil
	}
	if w.lone != nil {
		return w.checkLoneVolumes(ctx)
	}
	for _, key := range w.record.Moved {
		name, target, _ := compose.CutAnonymous(key)
		service := w.config.Services[name]
		if service == nil || target == "" || w.config.Mounts(service, target) {
			continue
		}
		named := imageKey(name, service)
		differs, err := w.differAt(ctx, w.record.UseOf(w.record.Started)[named], w.use.Images[named], target)
		if err != nil {
			return fmt.Errorf("cannot look at %s in the image of %s: %w", target, name, err)
		}
		if differs {
			return fmt.Errorf("the new image of %s changes files in %s, but --move-in has put a volume there, which would hide them. "+
				`If that is meant, give the service the line volumes: ["%[2]s"]. Otherwise move %s away on %s, and run: %s`,
				name, target, w.Place(key), w.Self.Name, w.step("--abandon", key))
		}
	}
	return nil
}

// differAt compares two pinned images. It is false if the later one asks for a volume there.
func (w *workshop) differAt(ctx context.Context, liveKey, nextKey, dir string) (bool, error) {
	live, liveErr := compose.FindImage(ctx, w.pinnedName(liveKey))
	next, nextErr := compose.FindImage(ctx, w.pinnedName(nextKey))
	if live == nil || next == nil || live.Sum() == next.Sum() {
		return false, errors.Join(liveErr, nextErr)
	}
	if _, declared := next.Config.Volumes[dir]; declared {
		return false, nil
	}
	before, liveErr := live.SumOf(ctx, dir)
	after, nextErr := next.SumOf(ctx, dir)
	return before != after, errors.Join(liveErr, nextErr)
}
