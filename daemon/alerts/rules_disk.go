package alerts

import (
	"fmt"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/human"
)

const (
	diskMargin = 0.03 // so far below the limit a disk has room again
	diskBrink  = 0.98
	diskUneven = 0.1 // a store that differs by so much from the colony's mean fills for a reason of its own

	earlyShare   = 0.5 // a disk that is emptier than this is nobody's concern, however fast it fills
	earlyBegin   = 7 * day
	earlyEnd     = 14 * day
	earlyWatched = 6 * time.Hour // a copy of some files is no trend
)

// fullness says how bad it is with a place: 0 it has room, 1 it will be full soon, 2 it is nearly
// full, 3 it is full.
func (v *view) fullness(f Fill, on bool) int {
	limit, share := v.set.disk(), f.share()
	at, fills := f.full(v.Now)
	left := at.Sub(v.Now)
	switch {
	case share >= diskBrink && share > limit:
		return 3
	case share >= limit || on && share >= limit-diskMargin:
		return 2
	case fills && share >= earlyShare && f.Watched >= earlyWatched && (left < earlyBegin || on && left < earlyEnd):
		return 1
	}
	return 0
}

// full makes a finding about a place.
func (v *view) full(key, place string, f Fill, stage int) Finding {
	r := Finding{Key: key, Level: Warning, Stage: stage, Repeat: day, Over: fmt.Sprintf("%s has room again.", upper(place)),
		Title: fmt.Sprintf("%s is %s full.", upper(place), percent(f.share())), Cause: human.Size(f.Free) + " are left."}
	if at, fills := f.full(v.Now); fills {
		r.Cause += fmt.Sprintf(" At the pace of the last %s it is full in %s, on %s.", human.About(f.Watched), human.About(at.Sub(v.Now)), at.Format("2 January at 15:04"))
		if stage == 1 {
			r.Title = fmt.Sprintf("%s will be full on %s.", upper(place), at.Format(dayFormat))
		}
	}
	return r
}

// moreRoom says what to do about full stores. It names the trash first if that holds much.
func (v *view) moreRoom() string {
	const others = "files, and the snapshots that still hold them (honeyant snapshot ls), or let another machine join: honeyant token create"
	if trash := v.Room.Trash; trash > v.Room.Capacity/nearlyFull {
		return fmt.Sprintf("The trash holds %s and gives way to new files by itself; honeyant trash empty frees it now. Or delete %s", human.Size(trash), others)
	}
	return "Delete " + others
}

// nearlyFull is the part of all room that should be left, or somebody should do something.
const nearlyFull = 20

// room is about a colony that takes nothing new, or soon will not; nil: there is room.
func (v *view) room() *Finding {
	r := &v.Room
	f := Finding{Key: "disks/all", Level: Critical, Stage: 4, Hold: 30 * time.Second, Repeat: day, Effect: Full, Over: "The colony takes new files again.", Do: v.moreRoom()}
	switch {
	case !r.Known:
		return nil
	case r.Open == 0, r.Capacity == 0 && r.Open >= r.Needed:
		f.Title, f.Cause = "No machine takes new files now.", "Only files of up to 4 KiB can be stored."
		f.Do = "Start the machines that store, or let one more share its disk: honeyant token create"
	case r.Open < r.Needed:
		f.Title = "Too few machines can store new files."
		f.Cause, f.Do = tooFewMachines(r.Open, r.Needed)
	case r.Available == 0:
		f.Title, f.Cause = "The colony is full.", "Programs get \"No space left on device\"."
	case r.Available < r.Capacity/nearlyFull:
		f.Level, f.Stage, f.Effect, f.Over = Warning, 2, Weaker, "The colony has room again."
		f.Title, f.Cause = "The colony is nearly full.", fmt.Sprintf("%s of %s are left.", human.Size(r.Available), human.Size(r.Capacity))
	default:
		return nil
	}
	if r.Reserved && r.Capacity > 0 && r.Open >= max(1, r.Needed) {
		f.Cause += " Services can write until their reserve is used up too."
	}
	return &f
}

// disks is about full disks. Stores that fill evenly, as they do where files are spread, are told
// of as one.
func (v *view) disks() {
	const key = "disks/all"
	whole := v.room()
	var all Fill
	var worst float64
	var storing []*Machine
	for i := range v.Machines {
		m := &v.Machines[i]
		if m.Laptop {
			continue
		}
		v.disk(m)
		if f := m.Habits.Store; m.State == honeyant.NodeUp && f.Used+f.Free > 0 {
			storing = append(storing, m)
			all.Used, all.Free, all.Pace = all.Used+f.Used, all.Free+f.Free, all.Pace+f.Pace
			all.Watched = f.Watched
			if len(storing) > 1 {
				all.Watched = min(all.Watched, f.Watched)
			}
		}
	}
	uneven := func(m *Machine) bool {
		return len(storing) == 1 || m.Habits.Store.share() > all.share()+diskUneven
	}
	var each []string
	for _, m := range storing {
		own := "store/" + m.ID.String()
		if whole != nil && v.standing(own) {
			v.add(Finding{Key: own, Keep: true})
		} else if stage := v.fullness(m.Habits.Store, v.standing(own)); stage > 0 && whole == nil && uneven(m) {
			f := v.full(own, "the store of "+m.displayName(), m.Habits.Store, stage)
			f.Do = v.moreRoom()
			v.add(f)
			continue
		}
		worst = max(worst, m.Habits.Store.share())
		each = append(each, fmt.Sprintf("%s %s", m.displayName(), percent(m.Habits.Store.share())))
	}
	if whole != nil {
		v.add(*whole)
		return
	}
	if len(storing) < 2 {
		return
	}
	stage := v.fullness(all, v.standing(key))
	if worst >= v.set.disk() {
		stage = max(stage, 2)
	}
	if stage > 0 {
		f := v.full(key, "the colony", all, stage)
		f.Cause += " Each copy of a file takes its size there. Its stores: " + strings.Join(firstOf(each), ", ") + "."
		f.Do = v.moreRoom()
		v.add(f)
	}
}

// disk is about the disk with a machine's metadata, where other programs may need room too.
func (v *view) disk(m *Machine) {
	key := "disk/" + m.ID.String()
	if m.State != honeyant.NodeUp {
		v.add(Finding{Key: "store/" + m.ID.String(), Keep: true})
	}
	if m.State != honeyant.NodeUp || m.Facts == nil {
		v.add(Finding{Key: key, Keep: true})
		return
	}
	f := m.Habits.Disk
	stage, store := v.fullness(f, v.standing(key)), m.Habits.Store
	stores := stage < 3 && store.share() >= v.set.disk()-diskMargin || stage == 1 && store.Pace >= f.Pace/2
	if stage == 0 || stores && !v.standing(key) {
		return // it is the store that fills it, and that leaves the metadata their room
	}
	r := v.full(key, "the disk of "+m.displayName(), f, stage)
	r.Do = "Find large files on that machine: du -xh / | sort -h | tail. If this disk fills up, the colony cannot accept changes."
	v.add(r)
}

func upper(s string) string {
	if s == "" {
		return s
	}
	return strings.ToUpper(s[:1]) + s[1:]
}
