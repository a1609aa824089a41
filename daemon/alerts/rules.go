package alerts

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/internal/human"
)

// Level is how much an alert matters.
type Level string

// Notice is worth knowing, Warning wants something done, Critical means that data or names cannot
// be reached.
const (
	Notice   Level = "notice"
	Warning  Level = "warning"
	Critical Level = "critical"
)

// Finding is something wrong in a Snapshot, or what is known of an alert that stands.
type Finding struct {
	Key   string // kind/object, the same as long as it is the same trouble
	Level Level
	Stage int    // a higher one than told before is told again
	Title string // what is the matter; a sentence, as are all below
	Cause string
	Do    string
	Over  string // said when it ends; empty: nothing is

	Hold   time.Duration // how long it must last before it is told
	Quiet  time.Duration // how long it must be gone before it is over; 0: a minute
	Repeat time.Duration // after which it is told again; 0: never

	Keep  bool // nothing is known now: an alert of that key stays as it is
	Drop  bool // an alert of that key ends without a word
	Shown bool // nobody is told, status shows it

	Effect Effect    // what it means now for people who work with the files
	Away   string    // the machine that is down, if that is the matter
	Since  time.Time // filled in by Watcher.Now, as far as it is known

	atOnce bool // status shows it before its Hold has passed, although it has no Effect
}

const day = 24 * time.Hour

// view is what the rules share.
type view struct {
	*Snapshot
	set      *Settings
	standing func(key string) bool // the alert was told and is not over
	found    []Finding
	hosted   *hostingView // nil during an outage
}

func (v *view) add(f Finding) { v.found = append(v.found, f) }

// Judge returns the one judge of health: status, dashboard and alerts show what it finds in a
// snapshot. Standing reports which alerts stand, by their keys: a limit that was passed counts as
// passed until the value is well on the other side.
func Judge(s *Snapshot, set *Settings, standing []string) []Finding {
	stands := map[string]bool{}
	for _, key := range standing {
		stands[key] = true
	}
	v := &view{Snapshot: s, set: set, standing: func(key string) bool { return stands[key] }}
	if s.Outage != nil {
		for i := range s.Machines {
			v.unfit(&s.Machines[i])
		}
		v.outage()
		return v.found
	}
	v.hosted = newHostingView(v)
	for i := range s.Machines {
		m := &s.Machines[i]
		if m.Laptop {
			v.laptop(m)
			continue
		}
		v.away(m)
		v.silent(m)
		v.unfit(m)
		v.failing(m)
		v.damage(m)
		v.inodes(m)
		v.stolen(m)
		v.idle(m)
		v.traffic(m)
		v.mounts(m)
		v.unstored(m)
		fencedProcesses(v, m)
		warnedProcesses(v, m)
		oddReplica(v, m)
	}
	v.disks()
	v.waitingFiles()
	v.mapped()
	v.clones()
	v.services()
	v.hosted.judge(standing)
	v.impatience()
	v.shortDeadlines()
	v.chunks()
	v.copies()
	v.relays()
	v.buckets()
	v.clocks()
	v.far()
	v.pausedJobs()
	v.defects()
	v.losses()
	v.heldFormats()
	v.limits()
	v.voters()
	disputedReplicas(v)
	v.backup()
	v.drill()
	v.snapshots()
	v.budget()
	v.reminders()
	v.dropOthers(standing)
	return v.found
}

// away is about a machine that is silent.
func (v *view) away(m *Machine) {
	if m.State != honeyant.NodeDown && m.State != honeyant.NodeOut || m.sick() {
		return
	}
	f := Finding{Key: "node/" + m.ID.String(), Level: Warning, Stage: 1, Repeat: day, Over: m.displayName() + " is up again.", Effect: Weaker, Away: m.displayName(),
		Title: m.displayName() + " is down.",
		Cause: "The machine, its daemon or the network has failed.",
		Do:    "Start the machine, or check it in the provider's console. If it is on, run honeyant doctor there. If it is gone for good"}
	if m.Far { // its successor must be in its zone
		f.Do += ": honeyant node remove " + m.ID.String()
	} else {
		f.Do += ", " + howto.Replace(m.ID.String())
	}
	if len(m.Stores) == 0 {
		f.Do += fmt.Sprintf(". If it is a laptop that may be off: honeyant node label %s --zone %s", m.ID, honeyant.LaptopZone)
	}
	gone := f.Cause
	copied := !m.Far && v.Chunks.Lost == 0 && slices.ContainsFunc(v.Machines, func(o Machine) bool { return o.ID != m.ID && len(o.Stores) > 0 })
	switch {
	case len(m.Stores) == 0:
	case m.Far:
		f.Cause += " It holds only far copies, which fall behind meanwhile."
	case !copied:
		f.Cause += " Files stored only there cannot be read until it is back."
	case m.Spared > 0:
		f.Cause += fmt.Sprintf(" Files are read from the other copies. If it is not back in %s, new copies are made on the other machines.", human.About(m.Spared))
	default:
		f.Cause += " Files are read from the other copies."
	}
	if m.State == honeyant.NodeOut {
		f.Stage = 2
		if len(m.Stores) > 0 && copied {
			f.Cause = "Its copies are being recreated on machines with free space. It can still come back safely."
		}
	}
	if m.Locked { // a higher stage: the message that it is down has gone out by now
		f.Stage, f.Title, f.Do = f.Stage+2, waitForKey([]string{m.displayName()}), howto.SendKey()
		f.Cause = strings.TrimSpace(lockedCause + " " + strings.TrimSpace(strings.TrimPrefix(f.Cause, gone)))
	}
	if servers := len(v.Servers()); v.Voters.MayLose == 0 && servers > 1 && !m.Far && !m.NoVote {
		f.Cause += " " + lastVoter(servers)
	}
	f.Cause += v.hosted.stillNamed(m.ID.String())
	v.add(f)
}

// silent is about a machine that may soon be down.
func (v *view) silent(m *Machine) {
	if m.State == honeyant.NodeUp && m.Silent > 0 {
		v.add(Finding{Key: "silent/" + m.ID.String(), Level: Warning, Shown: true, Effect: Weaker,
			Title: fmt.Sprintf("%s has been silent for %s.", m.displayName(), human.About(m.Silent)), Cause: "It will be marked as down if this continues."})
	}
}

// lastVoter says what it means that the metadata may lose nobody more.
func lastVoter(machines int) string {
	if machines == 2 {
		return "The metadata (file names and data locations) is on the other machine only."
	}
	return "If another machine that keeps the metadata fails, no file can be opened or changed until it is back."
}

// failing is about disks with I/O errors.
func (v *view) failing(m *Machine) {
	for _, s := range m.Stores {
		if s.State == honeyant.StoreFailing && !s.Missing() {
			v.add(Finding{Key: "failing/" + s.ID.String() + "/" + m.ID.String(), Level: Warning, Repeat: day, Effect: Weaker, Over: fmt.Sprintf("Store %s on %s is in use again.", s.ID, m.displayName()),
				Title: fmt.Sprintf("The disk of store %s on %s fails.", s.ID, m.displayName()),
				Cause: "It returned I/O errors. It accepts no new data, and its data is being copied to other machines.",
				Do:    fmt.Sprintf("Replace the disk or the machine: honeyant node drain %s, then honeyant node remove %s", m.ID, m.ID)})
		}
		if s.State == honeyant.StoreDraining {
			v.add(Finding{Key: "drain/" + s.ID.String(), Level: Notice, Shown: true, Title: fmt.Sprintf("Store %s on %s is being emptied.", s.ID, m.displayName())})
		}
	}
}

// chunks is about what has too few copies, or none that can be read.
func (v *view) chunks() {
	lost, short := "chunks/lost", "chunks/short"
	if !v.Chunks.Known {
		v.add(Finding{Key: lost, Keep: true})
		v.add(Finding{Key: short, Keep: true})
		return
	}
	var away []string
	healing := true // not while a machine may still come back: it is told of already
	for i := range v.Machines {
		if m := &v.Machines[i]; m.State != honeyant.NodeUp && len(m.Stores) > 0 {
			away = append(away, m.displayName())
			healing = healing && m.State == honeyant.NodeOut
		}
	}
	if v.Chunks.Lost > 0 {
		f := Finding{Key: lost, Level: Critical, Hold: 10 * time.Second, Effect: Unreadable, Repeat: day, Over: "All files can be read again.",
			Title: "Some files cannot be read now.",
			Cause: fmt.Sprintf("All copies of %s are on machines that are not up.", count(v.Chunks.Lost, "chunk")),
			Do:    "Start " + strings.Join(away, ", ") + "; honeyant why FILE tells where the copies of a file are."}
		if slices.ContainsFunc(v.Machines, func(m Machine) bool { return m.Locked && len(m.Stores) > 0 }) {
			f.Do = "Unlock the machines that wait for their key, and start those that are down. honeyant why FILE tells where the copies of a file are."
		}
		if len(away) == 0 {
			f.Cause, f.Do = fmt.Sprintf("All copies of %s are damaged or gone.", count(v.Chunks.Lost, "chunk")), "List the affected files: honeyant fsck. If they cannot come back, give them up: honeyant fsck --give-up"
		}
		v.add(f)
	}
	stuck := v.Chunks.Stuck != "" && v.Chunks.Pending > 0
	if v.Chunks.Short == 0 && !stuck {
		return
	}
	if v.Chunks.Lost > 0 && v.Chunks.Short <= v.Chunks.Lost { // nothing is left to copy from
		v.add(Finding{Key: short, Keep: true})
		return
	}
	f := Finding{Key: short, Level: Warning, Hold: 30 * time.Second, Repeat: day, Over: "Every file has its copies again.", Effect: Weaker,
		Title: "Some files have fewer copies than wanted.", Do: "No action is needed. honeyant status shows the progress."}
	f.Shown = !healing && !v.standing(short)
	which := fmt.Sprintf("It concerns %s.", count(v.Chunks.Short-v.Chunks.Lost, "chunk"))
	switch {
	case stuck:
		f.Cause = fmt.Sprintf("%s They cannot be copied now: %s.", which, strings.ReplaceAll(v.Chunks.Stuck, "\n", "; "))
		f.Do = "Start the machines that are down, delete files, or let another machine join (honeyant token create)."
		if len(away) == 0 {
			f.Do = "Check with honeyant doctor on each machine that they reach each other. If they are full, delete files or let another one join (honeyant token create)."
		}
	case v.Chunks.ETA > 0:
		f.Cause = fmt.Sprintf("%s They are being copied again, which takes about %s.", which, human.About(v.Chunks.ETA))
	case f.Shown:
		f.Cause, f.Do = which+" New copies are made if the missing machine does not return.", ""
	default:
		f.Cause = which + " They are being copied again."
	}
	v.add(f)
}

// voters is about metadata that no machine may lose any more, though none is away (else that alert
// says it).
func (v *view) voters() {
	const key = "metadata/spare"
	servers := v.Servers()
	for i := range servers {
		if servers[i].State != honeyant.NodeUp || servers[i].sick() {
			v.add(Finding{Key: key, Keep: true})
			return
		}
	}
	f := Finding{Key: key, Level: Warning, Hold: 30 * time.Second, Repeat: day, Over: "The metadata has a spare machine again."}
	if v.standing(key) {
		f.Effect = Weaker
	}
	switch {
	case len(servers) == 2 && v.Voters.Alone != "":
		f.Effect, f.Title, f.Cause = Weaker, "The metadata is on one machine only.", v.Voters.Alone
		f.Do = "If this persists, check the log of the second machine: " + howto.Log(howto.Any)
	case len(servers) > 2 && v.Voters.MayLose == 0:
		f.Title, f.Cause = "The metadata has no spare machine.", lastVoter(len(servers))
		f.Do = "Find the voters with honeyant node ls, and check their logs: " + howto.Log(howto.Any)
	case v.Voters.Mirror != "":
		f = Finding{Key: "metadata/mirror", Level: Notice, Shown: true, Title: v.Voters.Mirror}
	default:
		return
	}
	v.add(f)
}

// backup is about the copies of the metadata in the stores.
func (v *view) backup() {
	if v.Backup.Alarm != "" {
		f := Finding{Key: "backup/shrunk", Level: Warning, Repeat: day, Over: "The warning about the smaller backup has ended.",
			Title: "More than half of the files are gone.", Cause: v.Backup.Alarm,
			Do: "If that was a mistake, see honeyant trash ls. If not, end this warning: honeyant backup now --accept-smaller"}
		if strings.Contains(v.Backup.Alarm, "no room") {
			f.Effect = Weaker
			f.Title = "The metadata was not backed up."
			f.Over = "The metadata is backed up again."
			f.Do = "Delete files or add a store, and then run: honeyant backup now"
		}
		v.add(f)
	}
	if v.Backup.Late != "" {
		f := Finding{Key: "backup/late", Level: Warning, Effect: Weaker, Repeat: day, Over: "The metadata is backed up again.",
			Title: "The metadata has no backup yet.", Cause: v.Backup.Late, Do: "Run a backup to see the error: honeyant backup now"}
		if !v.Backup.Made.IsZero() {
			f.Title = fmt.Sprintf("The newest backup of the metadata is %s old.", human.About(v.Now.Sub(v.Backup.Made)))
		}
		v.add(f)
	}
}

// dropOthers ends alerts without a word whose object is gone because a person or the calendar
// wanted it.
func (v *view) dropOthers(standing []string) {
	month := v.Now.UTC().Format(monthFormat)
	for _, key := range standing {
		parts := strings.Split(key, "/")
		gone := false
		switch parts[0] {
		case "budget":
			gone = parts[1] != month || v.set.Budget.Amount <= 0
		case "traffic":
			gone = parts[2] != month || !v.member(parts[1])
		case "failing":
			gone = !v.member(parts[2])
		case "damage":
			gone = !v.hasStore(parts[1])
		case "idle":
			gone = !v.member(parts[1]) || v.set.idle() < 0
		case "node", "unfit", "store", "disk", "inodes", "steal", "mount", "lost", "clone", "store-clone", "odd":
			gone = !v.member(parts[1])
		case "far":
			gone = !v.hasFar(key)
		case "reminder":
			gone = true
			for _, f := range v.found {
				gone = gone && f.Key != key
			}
		}
		if gone {
			v.add(Finding{Key: key, Drop: true})
		}
	}
}

func (v *view) member(id string) bool {
	for i := range v.Machines {
		if v.Machines[i].ID.String() == id {
			return true
		}
	}
	return false
}

// reminders are about dates: a week before, if it was set earlier than that, and on the day.
func (v *view) reminders() {
	for _, r := range v.set.Reminders {
		early := r.At.Add(-7 * day)
		f := Finding{Key: fmt.Sprintf("reminder/%d", r.ID), Level: Notice, Cause: "You asked to be reminded.", Do: fmt.Sprintf("Done already? honeyant alerts forget %d", r.ID)}
		when := r.At.Format(minuteFormat)
		switch {
		case v.Now.After(r.At.Add(day)):
			continue
		case !v.Now.Before(r.At):
			f.Stage, f.Title = 2, fmt.Sprintf("Now due (%s): %s", when, r.Text)
		case !v.Now.Before(early) && r.Made.Before(early):
			f.Stage, f.Title = 1, fmt.Sprintf("In %s (%s): %s", human.About(r.At.Sub(v.Now)), when, r.Text)
		default:
			continue
		}
		v.add(f)
	}
}
