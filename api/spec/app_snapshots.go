// This file names the snapshots that the commands for applications take, and says when each has
// served its purpose.

package spec

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/api/registry"
)

const (
	// KeptMoments is for how many releases the data from before them stay.
	KeptMoments = 3
	// DatabaseSnapshotSuffix tells the snapshot of a database's server from that of the files.
	DatabaseSnapshotSuffix = ".db"
)

// FilesSnapshot names that of an application's directory from before a release.
func FilesSnapshot(app string, number int) string { return fmt.Sprintf("app.%s.%d", app, number) }

// DatabaseSnapshot names that of its database's server.
func DatabaseSnapshot(app string, number int) string {
	return FilesSnapshot(app, number) + DatabaseSnapshotSuffix
}

// CopySnapshot names the one from which a copy gets its data. A purge of the copy removes it.
func CopySnapshot(app string) string { return FilesSnapshot(app, 0) }

// FarSnapshot names that of the data which a rollback has fetched from the far copy.
func FarSnapshot(app string) string { return "app." + app + ".far" }

// SnapshotsExpired reports whether the data from before r need not stay. Only a deploy ends an
// earlier deploy's way back.
func (r *ReleaseRecord) SnapshotsExpired(live *ReleaseRecord, l Lineage) bool {
	if r.Restored || r.IsDeploy() && !live.IsDeploy() || l.HasAmongLast(KeptMoments, r.Number) {
		return false
	}
	return r.Number <= min(live.Number-KeptMoments, live.Previous)
}

// IsSpentSnapshot reports whether a command removes this snapshot as a matter of course: it has
// expired, or serves only that command. In doubt, it is not spent.
func IsSpentSnapshot(ctx context.Context, colony registry.Client, name string) bool {
	parts := strings.Split(name, ".")
	if len(parts) < 3 || !IsAppName(parts[1]) {
		return false
	}
	app := parts[1]
	if name == CopySnapshot(app) || name == FarSnapshot(app) {
		return true
	}
	number, err := strconv.Atoi(parts[2])
	if err != nil || name != FilesSnapshot(app, number) && name != DatabaseSnapshot(app, number) {
		return false
	}
	r, err := LoadRelease(ctx, colony, app, number)
	if err != nil {
		return false
	}
	live, err := CurrentRelease(ctx, colony, app)
	if err != nil {
		return false
	}
	kept, err := ListReleases(ctx, colony, app)
	return err == nil && r.SnapshotsExpired(&live, LineageOf(live.Number, kept))
}
