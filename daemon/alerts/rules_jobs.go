package alerts

import (
	"fmt"
	"time"
)

// pauseRisks lists the jobs that are dangerous to forget.
var pauseRisks = map[string]string{
	"heal":    "Missing copies are neither counted nor replaced.",
	"backup":  "The metadata is not backed up.",
	"drill":   "Nothing checks that the backups would restore.",
	"far":     "Far copies fall behind.",
	"lock":    "Locks in buckets are not renewed.",
	"bill":    "The estimates for buckets get old.",
	"scrub":   "Damaged copies are found only when they are read.",
	"reclaim": "Deleted data keeps its space.",
	"trash":   "The trash neither expires nor makes room.",
	JobName:   "No alerts are sent.",
}

func (v *view) pausedJobs() {
	for _, name := range v.Paused {
		f := Finding{Key: "paused/" + name, Level: Notice, Shown: true, Repeat: day, Cause: pauseRisks[name],
			Title: fmt.Sprintf("The job %s is paused.", name), Over: fmt.Sprintf("The job %s runs again.", name), Do: "honeyant worker resume " + name}
		if name == "heal" || name == "backup" {
			f.Level, f.Effect, f.Hold, f.Shown = Warning, Weaker, time.Hour, false
		}
		v.add(f)
	}
}

// heldFormats is about an upgrade that was not finished.
func (v *view) heldFormats() {
	if v.HeldLevel == 0 {
		return
	}
	v.add(Finding{Key: "upgrade/held", Level: Notice, Shown: true, Title: "The upgrade is not finished: new formats are held back.",
		Cause: "The features that need the new formats are off. Until the finish, an upgrade that went one by one can be rolled back.", Do: "honeyant upgrade --finish"})
}
