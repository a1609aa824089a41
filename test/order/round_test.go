package order

// A round has one signal and one fault. Two signals on one machine would hide each other's
// mistakes, because a durable change takes the machine's earlier ones along.

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/fairclock"
)

const (
	// failOver is promise 4. room is for a busy host, beyond the stalls that the clock leaves out.
	failOver = 5 * time.Second
	room     = 10 * time.Second
	// partnerLimit is for a step that may wait for an election, and then for the loss of a lock.
	partnerLimit = 2*failOver + room
	// lastSecond is promise 3 under overload, with room.
	lastSecond = 2*time.Second + 3*time.Second
	// lateLimit is the time that a machine has to store what it accepted while it was silent.
	lateLimit = 15 * time.Second
	// endLimit is for what must end at all.
	endLimit = 2 * time.Minute
)

// roundDir is on the mounts.
const roundDir = "round"

type machine = localcluster.Machine

// fault befalls the machine of the first program.
type fault struct {
	name         string
	strike, heal func(*machine)
	crashes      bool
}

var faults = []fault{
	{name: "pause", strike: pause, heal: func(m *machine) { m.Pause(false) }},
	{name: "cut", strike: cut, heal: func(m *machine) { m.Cut(false) }},
	{name: "crash", strike: (*machine).Crash, heal: boot, crashes: true},
	{name: "kill", strike: (*machine).Kill, heal: boot, crashes: true},
}

// pause begins with the daemon, since that is quick.
func pause(m *machine) {
	m.Signal(syscall.SIGSTOP)
	m.Pause(true)
}

// cut holds the daemon meanwhile. It would flush in the time that ip takes on a busy host.
func cut(m *machine) {
	m.Signal(syscall.SIGSTOP)
	m.Cut(true)
	m.Signal(syscall.SIGCONT)
}

func boot(m *machine) { m.Start() }

type round struct {
	plan
	t      *testing.T
	colony *localcluster.Colony
	clock  *fairclock.Clock
	work   string // a directory of the host

	victim, partner, third *machine
	struck, healed         time.Duration
}

func (r *round) play() {
	r.cast()
	r.colony.Must(os.WriteFile(filepath.Join(r.work, historyFile), nil, 0o644))
	r.must(r.start(r.victim, program{Role: prepare}))
	r.victim.OK("policy", "set", filepath.Join(r.victim.Mount, roundDir, strictDir), "copies=3", "min_copies=3")

	cue, ask, err := os.Pipe()
	r.colony.Must(err)
	defer cue.Close()
	defer tell(r.work, stopFile)
	running := []*localcluster.Process{
		r.start(r.victim, program{Role: first}, ask),
		r.start(r.partner, program{Role: second}),
		r.start(r.partner, program{Role: bystander}),
		r.start(r.third, program{Role: bystander}),
	}
	ask.Close()
	if r.Waiting {
		running = append(running, r.start(r.partner, program{Role: hoarder}))
	}
	cue.SetReadDeadline(time.Now().Add(endLimit))
	_, err = cue.Read(make([]byte, 1))
	if err != nil {
		r.t.Fatalf("the first program did not reach its step: %v\n%s", err, r.lastWords())
	}
	r.fail()

	r.awaitWhole()
	tell(r.work, stopFile)
	for _, p := range running {
		r.ends(p)
	}
	if r.signal().byName && r.mayLeaveLock() {
		r.must(r.start(r.partner, program{Role: unlock}))
	}
	again := r.start(r.victim, program{Role: first, Again: true})
	r.must(r.start(r.partner, program{Role: second, Again: true}))
	r.must(again)
	for _, finding := range slices.Concat(r.audit(), r.judgeSteps()) {
		r.t.Error(finding)
	}
}

func (r *round) cast() {
	r.awaitWhole()
	leader := r.colony.Leader(r.colony.Machines[0])
	all := slices.DeleteFunc(slices.Clone(r.colony.Machines), func(m *machine) bool { return m == leader })
	all = slices.Insert(all, r.Leader, leader)
	r.victim, r.partner, r.third = all[0], all[1], all[2]
	r.t.Logf("%+v; first on %s, second on %s, the leader is %s", r.plan, r.victim.Name, r.partner.Name, leader.Name)
}

func (r *round) awaitWhole() {
	for _, m := range r.colony.Machines {
		r.colony.Await(m, localcluster.IsWhole, len(r.colony.Machines))
		m.AwaitMount()
	}
}

// fail strikes, and heals once the others have shown whether they go on. An earlier healing would
// end a wait that is too long.
func (r *round) fail() {
	if r.Moment == anywhere {
		time.Sleep(time.Duration(r.Seed%200) * time.Millisecond)
	}
	f := r.fault()
	r.struck = fairclock.Now()
	f.strike(r.victim)
	tell(r.work, struckFile)
	time.Sleep(r.Lasts)
	since := fairclock.Now()
	if r.Lasts >= failOver {
		for r.clock.Since(since) <= partnerLimit && !r.othersWentOn(since) {
			time.Sleep(2 * fairclock.Tick)
		}
	}
	f.heal(r.victim)
	r.healed = fairclock.Now()
	r.t.Logf("%s from %.3f to %.3f", f.name, r.struck.Seconds(), r.healed.Seconds())
}

// othersWentOn reports whether the programs of the healthy machines have begun and ended a step.
func (r *round) othersWentOn(since time.Duration) bool {
	events := r.history()
	stepped := func(role, key string) bool {
		return slices.ContainsFunc(events, func(e event) bool {
			return e.Role == role && e.Key == key && (e.Do == step && e.Begin > since || e.Do == wrong)
		})
	}
	return stepped(bystander, r.partner.Name) && stepped(bystander, r.third.Name) && (r.partnerWaits() || stepped(second, ""))
}

// partnerWaits reports whether the failed machine may hold a lock that nothing takes from it.
func (r *round) partnerWaits() bool { return r.signal().byName && r.Moment != afterSignal }

// mayLeaveLock reports whether the first program died, or had a call with an unknown outcome.
func (r *round) mayLeaveLock() bool {
	return r.fault().crashes || slices.ContainsFunc(r.history(), func(e event) bool { return e.Role == first && e.Err != "" })
}

// audit reads the files on two machines, and judges the history. It tries again while late changes
// may still arrive.
func (r *round) audit() (findings []string) {
	t := r.signal().terms
	t.from, t.struck, t.healed, t.crashed = r.struck-lastSecond, r.struck, r.healed, r.fault().crashes
	for began := fairclock.Now(); ; time.Sleep(time.Second) {
		last, attempt := r.clock.Since(began) > lateLimit, fairclock.Now()
		ok := r.ends(r.start(r.third, program{Role: audit})) && r.ends(r.start(r.victim, program{Role: audit}))
		findings = judge(slices.DeleteFunc(r.history(), func(e event) bool { return e.Role == audit && e.Begin < attempt }), t)
		if !ok {
			findings = append(findings, "the audit failed:\n"+r.lastWords())
		}
		if last || len(findings) == 0 {
			return findings
		}
	}
}

// judgeSteps allows errors and long waits only on the machine that failed.
func (r *round) judgeSteps() (findings []string) {
	var longest time.Duration
	steps := map[string]int{}
	for _, e := range r.history() {
		if e.Do != step {
			continue
		}
		steps[e.Role]++
		took := r.clock.Between(e.Begin, e.End)
		if e.Role == bystander {
			longest = max(longest, took)
		}
		switch {
		case e.Err != "" && (e.Role != first || e.End < r.struck):
			findings = append(findings, "error on a healthy machine: "+e.String())
		case e.Role == bystander && took > failOver+room,
			e.Role == second && !r.partnerWaits() && r.clock.Between(max(e.Begin, r.struck), min(e.End, r.healed)) > partnerLimit:
			findings = append(findings, fmt.Sprintf("held up for %s: %s", took, e))
		}
	}
	r.t.Logf("steps: %v; the longest of a bystander took %s", steps, longest)
	return findings[:min(len(findings), 5)]
}

func (r *round) history() []event {
	events, err := readHistory(filepath.Join(r.work, historyFile))
	r.colony.Must(err)
	return events
}

func (r *round) start(m *machine, p program, files ...*os.File) *localcluster.Process {
	p.Plan, p.Machine, p.Mount, p.Dir, p.Work = r.plan, m.Name, m.Mount, filepath.Join(m.Mount, roundDir), r.work
	spec, err := json.Marshal(p)
	r.colony.Must(err)
	self, err := os.Executable()
	r.colony.Must(err)
	cmd := m.Command(context.Background(), self)
	cmd.Env = append(os.Environ(), programEnv+"="+string(spec), "GOMAXPROCS=1", "GODEBUG=asyncpreemptoff=1")
	cmd.ExtraFiles = files
	return m.Spawn(cmd, filepath.Join(r.work, "output"))
}

// ends waits for a program, and reports whether it succeeded.
func (r *round) ends(p *localcluster.Process) bool {
	if !p.Exited(endLimit) {
		r.t.Fatalf("a program did not end within %s:\n%s", endLimit, r.lastWords())
	}
	return p.Cmd.ProcessState.Success()
}

func (r *round) must(p *localcluster.Process) {
	if !r.ends(p) {
		r.t.Fatalf("a program failed:\n%s", r.lastWords())
	}
}

// lastWords returns the latest errors in the history, and what the programs have printed.
func (r *round) lastWords() string {
	var text strings.Builder
	failed := slices.DeleteFunc(r.history(), func(e event) bool { return e.Err == "" || e.Missed })
	for _, e := range failed[max(0, len(failed)-5):] {
		fmt.Fprintln(&text, e)
	}
	raw, _ := os.ReadFile(filepath.Join(r.work, "output"))
	return text.String() + string(raw[max(0, len(raw)-1000):])
}
