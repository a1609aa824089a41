// A leader that dies during a restore leaves a copy of the files beside the restored path.
//
// Invariant: only a purge deletes such a copy, since it may have files that no snapshot has.

package rollout

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/util/filename"
	"github.com/honeyant/honeyant/snapshot"
)

// leftovers returns those copies. All paths are from the volume's root.
func leftovers(mount, restored string) (paths []string, _ error) {
	dir, name := path.Split(restored)
	entries, err := os.ReadDir(mount + dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		stamp, isReplaced := strings.CutPrefix(e.Name(), name+filename.Replaced)
		if e.Name() == filename.Restoring+name || isReplaced && restoreStamp.MatchString(stamp) {
			paths = append(paths, dir+e.Name())
		}
	}
	return paths, err
}

// restoreStamp is strict, since a person may give a copy a similar name.
var restoreStamp = regexp.MustCompile(`^\d{4}-\d\d-\d\d-\d{6}(-\d+)?$`)

func (r *restoration) warnOfLeftovers() {
	paths, _ := leftovers(r.Mount, hosting.AppDir(r.order.App)) // a warning is no reason to undo the restore
	for _, left := range paths {
		r.procedure.Warn("An interrupted restore has left a copy of the files in " + r.Mount + left + ". Delete that directory when you no longer need it.")
	}
}

// findReplaced returns where the version may be that a repeated restore has replaced. Each later
// try has only replaced the result of the one before.
func (r *serviceRestoration) findReplaced(ctx context.Context) (places []string) {
	restored := strings.TrimPrefix(r.destination(), r.client.Mount)
	var all []snapshot.Snapshot
	_ = r.client.Call(ctx, "snapshot.ls", nil, &all) // the warning then names no snapshot
	var names []string
	for _, s := range all {
		if s.Path == restored && strings.Contains(s.Name, "before-restore-") && !s.Began.Before(r.Began) {
			names = append(names, s.Name)
		}
	}
	if len(names) > 0 { // a name has the time of its try, while a new leader sets Began anew
		places = append(places, "the snapshot "+slices.Min(names))
	}
	paths, _ := leftovers(r.client.Mount, restored) // as above
	for _, left := range paths {
		places = append(places, r.client.Mount+left)
	}
	return places
}
