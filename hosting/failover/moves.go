// This file moves a running service when a person asks, or when other machines cannot connect to
// its owner. A server that answers is not stopped while its settings would keep the next from
// starting. Late reports alone cause no move.

package failover

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

const (
	// checkDeadline is how long a hand-over waits for the check of the settings.
	checkDeadline = 45 * time.Second
	// An owner that cannot be reached is a problem after unreachedShownAfter, and hands over after
	// unreachedFor. A service makes one such move in escapeEvery.
	unreachedShownAfter = 10 * time.Second
	unreachedFor        = 20 * time.Second
	escapeEvery         = 10 * time.Minute
)

// SetUnreached takes the machines to which some other cannot connect.
func (b *Scheduler) SetUnreached(machines []honeyant.NodeID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	since := map[honeyant.NodeID]time.Time{}
	for _, id := range machines {
		since[id] = time.Now()
		if before, known := b.unreached[id]; known {
			since[id] = before
		}
	}
	b.unreached = since
}

// unreached reports whether connections to the service would not arrive at a machine.
func (s *service) unreached(id honeyant.NodeID) bool {
	_, closed := s.board.unreached[id]
	return closed && s.runners[id].Forward && s.runners[id].Port != 0
}

func (s *service) ownerUnreachedFor(d time.Duration) bool {
	return s.runs() && s.unreached(s.owner.Node) && time.Since(s.board.unreached[s.owner.Node]) >= d
}

// refuges returns the stand-bys that are likely to do better than an owner that cannot be reached.
func (s *service) refuges() []honeyant.NodeID {
	return slices.DeleteFunc(s.standby(), func(id honeyant.NodeID) bool { return s.unreached(id) || s.suspect(id) || !s.fits(id) })
}

// escape follows the owner's reports.
func (s *service) escape() {
	busy := time.Since(s.runners[s.owner.Node].punctual) < unreachedFor
	if s.leaving || busy || !s.ownerUnreachedFor(unreachedFor) || time.Since(s.escaped) < escapeEvery || s.flaw.Count > 0 {
		return
	}
	if refuges := s.refuges(); len(refuges) > 0 {
		s.escaped = time.Now()
		s.move(s.best(refuges))
	}
}

func (s *service) move(to honeyant.NodeID) {
	if !s.leaving && s.runners[s.owner.Node].Standing.Checks {
		s.checking = time.Now()
	}
	s.leaving, s.next = true, to
}

// noteSettings follows the owner's reports. It lets a hand-over go on, or calls it off.
func (s *service) noteSettings(r Report) {
	flaw := r.Standing.Flaw
	checked := !s.checking.IsZero() && r.Standing.Checked == s.checking.UnixNano()
	switch {
	case flaw.Text == "" || !r.Running:
		s.flaw = Problem{}
	case checked || s.flaw.Count == 0:
		s.flaw = s.ownersProblem(Settings, flaw.Text, time.Now())
		s.flaw.Do = flaw.Do
	}
	if checked && s.flaw.Count > 0 {
		s.leaving, s.next = false, 0
	}
	if checked || !r.Running || time.Since(s.checking) >= checkDeadline {
		s.checking = time.Time{}
	}
}

func (s *service) ownersProblem(kind, cause string, at time.Time) Problem {
	return single(End{Node: s.owner.Node, Epoch: s.owner.Epoch, Kind: kind, Cause: cause, At: at})
}
