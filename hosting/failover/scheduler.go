package failover

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
)

// Holder is the label of the ownerships that runners take.
const Holder = "run"

const (
	// presentFor is how long a runner counts as present after a report.
	presentFor = 2 * time.Second
	// forgetAfter is how long the scheduler lists a service that no runner reports on.
	forgetAfter = time.Minute
)

// Owner is who owns a directory. The zero value is nobody.
type Owner struct {
	Node   honeyant.NodeID
	Holder string
	Epoch  uint64
}

// Place is a service's directory.
type Place struct {
	Dir  honeyant.Ino `json:"inode"`
	Path string       `json:"path"` // from the root of the volume
	// Local is its path on the runner's machine, or empty if the runner needs no mount.
	Local string `json:"local,omitempty"`
	// Warning is set by the daemon that finds the directory, if the colony has no fail-over.
	Warning string `json:"warning,omitempty"`
}

// Report is a runner's sign of life.
type Report struct {
	Place
	Node    honeyant.NodeID `json:"node"` // its daemon fills that in
	Running bool            `json:"running"`
	Timeout time.Duration   `json:"timeout_nanoseconds"`
	Listener
	Standing MachineState `json:"standing,omitzero"`
	Stored   Stored       `json:"-"` // the leader fills that in
	// Last is true if the runner ends now. It owns nothing, and takes nothing any more.
	Last bool `json:"last,omitempty"`
}

// Listener is the port of a command, if its runner knows one.
type Listener struct {
	Port    int  `json:"port,omitempty"`
	Answers bool `json:"answers,omitempty"`
	Forward bool `json:"forward,omitempty"` // the daemon may pass connections to it
}

// Verb is what a runner should do.
type Verb string

// The verbs of an Order.
const (
	Wait  Verb = "wait"
	Take  Verb = "take"  // if nobody owns the directory, or its owner's machine is silent
	Force Verb = "force" // take it from a silent runner, even if its machine is alive
	Keep  Verb = "keep"  // the runner's machine owns it
	Leave Verb = "leave" // the same, but stop the command and release it
)

// Order answers a Report.
type Order struct {
	Verb  Verb   `json:"verb"`
	Epoch uint64 `json:"epoch,omitempty"`
	Owner string `json:"owner,omitempty"` // its name, for messages
	// Board is the Epoch of the scheduler.
	Board uint64 `json:"board,omitempty"`
	// Timeout follows from the colony's patience. For this report it replaces a shorter one of the
	// runner. This scheduler and all later ones wait at least that long.
	Timeout time.Duration `json:"timeout_nanoseconds,omitempty"`

	// Placed means that the runner keeps the directory after an exit, until it is told to leave.
	Placed bool  `json:"placed,omitempty"`
	Pause  bool  `json:"pause,omitempty"` // the command must not start again yet
	Check  int64 `json:"check,omitempty"` // names a check of the settings, for which a hand-over waits
	// Stay means that the definition has changed, and that the runner may leave the directory to
	// the next one on its machine.
	Stay bool `json:"stay,omitempty"`
	// Start is Worked or Failed, if the runner's definition has started on its machine.
	Start string `json:"start,omitempty"`
}

// Scheduler knows the runners of one leadership. The zero value is ready. Safe for concurrent use.
type Scheduler struct {
	Epoch uint64 // of the leadership

	mu       sync.Mutex
	services map[honeyant.Ino]*service
	held     map[honeyant.NodeID]int // calls of Hold

	unreached map[honeyant.NodeID]time.Time // since when
}

type service struct {
	board   *Scheduler
	owner   Owner
	learned time.Time // when the scheduler first saw this owner
	ousted  bool      // the last one lost the directory while its command ran
	runners map[honeyant.NodeID]heard
	last    heard         // the latest report
	changed chan struct{} // closed and replaced when the owner changes

	successor honeyant.NodeID // the only one that may force, for a timeout from chosen
	chosen    time.Time
	next      honeyant.NodeID // of a hand-over or a vacancy
	named     time.Time       // when it was chosen for a vacancy
	former    honeyant.NodeID // the owner that has left the vacancy
	resident  honeyant.NodeID // the owner of an application when its definition changed
	leaving   bool            // the owner is to hand over

	gathering time.Time // when the first runner of this definition reported
	checking  time.Time // since when the hand-over waits for a check of the settings
	retry     time.Time // before which the command does not start again
	escaped   time.Time // when it last left an owner that could not be reached

	record  Record
	removed bool      // the record's definition
	defined time.Time // when the scheduler learned of the last change of that
	needed  time.Time // when it last used most of record.Memory
	run     run
	history
}

type heard struct {
	Report
	at    time.Time
	waits int // reports in a row without a command that were told to wait

	version  uint64    // of the definition that it follows
	punctual time.Time // since when it has been present
	ended    bool      // it has sent its last report
}

// present overlooks the end of a runner while the service is defined, since the next one follows.
func (s *service) present(id honeyant.NodeID) bool {
	r, ok := s.runners[id]
	return ok && !(r.ended && s.removed) && time.Since(r.at) < presentFor
}

func (s *service) runs() bool { return s.present(s.owner.Node) && s.runners[s.owner.Node].Running }

// serves is runs, for a command that also answers at its port, if it has one.
func (s *service) serves() bool {
	l := s.runners[s.owner.Node].Listener
	return s.runs() && (l.Port == 0 || l.Answers)
}

// Report notes a runner. The caller began to read the owner from the metadata at asked.
func (b *Scheduler) Report(r Report, owner Owner, asked time.Time) (Verb, Owner) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s, now := b.services[r.Dir], time.Now()
	switch {
	case s == nil && r.Last:
		return Wait, owner
	case s == nil:
		if b.forget(); b.services == nil {
			b.services, b.held = map[honeyant.Ino]*service{}, map[honeyant.NodeID]int{}
		}
		s = &service{owner: owner, learned: now, runners: map[honeyant.NodeID]heard{}, changed: make(chan struct{})}
		s.board, s.record = b, r.Stored.Record.clone()
		b.services[r.Dir] = s
	case owner != s.owner && !asked.Before(s.learned): // an earlier read may be out of date
		s.ousted = owner.Node == 0 && s.runners[s.owner.Node].Running
		s.former = s.owner.Node
		s.owner, s.learned, s.leaving = owner, now, false
		s.run, s.flaw, s.checking, s.retry = run{}, Problem{}, time.Time{}, time.Time{}
		close(s.changed)
		s.changed = make(chan struct{})
		if owner.Node != 0 {
			s.successor, s.next, s.former, s.resident = 0, 0, 0, 0
		}
	}
	waits := s.runners[r.Node].waits
	s.define(r.Stored.Version, asked)
	if r.Last {
		s.noteEnd(r)
		return Wait, s.owner
	}
	s.hear(r)
	s.noteAnswer()
	s.expire()
	verb := s.order(r)
	if verb == Wait && !r.Running {
		s.last.waits = waits + 1
		s.runners[r.Node] = s.last
	}
	return verb, s.owner
}

// noteEnd ignores a late report if the runner of another definition has followed.
func (s *service) noteEnd(r Report) {
	if h, known := s.runners[r.Node]; known && h.Standing.Version == r.Standing.Version {
		h.ended = true
		s.runners[r.Node] = h
	}
}

func (s *service) hear(r Report) {
	if s.removed && !r.Forward && !r.placed() { // honeyant run has taken the place of a stored service
		s.begin(0)
	}
	now := time.Now()
	s.last = heard{Report: r, at: now, version: s.versionOf(r), punctual: now}
	if s.present(r.Node) {
		s.last.punctual = s.runners[r.Node].punctual
	}
	s.runners[r.Node], s.record.Path = s.last, r.Path
	if s.gathering.IsZero() && s.current(r.Node) {
		s.gathering = now
	}
	if r.Node != s.owner.Node {
		return
	}
	if !s.leaving { // it may have come back from a silence
		s.next = 0
	}
	if s.current(r.Node) { // it has stayed through a change
		s.resident = 0
	}
	s.noteRun(r)
	s.noteSettings(r)
	s.escape()
}

func (s *service) order(r Report) Verb {
	active := s.runners[s.owner.Node]
	timeout := max(r.Timeout, active.Timeout)
	switch {
	case s.successor != 0 && time.Since(s.chosen) < timeout:
		if s.successor != r.Node {
			return Wait // also the owner, if it has come back
		}
		return Force
	case s.owner.Node == r.Node && s.leaving && s.checking.IsZero():
		return Leave
	case s.owner.Node == r.Node:
		return Keep
	case s.ousted && time.Since(s.learned) < presentFor:
		return Wait // for that command to be killed, and for whoever is taking the directory by force
	case s.owner.Node == 0 && s.removed && r.placed():
		return Wait // for its own end
	case s.owner.Node == 0 && s.yields(r, timeout):
		return Wait
	case s.owner.Node == 0:
		return Take
	case min(time.Since(s.learned), time.Since(active.at)) < timeout:
		return Wait
	case s.owner.Holder != Holder:
		return Take // such an owner sends no reports
	case s.yields(r, timeout):
		return Wait
	}
	s.successor, s.chosen = r.Node, time.Now()
	return Force
}

func (b *Scheduler) forget() {
	maps.DeleteFunc(b.services, func(_ honeyant.Ino, s *service) bool {
		return time.Since(s.last.at) > forgetAfter+s.last.Timeout && len(s.problems()) == 0
	})
}

// HandOver asks the owner of an epoch to pass the service to a machine, or to any for 0. It does
// nothing if that epoch is over.
func (b *Scheduler) HandOver(dir honeyant.Ino, epoch uint64, to honeyant.NodeID) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.services[dir]
	if s == nil || s.owner.Node == 0 || s.owner.Epoch != epoch || s.leaving && to == 0 {
		return nil
	}
	standby := s.standby()
	if len(standby) == 0 || to != 0 && !slices.Contains(standby, to) {
		why := "no other machine stands by; see `honeyant service ls`, or start the same `honeyant run` on one"
		if to != 0 {
			why = "that machine does not stand by; see `honeyant service ls`, or start the same `honeyant run` there"
		}
		return honeyant.E("", honeyant.Conflict, "", errors.New(why))
	}
	s.move(cmp.Or(to, s.best(standby)))
	if !s.serves() { // else the old machine is the way back
		s.record.Home = s.next
	}
	return nil
}

func (s *service) standby() []honeyant.NodeID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.runners)), func(id honeyant.NodeID) bool {
		return id == s.owner.Node || !s.present(id)
	})
}

// The states of a Service.
const (
	Running  = "running"
	Starting = "starting" // also if it does not answer at its port
	Stopping = "stopping" // for a hand-over
	Silent   = "silent"   // the owner's runner does not report
	Waiting  = "waiting"  // nobody owns the directory
	Ended    = "ended"    // nor does a runner stand by
)

// Service is what the scheduler knows of a directory.
type Service struct {
	Place
	State    string
	Owner    Owner
	Standby  []honeyant.NodeID
	Problems []Problem

	Record  Record
	Proven  bool                      // this run has answered for ProvenAfter
	Untried []honeyant.NodeID         // of Standby
	Free    map[honeyant.NodeID]int64 // their memory, as far as it is known
	Movable bool                      // one of them can be reached, and is likely to run it
}

// List returns the services by path, except those that have ended without a problem.
func (b *Scheduler) List() (all []Service) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.forget()
	for _, s := range b.services {
		one := Service{Place: s.last.Place, State: Starting, Owner: s.owner, Standby: s.standby(), Problems: s.problems()}
		switch {
		case s.owner.Node == 0 && len(one.Standby)+len(one.Problems) == 0:
			continue
		case s.owner.Node == 0 && len(one.Standby) == 0:
			one.State = Ended
		case s.owner.Node == 0:
			one.State = Waiting
		case !s.present(s.owner.Node) && !s.awaitsNextRunner():
			one.State = Silent
		case s.leaving && s.checking.IsZero():
			one.State = Stopping
		case s.serves():
			one.State = Running
		}
		s.describeStandby(&one)
		all = append(all, one)
	}
	slices.SortFunc(all, func(a, b Service) int { return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Dir, b.Dir)) })
	return all
}

func (s *service) describeStandby(one *Service) {
	if s.removed {
		return
	}
	one.Record, one.Free = s.record.clone(), map[honeyant.NodeID]int64{}
	_, started := s.record.Starts[s.owner.Node]
	one.Proven = one.State == Running && s.servedFor(ProvenAfter) && started && !s.failed(s.owner.Node)
	one.Movable = len(s.refuges()) > 0
	for _, id := range one.Standby {
		if !s.tried(id) {
			one.Untried = append(one.Untried, id)
		}
		if free, known := s.free(id); known {
			one.Free[id] = max(0, free)
		}
	}
}
