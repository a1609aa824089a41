package torture

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api"
)

// The promises about time.
const (
	failOver = 5 * time.Second  // a machine's failure delays the others by less
	notice   = 15 * time.Second // an unfit leader hands over, and status stops saying "can fail"
	// sickDelay adds the time after which a writer gives up on a store that hangs.
	sickDelay = notice + 10*time.Second
	// slack is added to each, for the calls and commands that measure it.
	slack = 5 * time.Second
)

// fault is something that befalls the round's victim.
type fault struct {
	name   string
	strike func(r *round) (heal func())
	setUp  func(r *round) // before the workloads are prepared
	before func(r *round) // while no program runs

	delay   time.Duration // the longest wait of the other machines; 0: no promise
	unfit   bool          // the victim is of no use while it lasts
	forever bool          // it may never heal
	stops   bool          // the daemon may stop, and its mount with it
	damages bool          // the victim's disk loses something for good

	// A disaster gets a new colony of so many machines, and ends it.
	machines int
	suits    string // the workloads whose audits hold after it; it needs the first
}

var faults = []fault{
	{name: "none", strike: func(*round) func() { return func() {} }, delay: failOver},
	{name: "starve-programs", strike: starvePrograms},
	{name: "starve", strike: func(r *round) func() { return r.victim.Starve(true) }},
	{name: "restart", strike: signalled(syscall.SIGHUP), delay: failOver, unfit: true},
	{name: "stop", strike: signalled(syscall.SIGTERM), delay: failOver, unfit: true, stops: true},
	{name: "crash", strike: signalled(syscall.SIGKILL), delay: failOver, unfit: true},
	{name: "kill", strike: whileOff(func(*round) {}), delay: failOver, unfit: true, forever: true, stops: true},
	{name: "kill-all", strike: killAll, stops: true},
	{name: "pause", strike: switched((*machine).Pause), delay: failOver, unfit: true},
	{name: "cut", strike: switched((*machine).Cut), delay: failOver, unfit: true, forever: true},
	{name: "cut-in", strike: switched(cutIn), delay: failOver, unfit: true, forever: true},
	{name: "cut-out", strike: switched(cutOut), delay: failOver, unfit: true, forever: true},
	{name: "cut-link", strike: cutLink},
	{name: "close-port", strike: switched((*machine).ClosePort), delay: sickDelay, unfit: true, forever: true},
	{name: "hang-disk", strike: switched((*machine).HangDisk), delay: sickDelay, unfit: true, forever: true, stops: true},
	{name: "fill-disk", strike: fillDisk, delay: sickDelay, unfit: true, forever: true, stops: true},
	{name: "empty-store", strike: whileOff(func(r *round) { r.victim.Erase("store") }), delay: failOver, damages: true},
	{name: "empty-metadata", strike: whileOff(func(r *round) { r.victim.Erase("raft", "meta") }), delay: failOver, damages: true},
	{name: "restore-disk", before: func(r *round) { r.restore = r.victim.SaveDisk() },
		strike: whileOff(func(r *round) { r.restore() }), delay: failOver, damages: true},
	{name: "flip-log", strike: whileOff(flipLog), delay: sickDelay, damages: true},
	{name: "flip-metadata", before: needTable, strike: whileOff(flipTable), delay: sickDelay, damages: true},
	{name: "flip-store", strike: flipStore, delay: failOver, damages: true},
}

func switched(set func(*machine, bool)) func(*round) func() {
	return func(r *round) func() {
		set(r.victim, true)
		return func() { set(r.victim, false) }
	}
}

// signalled ends the daemon alone. Its programs go on.
func signalled(s syscall.Signal) func(*round) func() {
	return func(r *round) func() {
		r.off[r.victim] = true
		r.victim.Signal(s)
		r.await(callsEnd, "the daemon to end", func() bool { return !r.victim.Running() })
		return func() { r.boot(r.victim) }
	}
}

// whileOff kills the victim and does something to its disk.
func whileOff(damage func(*round)) func(*round) func() {
	return func(r *round) func() {
		r.powerOff(r.victim)
		damage(r)
		return func() { r.resume(r.victim) }
	}
}

func killAll(r *round) func() {
	r.blackOut()
	return func() { r.resume(r.living...) }
}

// blackOut cuts the power of all machines at one moment.
func (r *round) blackOut() {
	r.freeze(true)
	for _, m := range r.living {
		r.Must(m.StopDisk())
	}
	for _, m := range r.living {
		r.powerOff(m)
	}
	r.blackedOut = now()
}

// freeze pauses all machines, or lets them go on. The daemons come first, since that is quick.
func (r *round) freeze(frozen bool) {
	for _, m := range r.living {
		if frozen {
			m.Signal(syscall.SIGSTOP)
		}
	}
	for _, m := range r.living {
		m.Pause(frozen)
	}
}

// resume starts machines and their programs after a power cut.
func (r *round) resume(machines ...*machine) {
	for _, m := range machines {
		r.boot(m)
		r.startPrograms(m)
	}
}

func starvePrograms(r *round) func() {
	var feeds []func()
	for _, m := range r.living {
		feeds = append(feeds, m.Starve(false))
	}
	return func() {
		for _, feed := range feeds {
			feed()
		}
	}
}

func cutIn(m *machine, lost bool) {
	for _, from := range without(m.Colony.Machines, m) {
		from.Lose(m, lost)
	}
}

func cutOut(m *machine, lost bool) {
	for _, to := range without(m.Colony.Machines, m) {
		m.Lose(to, lost)
	}
}

// cutLink drops what the victim sends to one other machine.
func cutLink(r *round) func() {
	to := pick(r.chance, without(r.living, r.victim))
	r.victim.Lose(to, true)
	return func() { r.victim.Lose(to, false) }
}

// fillDisk also takes what the daemon frees meanwhile.
func fillDisk(r *round) func() {
	r.full[r.victim] = true
	r.Must(os.WriteFile(filepath.Join(r.work, fullFile), nil, 0o644))
	r.victim.FillDisk(true)
	return func() {
		delete(r.full, r.victim)
		r.victim.FillDisk(false)
	}
}

// flipStore heals with a scrub: status cannot know of a copy that nobody has read.
func flipStore(r *round) func() {
	if !r.sharp || !r.flipFiles() {
		flipAnywhere(r, segmentFiles)
	}
	return func() {
		ask := r.victim
		scrub := func() api.WorkerStatus {
			var all []api.WorkerStatus
			ask.JSON(&all, "worker", "ls")
			return all[slices.IndexFunc(all, func(w api.WorkerStatus) bool { return w.Name == "scrub" })]
		}
		ask.OK("worker", "pace", "scrub", "100%")
		before, began := scrub(), now()
		ask.OK("scrub")
		r.await(healLimit, "the scrub", func() bool {
			s := scrub()
			return s.State == "idle" && (s.Progress != before.Progress || r.clock.Since(began) > notice)
		})
	}
}
