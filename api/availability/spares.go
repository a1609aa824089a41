// This file counts the machines that could take a service over. A machine counts if it has shown
// that it can run the service, and has memory for it beside all other services that would move
// there. The count holds for any failures, and any order of moves.

package availability

import (
	"cmp"
	"math"
	"slices"
)

// The marks of a machine that stands by, and does not count.
const (
	Failed   = "failed"
	NoMemory = "no memory"
	Untried  = "untried"
	Unfit    = "unfit"
)

// Mark says what the board of fail-over has against a stand-by, or is "".
func (r *Run) Mark(machine string) string {
	_, failed := r.Failed[machine]
	switch {
	case failed:
		return Failed
	case r.LacksMemory(machine):
		return NoMemory
	case slices.Contains(r.Untried, machine):
		return Untried
	}
	return ""
}

// LacksMemory reports whether the service would not fit on a stand-by, even if it moved alone.
func (r *Run) LacksMemory(machine string) bool {
	free, known := r.Free[machine]
	return known && free < r.Memory
}

// mark adds what the leader knows of the machine itself.
func (s *Service) mark(m *Machine) string {
	switch {
	case names(s.Doubted, m):
		return Failed
	case !m.Fit, s.cutOff(m):
		return Unfit
	}
	return s.Mark(m.ID)
}

func (c *Colony) addRunners(s *Service) {
	s.marks = map[string]string{}
	for i := range c.Machines {
		m := &c.Machines[i]
		standsBy := slices.Contains(s.Standby, m.ID)
		if standsBy || s.runsOn(m.ID) {
			s.runners = append(s.runners, m)
		}
		if mark := s.mark(m); standsBy && mark != "" {
			s.marks[cmp.Or(m.Name, m.ID)] = mark
		}
	}
}

// countSpares works out how many machines a service that is served can lose.
func (c *Colony) countSpares(s *Service) {
	for i := range c.Machines {
		m := &c.Machines[i]
		switch mark := s.mark(m); {
		case s.runsOn(m.ID):
			if m.Fit && !s.cutOff(m) && !names(s.Tally.Exiting, m) {
				s.steady++
			}
		case !slices.Contains(s.Standby, m.ID), slices.Contains(s.Untried, m.ID):
		case mark == "", mark == NoMemory: // fits judges the memory
			s.Spares = append(s.Spares, m.ID)
		}
	}
	most := s.steady + len(s.Spares) - 1
	if s.Flawed || len(s.LocalData)+len(s.Faults) > 0 {
		return
	}
	s.CanLose = max(0, s.steady-1) // a copy that serves has its memory already
	for more := 0; s.CanLose < most && c.fits(s, more); more++ {
		s.CanLose++
	}
	s.Cramped = most > 0 && s.CanLose == 0
}

// fits reports whether a service finds memory after the loss of its machine and of so many more. It
// does if the other services that move are too small to crowd it out of every spare that is left.
func (c *Colony) fits(s *Service, more int) bool {
	rivals, smallest := c.rivals(s, more)
	var crowds []int64 // the least that they must put on each spare
	for _, id := range s.Spares {
		free, known := s.Free[id]
		switch {
		case !known:
			crowds = append(crowds, rivals+1)
		case free < s.Memory:
			crowds = append(crowds, 0)
		default:
			crowds = append(crowds, max(free-s.Memory+1, smallest))
		}
	}
	slices.Sort(crowds)
	return sum(crowds[:len(crowds)-more]) > rivals
}

// rivals returns the most memory that the other services on those machines need together, and the
// least that one of them does.
func (c *Colony) rivals(s *Service, more int) (total, smallest int64) {
	smallest = math.MaxInt64
	loads := make([]int64, len(c.Machines))
	for _, other := range c.Services {
		for at := range c.Machines {
			switch id := c.Machines[at].ID; {
			case other.Name == s.Name, other.Memory == 0, !other.movesFrom(id), !s.runsOn(id) && more == 0:
				continue
			case s.runsOn(id):
				total += other.Memory
			default:
				loads[at] += other.Memory
			}
			smallest = min(smallest, other.Memory)
		}
	}
	slices.Sort(loads)
	total += sum(loads[len(loads)-more:])
	return total, min(smallest, total)
}

func sum(all []int64) (total int64) {
	for _, one := range all {
		total += one
	}
	return total
}
