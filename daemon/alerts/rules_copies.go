package alerts

import (
	"fmt"
	"time"
)

// treeRoomKey begins the key of a finding that one policy has no room.
const treeRoomKey = "room"

// copies is about directories whose files have fewer copies, or less room, than people may expect.
func (v *view) copies() {
	for _, t := range v.Trees {
		if t.Full {
			f := Finding{Key: treeRoomKey + t.Path, Level: Warning, Hold: 30 * time.Second, Repeat: day, Effect: Full, Over: "There is room again for " + t.Files + ".",
				Title: fmt.Sprintf("There is no room for more of %s.", t.Files), Cause: "The stores that their policy allows are full.",
				Do: "Delete some, or let their policy use more stores: honeyant policy set"}
			if t.Open < t.Needed {
				f.Title, f.Over = fmt.Sprintf("Too few machines can store %s.", t.Files), fmt.Sprintf("Enough machines can store %s again.", t.Files)
				f.Cause, f.Do = tooFewMachines(t.Open, t.Needed)
			}
			v.add(f)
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

// tooFewMachines is about a policy that lacks machines, and not room.
func tooFewMachines(open, needed int) (cause, do string) {
	return fmt.Sprintf("The policy needs %s, and %d %s data now. Writes under it wait, and fail if that lasts.", count(uint64(needed), "machine"), open, plural(uint64(open), "takes", "take")),
		"Bring the missing stores back, or let the policy do without them: honeyant policy set"
}

// snapshots is about the scheduled ones.
func (v *view) snapshots() {
	if n := v.Nights; v.Now.Sub(n.GaveWay) < day {
		f := Finding{Key: "snapshot/room", Level: Notice, Title: "Nightly snapshots have given way, because space was short.",
			Cause: fmt.Sprintf("Nights that are still kept: %d.", n.Left),
			Do:    "To keep a whole week, delete files, or let another machine join: honeyant token create"}
		if n.Left == 0 {
			f.Cause = "None is left, so an overwritten file cannot go back to last night."
		}
		v.add(f)
	}
	if v.Kept != "" {
		v.add(Finding{Key: "snapshot/late", Level: Warning, Hold: time.Hour, Repeat: day, Effect: Weaker, Over: "Scheduled snapshots are made again.",
			Title: "A scheduled snapshot could not be made.", Cause: fmt.Sprintf("It will be retried. The reason: %s.", v.Kept), Do: "See honeyant snapshot ls for details."})
	}
}
