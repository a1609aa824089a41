package maintenance

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

// throttledRest is the scrub's pause after a full chunk on a throttled machine. Its pace
// multiplies that.
const throttledRest = 200 * time.Millisecond

// throttled returns the stores on machines that have spent their processor or disk credits. It
// returns none if no other machine could do their work.
func (s *Service) throttled(m *honeyant.Map) (stores []honeyant.StoreID) {
	if s.o.Throttled == nil {
		return nil
	}
	nodes, others := s.o.Throttled(), false
	for _, st := range m.Stores {
		if slices.Contains(nodes, st.Node) {
			stores = append(stores, st.ID)
		} else if !others {
			others = !st.IsBucket() && !st.Far && m.StoreUp(st.ID)
		}
	}
	if !others {
		return nil
	}
	return stores
}

// rested returns the replicas on machines that are not throttled, if that leaves a choice.
func (s *Service) rested(m *honeyant.Map, sources []honeyant.Replica) []honeyant.Replica {
	throttled := s.throttled(m)
	spare := func(r honeyant.Replica) bool { return slices.Contains(throttled, r.Store) }
	if !slices.ContainsFunc(sources, spare) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(sources), func(r honeyant.Replica) bool { return spare(r) || m.IsBucket(r.Store) || inFarZone(m, r.Store) })
}

// maxMoveRest bounds a rest, so that one slow move cannot stop the others.
const maxMoveRest = time.Minute

// moveRest gives the moves for a drain, a zone or a policy the pace of the job balance. It holds up
// no repair.
type moveRest struct {
	began, ended time.Time // the last slice of moves
	copied       bool      // drops alone need no rest
}

func (r *moveRest) lasts(pace float64) bool {
	return r.copied && time.Since(r.ended) < min(time.Duration(pace*float64(r.ended.Sub(r.began))), maxMoveRest)
}

func (s *Service) paceOf(name string) float64 {
	for _, job := range s.group.List() {
		if job.Name == name {
			return job.Pace
		}
	}
	return 0
}
