package alerts

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/human"
)

// Drill reports how the checks of the backups stand.
type Drill struct {
	At                time.Time // when the last one ended
	Failed, Unchecked []string  // a sentence for each such source
	Tries             int       // since the last one that passed
	Since             time.Time // the first of them
}

// Drills that find no fault but do not pass either are an alert after so long, and so many.
const (
	drillPatience = 3 * day
	drillTries    = 3
)

// drill is about backups that would not restore, or of which nobody can tell.
func (v *view) drill() {
	d := &v.Drill
	f := Finding{Key: "backup/drill", Level: Warning, Repeat: day, Over: "The backups have passed the drill."}
	switch open := v.Now.Sub(d.Since); {
	case len(d.Failed) > 0:
		f.Stage, f.Effect, f.Title = 2, Weaker, "A backup would not restore in full."
		f.Cause = fmt.Sprintf("The last drill ran on %s UTC. %s", d.At.UTC().Format(minuteFormat), strings.Join(d.Failed, " "))
		f.Do = "List the files: honeyant backup verify. To replace missing copies: honeyant fsck. Then make a new backup: honeyant backup now"
	case d.Tries >= drillTries && open >= drillPatience || d.Tries > 0 && v.standing(f.Key):
		f.Stage, f.Title = 1, fmt.Sprintf("No drill has shown for %s that the backups would restore.", human.About(open))
		f.Cause = cmp.Or(strings.Join(d.Unchecked, " "), "The drills did not finish. A change of leader ends one.")
		f.Do = "Run one to see why: honeyant backup verify"
	default:
		return
	}
	v.add(f)
}
