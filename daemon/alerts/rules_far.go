package alerts

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/human"
)

// Far is a zone or bucket that gets far copies.
type Far struct {
	Kind, Name string
	Restorable bool          // it has a recovery point
	Lag        time.Duration // of that
	Every      time.Duration // how often it should get one
	Bytes      int64         // that have not arrived
	Problem    string

	Unconfirmed bool // a zone that keeps old data after a restore
	Overtaken   bool // a zone with points from another copy of the colony
	Emptied     bool // a bucket whose marker is gone or damaged

	Lacks        string    // what the newest point lacks; Restorable and Lag then concern an older one
	IncompleteAt time.Time // when that point was made
	Damaged      int       // kept points that have lost data
	PastFrom     time.Time // the oldest that is whole
}

// A far copy is late after so many intervals, but not before leastFarLimit.
const (
	farIntervals  = 3
	leastFarLimit = 10 * time.Minute
)

func (f *Far) key() string { return "far/" + f.Kind + "/" + f.Name }

// far is about far copies that are missing or late.
func (v *view) far() {
	v.farAlone()
	for _, one := range v.Far {
		place, limit := one.Kind+" "+one.Name, max(leastFarLimit, farIntervals*one.Every)
		if one.Unconfirmed {
			v.add(Finding{Key: "unconfirmed/zone/" + one.Name, Level: Notice, Shown: true,
				Title: fmt.Sprintf("The far zone %s keeps all data from before the last restore.", one.Name),
				Do:    "If your files are all there, let it delete what is unused: honeyant fsck --confirm-incarnation"})
		}
		v.damagedPast(&one)
		f := Finding{Key: one.key(), Level: Warning, Effect: Weaker, Stage: 1, Repeat: day,
			Over: fmt.Sprintf("The far copy in %s is up to date.", place)}
		switch {
		case v.onlyReads(&one):
			continue
		case one.Overtaken:
			v.add(overtakenZone(f, one.Name))
			continue
		case one.Emptied:
			v.add(v.emptiedBucket(f, one.Name))
			continue
		case one.Lacks != "" && v.Now.Sub(one.IncompleteAt) <= limit:
			v.add(incompletePoint(f, &one, limit))
			continue
		case !one.Restorable && one.Lacks != "":
			f.Title, f.Hold = fmt.Sprintf("The far copy in %s has no recent recovery point.", place), time.Minute
		case !one.Restorable:
			f.Title, f.Hold = fmt.Sprintf("The far copy in %s cannot restore the colony yet.", place), limit
		case one.Lag > limit:
			// A new leader does not know at first that an old point is still current.
			f.Title, f.Hold = fmt.Sprintf("The far copy in %s is %s behind.", place, human.About(one.Lag)), time.Minute
			if one.Lag > 10*limit {
				f.Stage = 2
			}
		default:
			continue
		}
		if one.Bytes > 0 {
			f.Cause = fmt.Sprintf("%s of file data has not arrived. ", human.Size(one.Bytes))
		}
		f.Cause += "Writes go on."
		f.Do = "Watch it with honeyant status. If it does not catch up, the link is too slow for the writes."
		if one.Problem != "" {
			f.Cause += fmt.Sprintf(" The copy is stuck: %s.", strings.TrimSuffix(one.Problem, "."))
			f.Do = "Remove the cause. The copy then goes on by itself."
		}
		v.add(f)
	}
}

func overtakenZone(f Finding, zone string) Finding {
	f.Level, f.Stage = Critical, 3
	f.Title = fmt.Sprintf("The far zone %s has a recovery point that this colony has not made, so it gets no new ones.", zone)
	f.Cause = "The near machines were put back to a snapshot of their disks, or a copy of them runs elsewhere."
	f.Do = "If two copies run, shut one down. To get the zone's newer files, stop all machines and run on a far one: honeyant backup restore. " +
		"To go on without those files: honeyant fsck --confirm-incarnation"
	return f
}

func (v *view) emptiedBucket(f Finding, name string) Finding {
	address := "URL"
	for _, b := range v.Buckets {
		if b.Name == name && b.URL != "" {
			address = b.address()
		}
	}
	f.Stage, f.Hold = 3, time.Minute
	f.Title = fmt.Sprintf("Bucket %s was emptied or damaged, and gets no far copy.", name)
	f.Cause = "Its honeyant.json is missing or damaged. This can be a break-in."
	f.Do = "Unless you know the cause, first read: honeyant help break-in. " +
		"With Object Lock, the past survives. To list it, run on any machine: honeyant backup find --from " + address + ". " +
		"To fill the bucket again and go on: honeyant store add " + address
	return f
}

func incompletePoint(f Finding, one *Far, hold time.Duration) Finding {
	f.Title, f.Hold = fmt.Sprintf("The newest recovery point in %s %s is incomplete.", one.Kind, one.Name), hold
	f.Cause = fmt.Sprintf("It lacks %s. All else is copied as usual.", one.Lacks)
	if one.Restorable {
		f.Cause += fmt.Sprintf(" The last complete point stays, and is %s old.", human.About(one.Lag))
	}
	f.Do = "Start the machine that has the data, or stop the program that keeps moving the directory. To list the files that are lost: honeyant fsck"
	return f
}

// damagedPast is about kept points that would not restore in full.
func (v *view) damagedPast(one *Far) {
	if one.Damaged == 0 {
		return
	}
	reach := "No kept point is whole."
	if !one.PastFrom.IsZero() {
		reach = fmt.Sprintf("The oldest whole one is of %s UTC.", one.PastFrom.UTC().Format(minuteFormat))
	}
	heal := ""
	if one.Kind == "bucket" {
		heal = "If a delete marker hides an object, remove the marker and run honeyant fsck, which heals the points. "
	}
	v.add(Finding{Key: "past/" + one.Kind + "/" + one.Name, Level: Warning, Effect: Weaker,
		Title: fmt.Sprintf("The far copy in %s %s has lost data of its past.", one.Kind, one.Name),
		Over:  fmt.Sprintf("No recovery point in %s %s is damaged any more.", one.Kind, one.Name),
		Cause: fmt.Sprintf("Damaged recovery points: %d. %s", one.Damaged, reach),
		Do:    "Check that no lifecycle rule or program deletes data there. " + heal + "At the latest, this ends when the damaged points expire. To list them: honeyant backup keep"})
}

// farAlone is about a colony that was restored in its far zone, and still waits for the near one.
func (v *view) farAlone() {
	var away []string
	for _, m := range v.Servers() {
		if len(m.Stores) > 0 && m.State == honeyant.NodeUp {
			return
		} else if len(m.Stores) > 0 {
			away = append(away, m.ID.String())
		}
	}
	if len(away) > 0 && slices.ContainsFunc(v.Machines, func(m Machine) bool { return m.Far && m.Leads }) {
		v.add(Finding{Key: "far-alone", Level: Warning, Shown: true, Effect: Full, Title: "Only far machines are up, and they take no new files.",
			Do: fmt.Sprintf("If the near ones are lost for good, run for %s: honeyant node remove NODE --force", and(away))})
	}
}

// hasFar reports whether a policy still names the place of an alert.
func (v *view) hasFar(key string) bool {
	return slices.ContainsFunc(v.Far, func(f Far) bool { return f.key() == key })
}
