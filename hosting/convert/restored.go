// This file closes directories that a restore has reopened, and that the leader does not know. One
// that was open just before the restore stays open.

package convert

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
)

// MendRestored follows the restore of a path from a snapshot, which has the owners of its time. A
// PHP site gets its files. A directory that was gone, and so had no mode to keep, closes. before is
// the snapshot of what was replaced, or "".
func MendRestored(ctx context.Context, c Colony, restored, before string) error {
	all, err := controller.ListWalls(ctx, c.Call, controller.WallQuery{Mount: c.Mount, Snapshots: 1})
	for _, w := range all {
		isInside := controller.Within(w.Path, restored)
		if err != nil || !isInside && !controller.Within(restored, w.Path) {
			continue
		}
		var why, foreign string
		_, wasGone := formerMode(c, before, w.Path)
		switch {
		case len(w.Sites) > 0 && !w.SharesUser() && len(w.Drives) == 0 && w.Sites[0].Release.App == "":
			top := c.Mount + max(w.Path, restored) // the longer one
			foreign, _, err = spec.ForeignFile(ctx, top, func(owner uint32) bool { return owner == w.OwnID() })
			if foreign != "" || isInside && wasGone && w.Needs(controller.GiveUser) {
				_, err = giveUser(ctx, c, &w, all)
			}
		case isInside && wasGone && w.Needs(controller.CloseTop):
			why, err = whyOpen(ctx, c, &w)
			if why == "" && err == nil {
				_, err = closeTop(ctx, c, &w)
			}
		}
	}
	return errors.Join(err, closeRestoredFolders(ctx, c, restored, before))
}

// formerMode is that of a directory before the restore. One that cannot be read counts as open.
func formerMode(c Colony, before, dir string) (_ fs.FileMode, wasGone bool) {
	if before == "" {
		return 0, true
	}
	top := path.Join(c.Mount, honeyant.SnapshotDir, before)
	info, err := os.Stat(top + dir)
	if err == nil {
		return info.Mode(), false
	}
	if _, unread := os.Stat(top); unread == nil && errors.Is(err, fs.ErrNotExist) {
		return 0, true
	}
	return fs.ModePerm, false
}

// closeRestoredFolders is for static sites, and for the sites of `gateway add`.
func closeRestoredFolders(ctx context.Context, c Colony, restored, before string) (failures error) {
	if info, err := os.Lstat(c.Mount + restored); err != nil || !info.IsDir() {
		return nil
	}
	uses, err := folderUses(ctx, c)
	if err != nil {
		return err
	}
	for _, dir := range slices.Sorted(maps.Keys(uses)) {
		if !controller.Within(dir, restored) {
			continue
		}
		if mode, _ := formerMode(c, before, dir); mode&0o077 != 0 {
			continue
		}
		closes, err := mayClose(ctx, c, uses, dir)
		if failures = errors.Join(failures, err); !closes {
			continue
		}
		said, err := closeFolder(c, dir)
		if failures = errors.Join(failures, err); said != "" {
			c.Say(said)
		}
	}
	return failures
}
