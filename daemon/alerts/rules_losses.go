package alerts

import (
	"cmp"
	"fmt"
	"math/bits"
	"strings"
	"time"

	"github.com/honeyant/honeyant/meta/record"
)

// Recorded sums up the losses of one kind that nobody has acknowledged.
type Recorded struct {
	Kind   record.LossKind
	Count  uint64
	Last   time.Time
	Newest string // its path, if it has one
	Detail string

	LeftOut bool // all are late changes of names or attributes, without bytes
}

// Critical reports whether the losses make the colony's health critical: programs had written the
// data, and it is recent. Older ones would hide a new outage from scripts, and the other kinds are
// a person's decision or the price of a full trash.
func (r *Recorded) Critical(now time.Time) bool {
	return (r.Kind == record.LossWrite || r.Kind == record.LossLog) && now.Sub(r.Last) < day
}

var lossTitles = map[record.LossKind]string{
	record.LossWrite:    "Data that programs had written is lost.",
	record.LossLog:      "Data that programs had synced may be lost.",
	record.LossTrash:    "Deleted files were purged from the trash early.",
	record.LossFile:     "Damaged files were given up.",
	record.LossStore:    "A machine was removed with the last copy of some data.",
	record.LossRollback: "The colony may have lost changes when it went back to older metadata.",
	record.LossRestore:  "A restore could not bring everything back.",
	record.LossConflict: "Two machines changed the same file. One version was put into /.conflicts.",
}

const listLosses = "List them: honeyant losses. When you have dealt with them: honeyant losses ack"

// losses shows the record of losses, until a person acknowledges it.
func (v *view) losses() {
	found := map[record.LossKind]bool{}
	for _, r := range v.Losses {
		found[r.Kind] = true
		newest := ""
		if r.Newest != "" && r.Newest != "/" {
			newest = " of " + r.Newest
		}
		when := ""
		if r.Last.Unix() > 0 { // the removals of a restore get their time from the first leader
			when = " at " + clock(r.Last, v.Now) + " " + r.Last.Format("MST")
		}
		cause := fmt.Sprintf("Losses on record: %d. The last was%s%s: %s.", r.Count, newest, when, r.Detail)
		f := Finding{Key: "loss/" + r.Kind.String(), Level: Warning, Title: cmp.Or(lossTitles[r.Kind], "Something was lost."), Do: listLosses,
			Cause: cause,
			Stage: int(r.Last.Unix()/86400)<<7 + bits.Len64(r.Count)} // told again on another day, or when it has doubled
		if r.LeftOut {
			f.Title = "Late changes of names or attributes were left out."
		}
		switch {
		case r.Critical(v.Now):
			f.Level, f.Effect = Critical, Lost
		case r.Kind == record.LossTrash: // a colony that is always short of space says so once
			f.Level, f.Stage = Notice, 0
			adviseOnTrash(&f, r.Detail)
		}
		v.add(f)
	}
	for kind := record.LossWrite; kind.Known(); kind++ {
		if key := "loss/" + kind.String(); !found[kind] && v.standing(key) {
			v.add(Finding{Key: key, Drop: true}) // so that the next loss is told at once
		}
	}
}

// adviseOnTrash goes by the cause of the last loss: more space helps against only some.
func adviseOnTrash(f *Finding, cause string) {
	switch cause {
	case record.EarlyUnfit.Cause():
		f.Title = "Deleted files could not be kept in the trash."
		f.Do += ". Only snapshots keep such files: honeyant snapshot ls"
	case record.EarlyStores.Cause(), record.EarlyMetadata.Cause():
		f.Do += ". If it goes on, add space, or keep less with the policy trash=."
	default:
		f.Do += ". If it goes on, keep less with the policy trash=."
	}
}

// held is about the losses that only a machine itself knows of.
func (v *view) held(key string, m *Machine) {
	const do = "List them on that machine: honeyant losses. When you have dealt with them: honeyant losses ack"
	switch l, all := m.Facts.Lost, m.Facts.Held; {
	case l != nil && l.Count > 0:
		f := Finding{Key: key, Level: Critical, Stage: bits.Len(uint(l.Count)), Effect: Lost, Do: do, // told again when it has doubled
			Title: fmt.Sprintf("Data that programs had written on %s are lost.", m.displayName()),
			Cause: fmt.Sprintf("It concerns %s, the newest is %s: %s.", count(uint64(l.Count), "file"), l.Newest, l.Reason)}
		v.add(f)
	case all != nil:
		v.add(Finding{Key: key, Level: Warning, Hold: missedAfter, Title: m.displayName() + " has noted losses.", Do: do,
			Cause: fmt.Sprintf("Losses that are not in the colony's record yet: %d. The last: %s.", all.Count, all.Reason)})
	}
}

// isLoss reports whether a finding stands until a person acknowledges it.
func isLoss(f Finding) bool {
	return strings.HasPrefix(f.Key, "loss/") || strings.HasPrefix(f.Key, "lost/")
}

// despiteLoss rewords a headline that would say that nothing is lost.
var despiteLoss = strings.NewReplacer("All is well.", "Everything works now.", ", and all files are still there.", " without further loss.")
