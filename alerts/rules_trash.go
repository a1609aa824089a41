package alerts

import (
	"fmt"
	"time"

	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// EarlyPurge is when deleted files last left the trash before they expired, and why.
type EarlyPurge struct {
	At  time.Time // zero: never
	Why record.Early
}

var earlyCauses = map[record.Early]string{
	record.EarlyStores:   "A store was nearly full.",
	record.EarlyMetadata: "A disk with metadata was nearly full.",
	record.EarlyCount:    "The trash had reached its limit of files.",
}

// earlyPurge shows for as long as the trash would have kept the files by default.
func (v *view) earlyPurge() {
	if e := v.Early; !e.At.IsZero() && v.Now.Sub(e.At) < meta.DefaultRetention {
		v.add(Finding{Key: "trash/early", Level: Notice, Shown: true, Cause: earlyCauses[e.Why],
			Title: fmt.Sprintf("Deleted files were purged from the trash early, last on %s.", e.At.Format("2 January at 15:04")),
			Do:    "honeyant trash ls PATH tells whether a directory has lost any."})
	}
}
