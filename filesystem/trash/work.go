package trash

import (
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/meta/record"
)

// Programs delete files all the time. This file tells that work from the deletion that a user wants
// to undo.

const (
	// runGap is the pause that separates two runs of deletions.
	runGap = 30 * time.Second
	// workGap is the pause that separates them if a file was written in it.
	workGap = time.Second
)

// A run is deletions that belong together. It grows towards the past.
type run struct {
	began int64 // Unix nanoseconds; 0: it is empty
	// written has the times when its files were last written, by their quotient by runGap. A long
	// run would be slow to search otherwise.
	written map[int64][]int64
}

// takes reports whether an earlier deletion belongs to the run.
func (r *run) takes(it *item) bool {
	gap := time.Duration(r.began - it.at)
	wrote := func(near int64) bool {
		return slices.ContainsFunc(r.written[near/int64(runGap)], func(at int64) bool { return it.at < at && at < r.began })
	}
	return gap < workGap || gap < runGap && !wrote(it.at) && !wrote(r.began)
}

func (r *run) add(it *item) {
	if r.began = it.at; it.dir() { // deletions change the time of a directory
		return
	}
	if r.written == nil {
		r.written = map[int64][]int64{}
	}
	near := it.written / int64(runGap)
	r.written[near] = append(r.written[near], it.written)
}

// leftOver reports whether an entry only served a program while it worked: a lock file, the journal
// of a finished transaction, a part of an upload. Other files end in .lock too, such as Cargo.lock,
// but those have contents and lie outside .git.
func (it *item) leftOver() bool {
	lock := it.file() && strings.HasSuffix(it.path, ".lock") && (it.size == 0 || strings.Contains(path.Dir(it.path)+"/", ".git/"))
	return lock || it.spent || slices.ContainsFunc(strings.Split(it.path, "/"), record.Scratch)
}

// database returns the path of the file that an entry would be a sidecar of, or "".
func (it *item) database() string {
	for _, suffix := range fsutil.CompanionSuffixes {
		if db, ok := fsutil.DatabaseOf(it.path, suffix); ok && it.file() {
			return db
		}
	}
	return ""
}

// belongsTo reports whether a sidecar holds a part of that version of its database.
func (it *item) belongsTo(db *item) bool {
	switch {
	case it.spent, it.written == 0 && strings.HasSuffix(it.path, fsutil.RollbackSuffix): // nearly all of them are spent
		return false
	case it.at < db.written && db.written <= db.at, it.at < db.before: // it went on without the sidecar
		return false
	}
	return time.Duration(db.at-it.at).Abs() < runGap
}
