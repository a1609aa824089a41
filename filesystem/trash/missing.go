package trash

import (
	"context"
	"fmt"
	"time"

	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// What makes a restore incomplete.

// miss notes an entry that belongs to the deletion, and is not back whole.
func (r *restoring) miss(at, why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.result.Missing++; r.lists(len(at)+len(why), len(r.report.Missing)) {
		r.report.Missing = append(r.report.Missing, LeftOut{at, why})
	}
}

// missed reports whether the restore is incomplete without an entry that stays for that reason.
func (r *restoring) missed(ctx context.Context, it *item, why error) bool {
	switch {
	case why == errLeftOver, it.path != r.w.Path && it.leftOver():
		return false
	case !r.w.Since.IsZero():
		return true
	case why == errTwin: // unless it is a later deletion, from the live one
		return !r.apart() || it.at <= r.w.Apart.UnixNano()
	case why == errTaken && !r.moved: // a rename that saves a new version deletes nothing
		a, exists, err := r.walk(ctx, it.path)
		return err != nil || !exists || a.Ctime.Std().UnixNano() > it.at
	}
	return true
}

// justBefore reports whether an entry went in one breath with the first of the run. What cannot
// come back begins no run, but is missed all the same.
func (r *restoring) justBefore(it *item) bool {
	return r.w.Since.IsZero() && r.w.Run.Sub(time.Unix(0, it.at)) < workGap
}

// nearRun reports whether an entry is in the run, or so shortly before it that it may have begun
// it. What a restore takes for a program's work begins no run, but may be the user's file.
func (r *restoring) nearRun(it *item) bool {
	return !r.earlier(it) || r.w.Since.IsZero() && r.w.Run.Sub(time.Unix(0, it.at)) < runGap
}

// lostData returns why a file cannot be read whole, or "".
func (r *restoring) lostData(it *item) (why string, _ error) {
	if r.Chunks == nil || !it.file() || it.link || it.size == 0 {
		return "", nil
	}
	lost, err := meta.UnreadableBytes(r.State, r.Volume, it.ino.ForSnapshot(), r.Chunks.Gone)
	if lost == 0 {
		return "", err
	}
	return fmt.Sprintf("it is back, but %s of its %s are lost", human.Size(int64(lost)), human.Size(int64(it.size))), nil
}

const stillOpen = "a program still has it open; it reaches the trash after the last close"

// eachOpen calls fn for the files of the deletion that have not reached the trash.
func (r *restoring) eachOpen(fn func(at string)) error {
	from := r.w.Since
	if from.IsZero() && !r.w.Run.IsZero() {
		from = r.w.Run.Add(-workGap)
	}
	var open []item // no reads within a scan
	err := r.scan(record.TabOrphan, func(id uint64, d *record.Deleted) bool {
		if it := itemOf(id, d, d.Path); within(it.path, r.w.Path) && r.shows(d) && !r.excluded(&it) && !d.At.Std().Before(from) && !it.leftOver() {
			open = append(open, it)
		}
		return true
	})
	var there liveTree
	for _, it := range open {
		if !it.dir() && there.typeAt(r.Bin, r.newPath(it.path), &err) == 0 {
			fn(it.path)
		}
	}
	return err
}
