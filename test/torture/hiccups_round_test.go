package torture

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// arrivalLimit is how late accepted data may be, once the colony is whole.
const arrivalLimit = 30 * time.Second

// hiccupRound is a hiccup under programs that never sync, and the checks after it.
type hiccupRound struct {
	*colony
	number         int
	began          time.Duration
	victim, writer *machine
	running        []*localcluster.Process
	visited        bool          // the programs of the other machines run
	longest        time.Duration // hiccup, as measured
	findings       []string
}

func newHiccupRound(c *colony, number int) *hiccupRound {
	return &hiccupRound{colony: c, number: number, began: now()}
}

func (r *hiccupRound) play(p hiccupPlan) {
	r.victim = r.inRole(p.role)
	r.writer = r.victim
	if p.elsewhere {
		r.writer = r.next(r.victim)
	}
	r.note("round %d: %s on %s (after: %t, watched: %t, lock: %t, neighbour: %t)",
		r.number, strings.Join(p.tools, ", "), r.writer.Name, p.after, p.watched, p.lock, p.neighbour)
	if p.lock {
		r.launch(r.victim, "work", "lock")
		r.awaitEvent(r.victim, "lock", done)
		r.launch(r.next(r.victim), "work", "lock")
	}
	r.suffer(p, func() { r.beginCopies(p) })
	if p.lock {
		r.checkLock(p)
	}
	r.check()
}

func (r *hiccupRound) inRole(role string) *machine {
	leader := r.Leader(r.Machines[0])
	if role == "leader" {
		return leader
	}
	return without(r.Machines, leader)[r.number%2]
}

// launch starts a part of the workload on a machine's hardware.
func (r *hiccupRound) launch(m *machine, task, part string) *localcluster.Process {
	h := r.hardware[m]
	p := program{Workload: copies.name, Task: task, Part: part, Round: r.number, RoundBegan: r.began,
		Seed: *seed + uint64(r.number), Memory: h.Memory}
	process := r.spawn(m, p, h.Enter...)
	r.running = append(r.running, process)
	return process
}

// finish demands that a program ends well. Only the one that eats the memory may be killed.
func (r *hiccupRound) finish(p *localcluster.Process) {
	what := p.Cmd.Args[len(p.Cmd.Args)-2:]
	r.await(callsEnd, fmt.Sprint("the calls of ", what, " to end"), func() bool { return p.Exited(tick) })
	if s := p.Cmd.ProcessState; !s.Success() && (s.Exited() || what[1] != "eater") {
		r.found("%s ended with %s: see its log", what, s)
	}
}

// events returns the round's history.
func (r *hiccupRound) events() []op {
	r.Must(r.history.update())
	first := slices.IndexFunc(r.history.ops, func(o op) bool { return o.Begin >= r.began })
	if first < 0 {
		return nil
	}
	return r.history.ops[first:]
}

// happens waits for a step of a program. It looks often, because a hiccup may aim at that moment.
func (r *hiccupRound) happens(limit time.Duration, m *machine, part string, step int64) bool {
	match := func(o op) bool { return o.Machine == m.Name && o.Do == part && o.Value >= step }
	for began := now(); !slices.ContainsFunc(r.events(), match); time.Sleep(5 * time.Millisecond) {
		if r.clock.Since(began) >= limit {
			return false
		}
	}
	return true
}

func (r *hiccupRound) awaitEvent(m *machine, part string, step int64) {
	if !r.happens(callsEnd, m, part, step) {
		r.found("waited %s in vain for %s on %s", callsEnd, part, m.Name)
	}
}

// beginCopies returns at the moment for the hiccup.
func (r *hiccupRound) beginCopies(p hiccupPlan) {
	r.launch(r.writer, "work", "scribe")
	r.awaitEvent(r.writer, "scribe", done)
	if p.watched {
		r.visit(p)
	}
	for _, tool := range p.tools {
		r.launch(r.writer, "work", tool)
	}
	if p.after {
		r.awaitEvent(r.writer, p.tools[0], done)
		return
	}
	for _, tool := range p.tools {
		r.awaitEvent(r.writer, tool, begun)
	}
	time.Sleep(p.delay)
}

// visit starts the programs of the healthy machines, once.
func (r *hiccupRound) visit(p hiccupPlan) {
	if r.visited {
		return
	}
	r.visited = true
	others := without(r.Machines, r.writer, r.victim)
	for _, m := range others {
		r.launch(m, "work", "reader")
	}
	if p.neighbour {
		r.launch(others[0], "work", "neighbour")
	}
}

// suffer strikes the victim when aim returns, and heals it.
func (r *hiccupRound) suffer(p hiccupPlan, aim func()) {
	h := hiccupsNamed(r.t, p.fault)[0]
	if h.before != nil {
		h.before(r, r.victim)
	}
	leads := r.Leader(r.victim) == r.victim
	aim()
	heal := h.strike(r, r.victim)
	struck := time.Now()
	defer func() {
		heal()
		took := time.Since(struck).Round(time.Millisecond)
		r.longest = max(r.longest, took)
		r.note("healed after %s", took)
	}()
	r.note("%s on %s (leader: %t) for %s", h.name, r.victim.Name, leads, p.lasts)
	r.visit(p)
	time.Sleep(p.lasts - time.Since(struck)) // the daemons' deadlines know no fair time
}

// complain notes a finding. The round goes on, to show all of them together.
func (r *hiccupRound) complain(format string, args ...any) {
	r.findings = append(r.findings, fmt.Sprintf(format, args...))
}

// checkLock demands that a follower does not silence itself. A busy host can silence it too, so
// the tour, and a round in which the host stalled, only note it.
func (r *hiccupRound) checkLock(p hiccupPlan) {
	const stalled = 2 * time.Second
	if !r.happens(0, r.next(r.victim), "lock", done) {
		return
	}
	withheld := now() - r.began - r.clock.Since(r.began)
	r.note("%s lost its lock; the host stalled for %s", r.victim.Name, withheld.Round(tick))
	if hiccupsNamed(r.t, p.fault)[0].audible && p.role == "follower" && !r.thrifty && withheld < stalled {
		r.complain("silent: %s lost its lock through %s", r.victim.Name, p.fault)
	}
}

// check ends the programs, and the test if the round has findings.
func (r *hiccupRound) check() {
	r.Must(os.WriteFile(stopFile(r.work, r.number), nil, 0o644))
	for _, p := range r.running {
		r.finish(p)
	}
	r.checkErrors()
	r.awaitWhole()
	if r.checkArrival(r.next(r.writer)) { // first, or the writer's reads might be what stores the data
		r.checkArrival(r.writer)
	}
	r.checkLosses()
	if len(r.findings) > 0 {
		r.found("%s", strings.Join(r.findings, "\n"))
	}
	r.checkHistory()
}

func (r *hiccupRound) checkErrors() {
	failed := map[string]int{}
	for _, o := range r.events() {
		if o.Err == "" {
			continue
		}
		failed[o.Do]++
		if r.longest < harmless && failed[o.Do] == 1 {
			r.complain("error: %s on %s, in a hiccup of %s: %.400s", o.Do, o.Machine, r.longest, o.Err)
		}
	}
	if len(failed) > 0 {
		r.note("failed: %v", failed)
	}
}

// checkArrival compares what a machine reads with what the programs were told.
func (r *hiccupRound) checkArrival(m *machine) (whole bool) {
	var result op
	r.within(arrivalLimit, func() bool {
		r.finish(r.launch(m, "audit", "audit"))
		events := r.events()
		result = events[len(events)-1]
		return result.Err == "" || len(r.findings) > 0
	})
	if result.Err != "" {
		r.complain("lost: on %s, %s", m.Name, result.Err)
		return false
	}
	r.note("%s has compared %s", m.Name, result.Key)
	return true
}

// checkLosses asks each machine, because it may hold losses that the record lacks.
func (r *hiccupRound) checkLosses() {
	for _, m := range r.Machines {
		var record api.LossList
		r.Must(json.Unmarshal([]byte(r.insist(m, "losses", "--json").Out), &record))
		if len(record.Losses) > 0 {
			first := record.Losses[0]
			r.complain("losses: %s lists %d, first %s %s: %s", m.Name, len(record.Losses), first.Kind, first.Path, first.Detail)
			return
		}
	}
}
