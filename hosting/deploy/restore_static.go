// This file finishes the restored directory of static files. Their snapshots may be from before
// the application had a user, and those of deploys have the prepared files of the next release.

package deploy

import (
	"context"
	"os"
	"path"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
)

func (r *restoration) settleStaticFiles(ctx context.Context) error {
	next, err := spec.LoadRelease(ctx, r.registry(), r.order.App, r.order.Number)
	if err != nil || next.Spec.Kind != spec.StaticApp {
		return err
	}
	if r.App, err = spec.LoadApp(ctx, r.registry(), r.order.App); err != nil {
		return err
	}
	if err := discardPrepared(r.Application); err != nil || r.App.UID == 0 {
		return err
	}
	// The restored directory does not tell: if it is closed, it has kept the present owner.
	then, err := os.Lstat(path.Join(r.Mount, honeyant.SnapshotDir, r.order.filesSource(), spec.AppDir(r.order.App)))
	if err != nil || spec.OwnerOf(then) == r.App.UID {
		return err
	}
	return giveFiles(ctx, r.Dir(), r.App.UID)
}
