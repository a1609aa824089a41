package metacache

import (
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/meta"
)

// Linux marks a directory as dead when its removal succeeds, and never takes that back. If the
// removal is not applied after all, a mount must present the directory as another inode. That is
// noted before any call can find the directory again.

// revivals has the directories whose removal was undone an odd number of times. Changes are
// serialized by the State's lock.
type revivals struct{ dirs sync.Map }

// Revived changes its answer each time that the removal of a directory is undone.
func (fl *flusher) Revived(dir honeyant.Ino) bool {
	_, ok := fl.revivals.dirs.Load(dir)
	return ok
}

// revive notes the directories that the records were to remove. mu is held.
func (fl *flusher) revive(undone ...*record) {
	for _, r := range undone {
		if r.awaited && (r.refused || r.skipped) || !mayRemoveDirectory(r) {
			continue
		}
		for _, t := range r.touched {
			if !t.Deleted || !t.Changed {
				continue
			}
			_, was := fl.revivals.dirs.LoadAndDelete(t.Ino)
			if !was {
				fl.revivals.dirs.Store(t.Ino, nil)
			}
			handover.To(fl.o.Ledger).Revived(t.Ino, !was)
		}
	}
}

func mayRemoveDirectory(r *record) bool {
	if r.rec.Op.Code() == meta.CodeRename {
		return r.premise == nil || r.premise.Target.Mode&honeyant.ModeType == honeyant.ModeDir
	}
	return r.rec.Op.Code() == meta.CodeRmdir
}
