package maintenance

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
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

// maxMoveRest bounds how long a rest between moves can delay a repair.
const maxMoveRest = 10 * time.Second

// restAfterMoves gives the moves for a drain, a zone or a policy the pace of the job balance. A
// change of the machines ends the rest, because copies may be missing then.
func (h *healer) restAfterMoves(ctx context.Context, worked time.Duration) error {
	for began := time.Now(); shapeOf(h.s.o.Map()) == h.shape; {
		left := min(time.Duration(h.s.balancePace()*float64(worked)), maxMoveRest) - time.Since(began)
		if left <= 0 {
			break
		}
		if err := wait.For(ctx, min(left, time.Second)); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) balancePace() float64 {
	for _, job := range s.group.List() {
		if job.Name == "balance" {
			return job.Pace
		}
	}
	return 0
}
