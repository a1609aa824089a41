// This file ranks machines for a start, a fail-over or a hand-over. It excludes none: the worst
// gets the service if no other wants it. A chosen machine that does not take it delays the others
// by one timeout.

package failover

import (
	"cmp"
	"path"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// gatherTime is how long the first runner of a definition waits for the others.
	gatherTime = 1500 * time.Millisecond
	// returnTime is how long an application waits for its machine's next runner.
	returnTime = 5 * time.Second
	// guessedMemory is the need of a new service. It spreads those that start together.
	guessedMemory = 32 << 20
	// The pause before a command starts again on the same machine doubles with each exit.
	firstPause   = time.Second
	longestPause = 30 * time.Second
)

// MachineState is what the runner of a stored service knows of its machine.
type MachineState struct {
	Version uint64 `json:"version"`           // of the definition that it follows
	Tried   bool   `json:"tried,omitempty"`   // see spec.ServiceReport
	Doubted bool   `json:"doubted,omitempty"` // a trial has failed

	Free int64 `json:"free_bytes,omitempty"` // the machine's memory; 0: unknown
	Used int64 `json:"used_bytes,omitempty"` // by the service, at the same moment

	Checks  bool         `json:"checks,omitempty"`  // it can check the service's settings
	Checked int64        `json:"checked,omitempty"` // the last Order.Check that it has done
	Flaw    spec.Problem `json:"flaw,omitzero"`     // why the service would not start again
}

// placed reports whether a runner leaves it to the scheduler where the command starts.
func (r Report) placed() bool { return r.Standing.Version != 0 }

func (s *service) need() int64 { return cmp.Or(s.record.Memory, guessedMemory) }

// free returns the memory that a machine has for s. Services that are on their way there, or still
// grow, have their share taken off.
func (s *service) free(id honeyant.NodeID) (bytes int64, known bool) {
	bytes = s.runners[id].Standing.Free
	if bytes == 0 {
		return 0, false
	}
	var promised int64
	for _, other := range s.board.services {
		r := other.runners[id]
		if other != s && r.placed() && other.present(id) && cmp.Or(other.next, other.owner.Node) == id {
			promised += max(0, other.need()-r.Standing.Used)
			bytes = min(bytes, cmp.Or(r.Standing.Free, bytes)) // it may have looked later
		}
	}
	return bytes - promised, true
}

func (s *service) fits(id honeyant.NodeID) bool {
	free, known := s.free(id)
	return !known || free >= s.record.Memory
}

func (s *service) suspect(id honeyant.NodeID) bool {
	return s.failed(id) || s.runners[id].Standing.Doubted
}

// drawbacks has a bit for each reason against a machine, and a higher one for a graver reason.
func (s *service) drawbacks(id honeyant.NodeID) (bits int) {
	spent, owns := slices.Contains(s.record.Round, id), id == s.owner.Node
	for _, has := range []bool{
		!s.current(id),
		id == s.former && time.Since(s.learned) < presentFor, // its runner may be ending
		spent,
		s.unreached(id),
		spent && id != s.record.Home,
		spent && !owns,
		s.suspect(id),
		!owns && !s.fits(id),
		!s.tried(id),
		owns,
	} {
		bits <<= 1
		if has {
			bits++
		}
	}
	return bits
}

// best needs at least one machine.
func (s *service) best(machines []honeyant.NodeID) honeyant.NodeID {
	return slices.MinFunc(machines, func(a, b honeyant.NodeID) int {
		freeA, _ := s.free(a)
		freeB, _ := s.free(b)
		return cmp.Or(s.drawbacks(a)-s.drawbacks(b), cmp.Compare(freeB, freeA), cmp.Compare(a, b))
	})
}

// stays reports whether the owner keeps the directory while a runner of the new definition starts
// there. A release of the directory would fence the files that other programs have open in it.
func (s *service) stays() bool {
	return s.runners[s.owner.Node].placed() && !s.current(s.owner.Node) && !s.removed && !s.leaving
}

// awaitsNextRunner ends when a stand-by may take over, as from any silent owner.
func (s *service) awaitsNextRunner() bool {
	last := s.runners[s.owner.Node]
	return s.stays() && !last.Running && time.Since(last.at) < last.Timeout
}

// noteResident keeps an application's next release on its machine if the runner does not stay, as
// one of 0.7.0. Only that machine has the files in its cache and the new images.
func (s *service) noteResident() {
	s.resident = 0
	if path.Dir(s.record.Path) == spec.AppsDir && !s.removed {
		s.resident = cmp.Or(s.owner.Node, s.former)
	}
}

func (s *service) awaitsResident() bool {
	return s.resident != 0 && s.owner.Node == 0 && time.Since(s.learned) < returnTime && !s.unreached(s.resident)
}

// yields reports whether a stand-by must leave a vacant service to another.
func (s *service) yields(r Report, timeout time.Duration) bool {
	if s.awaitsResident() {
		return r.Node != s.resident || !s.current(r.Node)
	}
	if s.owner.Node == 0 && r.Node == s.resident && s.current(r.Node) && !s.unreached(r.Node) {
		return false // after a long pause
	}
	if r.placed() && !r.Stored.Anywhere && time.Since(s.gathering) < gatherTime {
		return true
	}
	if !s.present(s.next) {
		best := s.best(s.standby())
		if !r.placed() && s.drawbacks(best) == s.drawbacks(r.Node) {
			best = r.Node // nothing is known of its memory, and it is here now
		}
		s.next, s.named = best, time.Now()
	}
	return s.next != r.Node && min(time.Since(s.named), time.Since(s.learned)) < timeout
}

// placeAgain decides where the command starts after its end on the owner's machine.
func (s *service) placeAgain() {
	best := s.best(append(s.standby(), s.owner.Node))
	if best != s.owner.Node {
		s.leaving, s.next = true, best
		return
	}
	s.retry = time.Now().Add(wait.Nth(s.exits.Count-1, firstPause, longestPause))
}

// Advise completes the order for a runner that has told its Standing.
func (b *Scheduler) Advise(r Report, o *Order) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.services[r.Dir]
	if s == nil || !r.placed() {
		return
	}
	o.Placed = true
	if _, started := s.record.Starts[r.Node]; started && r.Standing.Version == s.record.Version {
		o.Start = Worked
		if s.failed(r.Node) {
			o.Start = Failed
		}
	}
	if o.Verb == Keep {
		o.Pause = time.Now().Before(s.retry)
		o.Stay = s.stays()
	}
	if o.Verb == Keep && s.leaving && !s.checking.IsZero() {
		o.Check = s.checking.UnixNano()
	}
}
