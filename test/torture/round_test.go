package torture

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// plan is what the seed decides about a round.
type plan struct {
	number    int
	last      bool // of its colony
	fault     fault
	workloads []workload
	role      string // of the victim: leader or follower
	length    string // of the fault: short, long or forever
	chance    *rand.Rand

	lasts time.Duration // a short fault
	sharp bool          // where chance would choose, the fault strikes what is most easily lost
}

// round is one fault under load, and the checks after it.
type round struct {
	*colony
	plan
	victim   *machine
	host     *machine // of the workloads that run on one machine
	promoted bool
	leads    bool // the victim
	size     int  // of the colony at first
	crashes  int  // of writers, if they are so many that fsck may ask about their leftovers
	restore  func()
	damage   *damage
	running  map[*localcluster.Process]*machine

	blackedOut time.Duration
	unreadable []string // files that fsck has called lost

	first         int // its first line in the history
	began, struck time.Duration
	second        *machine // was killed because status said that it may fail
}

// play reports whether the colony can take another round.
func (c *colony) play(p plan) bool {
	r := &round{colony: c, plan: p, size: len(c.living), running: map[*localcluster.Process]*machine{}}
	r.defragment()
	r.begin()
	r.awaitWhole() // only then may a machine lose its disk
	r.leads = r.Leader(r.victim) == r.victim
	if r.size == 2 && r.leads && r.length == "forever" && strings.HasPrefix(p.fault.name, "cut") {
		r.length = "long" // it goes on alone, and promoting the mirror would lose that, as promote warns
	}
	r.note("%s on %s (leader: %t), %s", p.fault.name, r.victim.Name, r.leads, r.length)
	r.defragment()
	if r.sharp || r.chance.IntN(2) == 0 {
		r.aim()
	}
	r.harmed[r.victim], r.struck = true, now()
	heal := p.fault.strike(r)
	if r.length == "short" {
		r.endure(r.lasts)
	} else {
		r.watchStatus()
	}
	if r.length == "forever" {
		r.abandon()
	} else {
		heal()
		r.note("healed")
		r.recover()
	}
	r.stopPrograms()
	r.checkHistory()
	r.checkHealthy()
	r.checkMounts()
	r.checkPast()
	return r.audit() && !c.oneRelay()
}

// endure lets a fault last. Programs have their full speed while the colony reacts.
func (r *round) endure(d time.Duration) {
	const reaction = 3 * time.Second
	r.pass(min(d, reaction))
	r.wait(d - reaction)
}

// wait passes time in which little depends on the programs.
func (r *round) wait(d time.Duration) {
	defer r.slowDown()()
	r.pass(d)
}

// defragment starts a scan of the job defrag. The second of a round rewrites the files that have
// not changed since the first, while the fault strikes. A released program has no such job.
func (r *round) defragment() {
	r.living[0].Call(localcluster.CallLimit, "worker", "resume", "defrag")
}

// begin starts the programs, and waits until each workload has got something done.
func (r *round) begin() {
	if r.fault.setUp != nil {
		r.fault.setUp(r)
		r.awaitWhole()
	}
	var names []string
	for _, w := range append([]workload{steady}, r.workloads...) {
		if w.name != steady.name || r.size > 1 {
			names = append(names, w.name)
			r.prepare(w)
		}
	}
	r.note("round %d: %s", r.number, strings.Join(names, ", "))
	if r.victim = r.Leader(r.living[0]); r.role == "follower" {
		r.victim = pick(r.chance, without(r.living, r.victim))
	}
	if r.fault.name == "close-port" && r.victim.BehindNAT() { // nobody reaches its port anyway
		r.victim = r.living[0]
	}
	if r.host = r.victim; !r.sharp {
		r.host = pick(r.chance, append([]*machine{r.victim}, r.living...))
	}
	if r.fault.before != nil {
		r.fault.before(r)
		r.awaitWhole()
	}
	r.Must(r.history.update())
	r.first, r.began = len(r.history.ops), now()
	for _, m := range r.living {
		r.startPrograms(m)
	}
	if r.pass(2 * time.Second); !r.thrifty {
		r.pass(time.Duration(r.chance.IntN(2000)) * time.Millisecond)
	}
	for _, name := range names {
		r.await(callsEnd, name+" to get anything done", func() bool {
			return r.recorded(func(o op) bool {
				return o.Workload == name && o.succeeded() && (o.Do != other || o.Value != 0)
			})
		})
	}
}

// prepare makes what a workload needs, once in a colony.
func (r *round) prepare(w workload) {
	if slices.ContainsFunc(r.prepared, func(o workload) bool { return o.name == w.name }) {
		return
	}
	if w.bucket {
		r.addBucket()
	}
	if w.bucket && *far {
		r.makePast()
	}
	r.task(pick(r.chance, r.living), "prepare", w)
	r.prepared = append(r.prepared, w)
}

// aim returns just after a change has succeeded on the victim, when it is most easily lost.
func (r *round) aim() {
	for since := now(); now()-since < time.Second; time.Sleep(time.Millisecond) {
		known := len(r.history.ops)
		r.Must(r.history.update())
		if slices.ContainsFunc(r.history.ops[known:], func(o op) bool {
			return o.Machine == r.victim.Name && (o.Do == put || o.Do == add) && o.succeeded() && o.End > since
		}) {
			return
		}
	}
}

// recorded reports whether the round's history has such a line.
func (r *round) recorded(match func(op) bool) bool {
	r.Must(r.history.update())
	return slices.ContainsFunc(r.history.ops[r.first:], match)
}

func (r *round) start(m *machine, task string, w workload, part string) *localcluster.Process {
	return r.spawn(m, program{Workload: w.name, Task: task, Part: part, Round: r.number, RoundBegan: r.began,
		Seed: r.chance.Uint64(), Unreadable: r.unreadable})
}

// task runs a program to its end.
func (r *round) task(m *machine, task string, w workload) {
	p, began := r.start(m, task, w, ""), now()
	r.await(callsEnd, fmt.Sprintf("%s of %s on %s to end", task, w.name, m.Name), func() bool {
		ended := p.Exited(tick)
		r.checkReads(began)
		return ended
	})
	if !p.Cmd.ProcessState.Success() {
		log, _ := os.ReadFile(r.log(m, w.name))
		r.found("%s of %s on %s failed: %s", task, w.name, m.Name, log[max(0, len(log)-1000):])
	}
}

// checkReads demands that no read of an audit waits long for a machine that is gone.
func (r *round) checkReads(since time.Duration) {
	r.recorded(func(o op) bool {
		if o.Begin > since && o.Do == get && o.Workload == steady.name && len(r.living) > 2 {
			if took := r.clock.Between(o.Begin, o.End); took > failOver+r.grace {
				r.found("a read waited %s, but %s are promised: %s", took, failOver, o)
			}
		}
		return false
	})
}

func (r *round) startPrograms(m *machine) {
	if m != r.victim { // its fsyncs would make all that the victim does durable
		r.running[r.start(m, "work", steady, "")] = m
	}
	for _, w := range r.workloads {
		parts := []string{""}
		if w.parts != nil {
			parts = w.parts(m.Name, r.next(m).Name)
		}
		for _, part := range parts {
			if !w.single || m == r.host {
				r.running[r.start(m, "work", w, part)] = m
			}
		}
	}
}

// stopPrograms demands that every call ends.
func (r *round) stopPrograms() {
	r.Must(os.WriteFile(stopFile(r.work, r.number), nil, 0o644))
	for p, m := range r.running {
		what := fmt.Sprint(p.Cmd.Args[len(p.Cmd.Args)-3:], " on ", m.Name)
		r.await(callsEnd, "the calls of "+what+" to end", func() bool { return p.Exited(0) })
		if p.Cmd.ProcessState.ExitCode() > 0 {
			r.found("%s failed: see its log", what)
		}
	}
}

// healthy returns the machines that nothing has befallen.
func (r *round) healthy() []*machine { return without(r.living, r.victim, r.second) }

// watchStatus lets the fault last until status must know of it, and then checks what status says.
func (r *round) watchStatus() {
	if r.fault.unfit && !r.off[r.victim] && r.length == "forever" {
		r.running[r.start(r.victim, "work", steady, "")] = r.victim
	}
	since := now()
	r.endure(notice + slack)
	if !r.fault.unfit {
		return
	}
	defer r.slowDown()()
	ask := pick(r.chance, r.healthy())
	var lie string
	if !r.within(r.grace-slack-tick, func() bool {
		var s api.Status
		ask.JSON(&s, "status")
		r.note("status on %s: %d can fail: %s", ask.Name, s.CanLose, s.Headline)
		switch lie = ""; {
		case s.CanLose > 0 && r.size <= 3:
			lie = "status says that a machine can fail: " + s.Headline
		case r.size >= 3 && (s.Leader == "" || s.Leader == r.victim.Name):
			lie = "no healthy machine leads"
		}
		return lie == ""
	}) {
		r.found("%s after %s on %s, %s", notice+r.grace, r.fault.name, r.victim.Name, lie)
	}
	r.awaitProgress(since)
	if s, _ := ask.Status(); s.CanLose > 0 && r.size > 3 && r.chance.IntN(2) == 0 {
		r.takeAtWord()
		r.awaitProgress(now())
	}
	if r.size == 3 && r.fault.name == "kill" {
		var report api.FsckReport
		if ask.Ask(callsEnd, &report, "fsck"); report.OK {
			r.found("fsck calls all well, although it cannot have seen the store of %s", r.victim.Name)
		}
	}
}

// promised returns how long a healthy machine may have to wait, or 0 if nothing is promised.
func (r *round) promised() time.Duration {
	switch {
	case r.size > 2 && *behindNAT > 0 && r.fault.delay == failOver && r.fault.name != "none":
		return 2 * failOver // promise 4 with relays
	case r.size > 2 || r.fault.delay == 0 || r.fault.name == "none":
		return r.fault.delay
	case r.leads || r.fault.name == "fill-disk":
		return 0
	}
	return sickDelay // the leader of two waits 10 s for its mirror
}

// awaitProgress keeps the fault from healing before each healthy machine has written a new file.
func (r *round) awaitProgress(since time.Duration) {
	for _, m := range r.healthy() {
		if r.promised() > 0 {
			r.awaitWrite(r.promised()+r.grace, m, since)
		}
	}
}

func (r *round) awaitWrite(limit time.Duration, m *machine, since time.Duration) {
	r.await(limit, m.Name+" to go on", func() bool {
		return r.recorded(func(o op) bool {
			return o.Machine == m.Name && o.Workload == steady.name && o.succeeded() && o.Begin > since
		})
	})
}

// takeAtWord kills one more machine, because status says that one can fail.
func (r *round) takeAtWord() {
	if r.second = r.Leader(r.healthy()[0]); r.second == r.victim || r.chance.IntN(3) == 0 {
		r.second = pick(r.chance, without(r.living, r.victim))
	}
	r.note("status is taken at its word: %s is killed", r.second.Name)
	r.powerOff(r.second)
}

// abandon leaves the victim as it is. Its calls must end all the same.
func (r *round) abandon() {
	if !r.off[r.victim] {
		r.await(callsEnd, "a call on "+r.victim.Name+" to end", func() bool {
			return r.recorded(func(o op) bool { return o.Machine == r.victim.Name && o.Workload == steady.name && o.End != 0 })
		})
		r.await(callsEnd, "the killed programs of "+r.victim.Name+" to die", func() bool {
			pids := r.victim.Programs()
			for _, pid := range pids {
				syscall.Kill(pid, syscall.SIGKILL)
			}
			return len(pids) == 0
		})
	}
	r.living = without(r.living, r.victim)
	if len(r.living) == 1 && r.leads {
		r.powerOff(r.victim)
		r.promote()
	}
}

// promote makes the second of two machines the voter.
func (r *round) promote() {
	mirror := r.healthy()[0]
	r.note("%s is promoted", mirror.Name)
	r.promoted = true
	r.powerOff(mirror)
	mirror.OK("node", "promote", "--yes")
	r.bootAlone(mirror)
}

// bootAlone starts the only voter.
func (r *round) bootAlone(m *machine) {
	r.boot(m)
	r.await(healLimit, m.Name+" to lead and serve", func() bool {
		s, _ := m.Status()
		return s.Leader == m.Name && len(s.Mounts) > 0
	})
}

// recover lets the programs work on the healed colony.
func (r *round) recover() {
	if r.second != nil {
		r.boot(r.second)
	}
	if !r.fault.damages {
		r.pass(2 * time.Second)
		r.awaitWhole()
		return
	}
	r.awaitNotice()
	if len(r.living) == 2 && r.leads && r.lacksAfter(notice) != "" && r.advises("node promote") {
		r.promote()
	}
	r.awaitWhole()
}

// advises reports whether the victim tells its operator to run a command.
func (r *round) advises(command string) bool {
	log, _ := os.ReadFile(r.victim.Log)
	s, _ := r.victim.Status()
	return strings.Contains(string(log), command) ||
		slices.ContainsFunc(s.Findings, func(f api.Finding) bool { return strings.Contains(f.Do, command) })
}

// checkHealthy demands that the healthy majority went on. There, steady gets no error and does not
// wait long, and no read without a lock fails.
func (r *round) checkHealthy() {
	var longest time.Duration
	done, failed := 0, 0
	for _, o := range r.history.ops[r.first:] {
		if o.End == 0 {
			continue
		}
		if done++; o.Err != "" {
			failed++
		}
		if r.promised() == 0 || o.Machine == r.victim.Name || r.second != nil && o.Machine == r.second.Name {
			continue
		}
		mayBeFull := r.fault.name == "fill-disk" && r.clock.Between(r.struck, o.Begin) < notice+r.grace
		mustSucceed := o.Workload == steady.name && o.Do == put || o.Do == count || o.Do == get && o.Workload == "files"
		if mustSucceed && o.Err != "" && !(mayBeFull && strings.Contains(o.Err, syscall.ENOSPC.Error())) {
			r.found("a healthy machine got an error: %s", o)
		}
		if took := r.clock.Between(o.Begin, o.End); o.Workload == steady.name {
			if longest = max(longest, took); took > r.promised()+r.grace {
				r.found("a healthy machine waited %s, but %s are promised: %s", took, r.promised(), o)
			}
		}
	}
	r.note("%d operations, %d failed; longest wait of a healthy machine %s", done, failed, longest)
}

// checkMounts demands that mounts outlive all but a stop, or a minute without a daemon.
func (r *round) checkMounts() {
	if r.fault.stops || r.fault.damages || r.second != nil || r.size == 2 && r.length == "forever" {
		return
	}
	for _, o := range r.history.ops[r.first:] {
		dead := strings.Contains(o.Err, syscall.ENOTCONN.Error()) || strings.Contains(o.Err, syscall.ECONNABORTED.Error())
		if dead && o.End-r.struck < time.Minute {
			r.found("a mount did not survive: %s", o)
		}
	}
}

// audit reads all back, at times with one machine fewer. It reports whether the colony is whole.
func (r *round) audit() bool {
	whole := len(r.living) == len(r.Machines) || len(r.living) >= 3
	if whole {
		if r.second != nil && r.off[r.second] {
			r.boot(r.second)
		}
		r.awaitWhole()
		for _, w := range r.prepared {
			if w.settled != nil {
				r.task(pick(r.chance, r.living), "settled", w)
				r.checkHistory()
				r.awaitWhole()
			}
		}
		if r.second = nil; len(r.living) >= 3 && (r.fault.damages || !r.thrifty && r.chance.IntN(4) == 0) {
			r.takeAtWord()
		}
	}
	var auditors []*machine
	if others := r.healthy(); len(others) > 0 {
		auditors = append(auditors, pick(r.chance, others))
	}
	if slices.Contains(r.living, r.victim) {
		auditors = append(auditors, r.victim)
	}
	audited := append([]workload{steady}, r.workloads...)
	if r.fault.damages || r.second != nil || r.length == "forever" || r.last {
		audited = r.prepared
	}
	for _, m := range auditors {
		for _, w := range audited {
			r.task(m, "audit", w)
			if r.recorded(func(o op) bool { return o.Do == wrong }) {
				break
			}
		}
		r.checkHistory()
	}
	if whole && r.second != nil {
		r.boot(r.second)
		r.awaitWhole()
	}
	r.checkFsck(auditors[0])
	for _, m := range r.living {
		delete(r.harmed, m)
	}
	return whole
}

// leftByACrash bounds the replicas that a writer has uploaded and not committed, on average. More
// are a leak.
const leftByACrash = 5

// checkFsck demands that fsck agrees with the audit: no fault, and all well if all machines live.
func (r *round) checkFsck(ask *machine) {
	var report api.FsckReport
	var err error
	if !r.within(healLimit, func() bool {
		forgetMissingStores(ask)
		if r.promoted || report.Unknown > 0 && report.Unknown <= uint64(r.crashes*leftByACrash) { // fsck asks for that
			ask.Call(localcluster.CallLimit, "fsck", "--confirm-incarnation", "--yes")
		}
		report = api.FsckReport{}
		_, err = ask.Ask(callsEnd, &report, "fsck")
		return err == nil && (report.OK || len(report.Faults) == 0 && len(r.living) < len(r.Machines))
	}) {
		r.found("all files are right, but fsck says %+v, %v", report, err)
	}
	r.checkReplicas(ask, &report)
}

// checkReplicas demands that fsck has compared the replicas of the metadata, and that no earlier
// comparison has replaced one.
func (r *round) checkReplicas(ask *machine, report *api.FsckReport) {
	if len(r.living) == len(r.Machines) && len(r.living) > 1 && !r.within(healLimit, func() bool {
		if len(report.Agreeing) >= min(len(r.living), 3) {
			return true
		}
		ask.Ask(callsEnd, report, "fsck")
		return false
	}) {
		r.found("the metadata is known to be equal only on %v", report.Agreeing)
	}
	for _, m := range r.Machines {
		odd, _ := filepath.Glob(filepath.Join(m.Dir, "meta.odd-*"))
		if len(odd) > 0 {
			r.found("the metadata of %s differed from that of the others: %s", m.Name, odd)
		}
	}
}

// forgetMissingStores does what status tells the operator after a store was emptied.
func forgetMissingStores(ask *machine) {
	var stores []api.StoreStatus
	ask.Ask(localcluster.CallLimit, &stores, "store", "ls")
	for _, s := range stores {
		if s.State == "missing" {
			ask.Call(localcluster.CallLimit, "store", "rm", s.ID) // if it fails, so does fsck
		}
	}
}
