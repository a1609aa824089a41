// This file finds copies that an interrupted restore has left beside its path. Only a purge deletes
// them, since they may have files that no snapshot has.

package deploy

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// leftovers returns those copies. All paths are from the volume's root.
func leftovers(mount, restored string) (paths []string, _ error) {
	dir, name := path.Split(restored)
	entries, err := os.ReadDir(mount + dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		stamp, isReplaced := strings.CutPrefix(e.Name(), name+fsutil.Replaced)
		if e.Name() == fsutil.Restoring+name || isReplaced && restoreStamp.MatchString(stamp) {
			paths = append(paths, dir+e.Name())
		}
	}
	return paths, err
}

// restoreStamp is strict, since a person may give a copy a similar name.
var restoreStamp = lazyregexp.New(`^\d{4}-\d\d-\d\d-\d{6}(-\d+)?$`)

func (r *restoration) warnOfLeftovers() {
	paths, _ := leftovers(r.Mount, spec.AppDir(r.order.App)) // a warning is no reason to undo the restore
	for _, left := range paths {
		r.procedure.Warn("An interrupted restore has left a copy of the files in " + r.Mount + left + ". Look into that directory before you delete it, since it can be the only copy.")
	}
}

// findReplaced returns each place that may have the version which a repeated restore has replaced.
// A later try has only replaced the result of the one before, but nothing tells the tries apart.
func (r *serviceRestoration) findReplaced(ctx context.Context) (places []string) {
	restored := strings.TrimPrefix(r.destination(), r.client.Mount)
	paths, _ := leftovers(r.client.Mount, restored) // the warning then names fewer places
	for _, left := range paths {
		places = append(places, r.client.Mount+left)
	}
	var all []snapshot.Snapshot
	_ = snapshot.LsMethod.Query(ctx, r.client.Call, &all) // as above
	for _, s := range all {
		if s.Path == restored && strings.Contains(s.Name, "before-restore-") && !s.Began.Before(r.Began) {
			places = append(places, "the snapshot "+s.Name)
		}
	}
	return places
}
