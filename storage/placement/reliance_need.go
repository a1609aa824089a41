package placement

import (
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
)

// Need says why the colony cannot do without a machine, given that those in away may vanish too.
// It returns "" if it can: then no file and no quorum depends on them, and new files will not.
func (s *Reliance) Need(id honeyant.NodeID, away []honeyant.NodeID) string {
	gone := append(slices.Clone(away), id)
	if !s.Counted {
		return "the copies are still being counted"
	}
	if !s.keepsQuorum(gone) {
		return "too few metadata voters would be left"
	}
	for _, d := range s.Data {
		if slices.Contains(d.On, id) && outside(d.Safe, gone) == 0 {
			return "some files would have no copy left"
		}
	}
	for _, p := range s.Policies {
		if !slices.Contains(p.Open, id) {
			continue
		}
		if outside(p.Open, gone) < p.Floor {
			return fmt.Sprintf("too few machines with room would be left for %s", p.Files)
		}
		if s.mayWriteTo(p, gone) >= min(p.Copies, len(p.Open)) {
			return fmt.Sprintf("new data of %s could have no copy elsewhere", p.Files)
		}
	}
	return ""
}

// keepsQuorum counts a learner as a voter that does not help, since it is about to become one. The
// mirror of a single voter is not.
func (s *Reliance) keepsQuorum(gone []honeyant.NodeID) bool {
	voters, learners, left := 0, 0, 0
	for _, m := range s.Members {
		switch m.Role {
		case honeyant.RoleLearner:
			learners++
		case honeyant.RoleVoter:
			voters++
			if m.Fit && !slices.Contains(gone, m.ID) {
				left++
			}
		}
	}
	if voters == 1 && learners == 1 {
		learners = 0
	}
	return left > (voters+learners)/2
}

// mayWriteTo counts the machines in gone that may get new copies. One that is down may be back at
// any moment.
func (s *Reliance) mayWriteTo(p ReliancePolicy, gone []honeyant.NodeID) (count int) {
	for _, m := range s.Members {
		if m.State != honeyant.NodeOut && slices.Contains(gone, m.ID) && slices.Contains(p.Holders, m.ID) {
			count++
		}
	}
	return count
}

// HasSingleCopies reports whether a machine has or gets data for which one copy is asked. Only a
// drain of its stores ends that.
func (s *Reliance) HasSingleCopies(id honeyant.NodeID) bool {
	has := func(d RelianceData) bool { return d.Single && slices.Equal(d.Safe, []honeyant.NodeID{id}) }
	gets := func(p ReliancePolicy) bool { return p.Single && slices.Contains(p.Open, id) }
	return slices.ContainsFunc(s.Data, has) || slices.ContainsFunc(s.Policies, gets)
}

// CanEmpty reports whether the machines that are not away have room for a machine's data, and
// every policy allows one of them.
func (s *Reliance) CanEmpty(m RelianceMember, away []honeyant.NodeID) bool {
	gone := append(slices.Clone(away), m.ID)
	for _, p := range s.Policies {
		if slices.Contains(p.Holders, m.ID) && outside(p.Open, gone) < p.Floor {
			return false
		}
	}
	room := int64(0)
	for _, other := range s.Members {
		if other.Fit && !other.Draining && !slices.Contains(gone, other.ID) {
			room += other.Available
		}
	}
	return room > m.Used
}

func outside(ids, gone []honeyant.NodeID) (count int) {
	for _, id := range ids {
		if !slices.Contains(gone, id) {
			count++
		}
	}
	return count
}
