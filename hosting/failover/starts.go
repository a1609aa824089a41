// This file records how a service's last start went on each machine, also for later leaders. Only
// starts under the present definition count, for or against a machine.

package failover

import (
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

const (
	// ProvenAfter is how long a command must answer for its start to have worked.
	ProvenAfter = 10 * time.Second
	// shrinkAfter is how long a service must use far less memory for its need to fall.
	shrinkAfter = 10 * time.Minute
	// causeBytes keeps a Record within the registry's limit.
	causeBytes = 200
)

// The values of Order.Start.
const (
	Worked = "worked"
	Failed = "failed"
)

// Record is what outlasts a leader.
type Record struct {
	Path    string                    `json:"path"`              // as in Place
	Version uint64                    `json:"version,omitempty"` // of the definition; 0: it has none
	Starts  map[honeyant.NodeID]Start `json:"starts,omitempty"`  // the last on each machine
	// Round has the machines on which it has failed since it last ran steadily. When all have had
	// their try, it stays at Home: where it last worked, or where a person has sent it.
	Round  []honeyant.NodeID `json:"round,omitempty"`
	Home   honeyant.NodeID   `json:"home,omitempty"`
	Memory int64             `json:"memory_bytes,omitempty"` // that it needs
}

// Start is how a start went. The zero value is one that has worked.
type Start struct {
	Failure string `json:"failure,omitempty"` // a clause for people
	Epoch   uint64 `json:"epoch,omitempty"`
}

func (r Record) clone() Record {
	r.Starts, r.Round = maps.Clone(r.Starts), slices.Clone(r.Round)
	return r
}

// Stored is what the leader has read of a service.
type Stored struct {
	Version uint64 // of the definition; 0: there is none
	Record  Record // needed only if the scheduler does not know the directory
	// Anywhere lets the first runner have it, without a wait for the others. It is needed only
	// while the directory is Vacant.
	Anywhere bool
}

// run is the owner's present or last run of the command.
type run struct {
	began, serving time.Time // zero while it does not run, or does not answer
	answered       bool
	mute           bool // its first answer is overdue
}

// define follows the definition, as it was read from asked on.
func (s *service) define(version uint64, asked time.Time) {
	if asked.Before(s.defined) {
		return
	}
	removed := version == 0 && s.record.Version != 0
	if removed == s.removed && (removed || version == s.record.Version) {
		return
	}
	s.removed, s.defined = removed, time.Now()
	s.history, s.retry = history{}, time.Time{}
	s.noteResident()
	if !removed { // else the record stays until the directory is released
		s.begin(version)
	}
}

// begin forgets the starts. The need of memory is still the best guess.
func (s *service) begin(version uint64) {
	s.record = Record{Path: s.record.Path, Version: version, Memory: s.record.Memory}
	s.removed, s.run, s.gathering = false, run{}, time.Time{}
}

// versionOf returns the definition that a runner follows. One that does not tell has the version
// under which it was last seen without a command.
func (s *service) versionOf(r Report) uint64 {
	before, known := s.runners[r.Node]
	switch {
	case r.Standing.Version != 0:
		return r.Standing.Version
	case known && r.Running:
		return before.version
	}
	return s.record.Version
}

func (s *service) current(id honeyant.NodeID) bool {
	return !s.removed && s.runners[id].version == s.record.Version
}

func (s *service) failed(id honeyant.NodeID) bool { return s.record.Starts[id].Failure != "" }

// tried reports whether a start or a trial has shown what the machine makes of the service.
func (s *service) tried(id honeyant.NodeID) bool {
	_, started := s.record.Starts[id]
	return s.current(id) && (started || s.runners[id].Standing.Tried)
}

func (s *service) servedFor(d time.Duration) bool {
	return s.serves() && !s.run.serving.IsZero() && time.Since(s.run.serving) >= d
}

// noteRun follows the owner's reports.
func (s *service) noteRun(r Report) {
	if !r.Running || !s.current(r.Node) {
		s.run.began, s.run.serving = time.Time{}, time.Time{}
		return
	}
	if s.run.began.IsZero() {
		s.run = run{began: time.Now()}
	}
	switch {
	case !s.serves():
		s.run.serving = time.Time{}
	case s.run.serving.IsZero():
		s.run.serving, s.run.answered = time.Now(), true
	}
	s.run.mute = !s.run.answered && time.Since(s.run.began) >= hangShownAfter
	if s.run.mute {
		s.noteFailure(End{Node: r.Node, Epoch: s.owner.Epoch, Cause: "it did not answer at " + Address(r.Port)})
	}
	if s.servedFor(ProvenAfter) && !s.leaving {
		s.record.Home = r.Node
	}
	if s.servedFor(ProvenAfter) {
		s.noteStart(r.Node, Start{})
	}
	if s.servedFor(steadyAfter) {
		s.record.Round = nil
	}
	s.noteMemory(r.Standing.Used)
}

func (s *service) noteStart(id honeyant.NodeID, how Start) {
	if s.record.Starts == nil {
		s.record.Starts = map[honeyant.NodeID]Start{}
	}
	s.record.Starts[id] = how
}

// noteFailure keeps the first cause of an epoch, so that a command in a loop costs no commits.
func (s *service) noteFailure(e End) {
	again := slices.Contains(s.record.Round, e.Node)
	if !again {
		s.record.Round = append(s.record.Round, e.Node)
	}
	if !again || !s.failed(e.Node) || s.record.Starts[e.Node].Epoch != e.Epoch {
		s.noteStart(e.Node, Start{Failure: e.Cause[:min(len(e.Cause), causeBytes)], Epoch: e.Epoch})
	}
}

// noteMemory keeps an eighth to spare, which also makes changes rare.
func (s *service) noteMemory(used int64) {
	if used == 0 || used > s.record.Memory*2/3 || s.needed.IsZero() {
		s.needed = time.Now()
	}
	if used > s.record.Memory || time.Since(s.needed) >= shrinkAfter {
		s.record.Memory = used + used/8
	}
}

// Knows reports whether the scheduler has a directory's Record.
func (b *Scheduler) Knows(dir honeyant.Ino) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.services[dir] != nil
}

// Vacant reports whether the scheduler knows of no owner of a directory.
func (b *Scheduler) Vacant(dir honeyant.Ino) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.services[dir] == nil || b.services[dir].owner.Node == 0
}

// Records returns those of all directories that it knows, but for removed services.
func (b *Scheduler) Records() map[honeyant.Ino]Record {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := map[honeyant.Ino]Record{}
	for dir, s := range b.services {
		if !s.removed {
			all[dir] = s.record.clone()
		}
	}
	return all
}

// Define tells the scheduler of a definition without a report, as Stored does with one.
func (b *Scheduler) Define(dir honeyant.Ino, version uint64, asked time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if s := b.services[dir]; s != nil {
		s.define(version, asked)
	}
}

// Quiet reports whether no runner has reported on a directory for d.
func (b *Scheduler) Quiet(dir honeyant.Ino, d time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.services[dir]
	return s == nil || time.Since(s.last.at) >= d
}

// Drop forgets a directory. That is safe: with a later report, the wait for the owner begins anew.
func (b *Scheduler) Drop(dir honeyant.Ino) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.services, dir)
}
