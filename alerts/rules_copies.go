package alerts

import (
	"fmt"
	"time"
)

// copies is about directories whose files have fewer copies, or less room, than people may expect.
func (v *view) copies() {
	for _, t := range v.Trees {
		if t.Full {
			v.add(Finding{Key: "room" + t.Path, Level: Warning, Hold: 30 * time.Second, Repeat: day, Effect: Full, Over: "There is room again for " + t.Files + ".",
				Title: fmt.Sprintf("There is no room for more of %s.", t.Files), Cause: "The stores that their policy allows are full.",
				Do: "Delete some, or let their policy use more stores: honeyant policy set"})
		}
		if t.Warning == "" {
			continue
		}
		f := Finding{Key: "copies" + t.Path, Level: Notice, Shown: true, Title: t.Warning}
		if t.Short {
			f.Level, f.Effect = Warning, Weaker
		}
		v.add(f)
	}
	if r := &v.Room; r.Known && r.Uneven {
		v.add(Finding{Key: "copies/soon", Level: Warning, Shown: true, Effect: Weaker,
			Title: fmt.Sprintf("New files soon get fewer than %d copies, or do already.", r.Copies),
			Cause: fmt.Sprintf("Only %s room.", count(uint64(r.Roomy), "machine")+plural(uint64(r.Roomy), " has", " have")),
			Do:    "Make room on the others, or let another machine share its disk: honeyant token create"})
	}
}

// snapshots is about those that a person has scheduled.
func (v *view) snapshots() {
	if v.Kept != "" {
		v.add(Finding{Key: "snapshot/late", Level: Warning, Hold: time.Hour, Repeat: day, Effect: Weaker, Over: "Scheduled snapshots are made again.",
			Title: "A scheduled snapshot could not be made.", Cause: fmt.Sprintf("It will be retried. The reason: %s.", v.Kept), Do: "See honeyant snapshot ls for details."})
	}
}
