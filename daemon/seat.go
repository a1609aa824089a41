package daemon

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/internal/worker"
)

// A change of leader pauses all machines for some round trips, so it must pay.
const (
	seatEvery   = 10 * time.Second
	seatChanges = 3 // fewer in a round are no reason to move
	seatRounds  = 3 // in a row that must favour the same voter
	// seatGain is the least saving for each change. It must also be a quarter of the present time.
	seatGain = 10 * time.Millisecond
	seatWait = 10 * time.Second // for the handover
)

// leaderSeat hands the leadership to the voter at which changes would commit soonest. Within one
// data center it never acts.
type leaderSeat struct {
	self     honeyant.NodeID
	log      *slog.Logger
	writers  func() map[honeyant.NodeID]int // changes since the last call
	tracked  func() *honeyant.Map
	measure  func(ctx context.Context, from honeyant.NodeID, to []honeyant.NodeID) roundTrips
	fitness  func(ctx context.Context, fresh bool) map[honeyant.NodeID]health.Verdict
	handOver func(context.Context, honeyant.NodeID) error

	favoured honeyant.NodeID
	rounds   int // in a row that favoured it
}

func (s *leaderSeat) step(ctx context.Context, _ *worker.Pace) (bool, error) {
	best := s.better(ctx)
	if best != s.favoured {
		s.favoured, s.rounds = best, 0
	}
	if s.rounds++; best == 0 || s.rounds < seatRounds {
		return false, nil
	}
	if v, judged := s.fitness(ctx, true)[best]; !judged || v.Word() != "fit" || v.Tight {
		return false, nil
	}
	s.rounds = 0
	s.log.Info("handing the leadership to a machine nearer to the writers", "node", best)
	ctx, cancel := context.WithTimeout(ctx, seatWait)
	defer cancel()
	return false, s.handOver(ctx, best)
}

// better returns the voter that would have served the recent changes clearly sooner, or 0.
func (s *leaderSeat) better(ctx context.Context) (best honeyant.NodeID) {
	layout := seating{writers: s.writers()}
	if m := s.tracked(); m != nil {
		for _, one := range m.Nodes {
			if one.Role == honeyant.RoleVoter {
				layout.voters = append(layout.voters, one.ID)
			}
		}
	}
	if len(layout.voters) < 3 || layout.changes() < seatChanges {
		return 0
	}
	layout.times = s.survey(ctx, &layout)
	now, ok := layout.commitTime(s.self)
	if !ok {
		return 0
	}
	least := now - max(seatGain, now/4)
	for _, id := range layout.voters {
		if took, ok := layout.commitTime(id); ok && took <= least {
			best, least = id, took-1
		}
	}
	return best
}

// survey measures from each writer and voter to the voters. It returns nil if all are near.
func (s *leaderSeat) survey(ctx context.Context, l *seating) map[honeyant.NodeID]roundTrips {
	nodes := slices.AppendSeq(slices.Clone(l.voters), maps.Keys(l.writers))
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)
	own := slices.Collect(maps.Values(s.measure(ctx, s.self, nodes)))
	if !slices.ContainsFunc(own, func(d time.Duration) bool { return d >= seatGain/2 }) {
		return nil
	}
	times := map[honeyant.NodeID]roundTrips{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, id := range nodes {
		all.Go(func() {
			found := s.measure(ctx, id, l.voters)
			mu.Lock()
			defer mu.Unlock()
			times[id] = found
		})
	}
	all.Wait()
	return times
}

// seating is who writes, who votes, and how far apart they are.
type seating struct {
	writers map[honeyant.NodeID]int
	voters  []honeyant.NodeID
	times   map[honeyant.NodeID]roundTrips
}

func (l *seating) changes() (sum int) {
	for _, n := range l.writers {
		sum += n
	}
	return sum
}

// commitTime returns the mean time of a change under a leader: the writer's round trip to it, and
// its own to a majority. ok is false if one of these is unknown.
func (l *seating) commitTime(leader honeyant.NodeID) (mean time.Duration, ok bool) {
	toVoters := slices.Sorted(maps.Values(l.times[leader])) // the first is to itself
	if len(toVoters) <= len(l.voters)/2 {
		return 0, false
	}
	var sum time.Duration
	for id, n := range l.writers {
		took, ok := l.times[id][leader]
		if !ok {
			return 0, false
		}
		sum += time.Duration(n) * took
	}
	return sum/time.Duration(l.changes()) + toVoters[len(l.voters)/2], true
}
