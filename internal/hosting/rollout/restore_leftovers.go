// A leader that dies during a restore leaves a copy of an application's files beside its directory.
//
// Invariant: only a purge deletes such a copy, since it may have files that no snapshot has.

package rollout

import (
	"errors"
	"io/fs"
	"os"
	"regexp"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/util/filename"
)

// leftovers returns the paths of those copies, from the volume's root.
func (c *Colony) leftovers(app string) (paths []string, _ error) {
	entries, err := os.ReadDir(c.Mount + hosting.AppsDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	replaced := regexp.MustCompile(`^` + regexp.QuoteMeta(app+filename.Replaced) + `\d{4}-\d\d-\d\d-\d{6}(-\d+)?$`)
	for _, e := range entries {
		if e.Name() == filename.Restoring+app || replaced.MatchString(e.Name()) {
			paths = append(paths, hosting.AppsDir+"/"+e.Name())
		}
	}
	return paths, err
}

func (r *restoration) warnOfLeftovers() {
	paths, _ := r.leftovers(r.order.App) // a warning is no reason to undo the restore
	for _, left := range paths {
		r.procedure.Warn("An interrupted restore has left a copy of the files in " + r.Mount + left + ". Delete that directory when you no longer need it.")
	}
}
