package daemon

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/meta/raft"
	"github.com/honeyant/honeyant/storage/backup"
)

// stage plays the leader of package meta, the tracker and consensus for a leadership of node 1.
type stage struct {
	m         *honeyant.Map
	epoch     atomic.Uint64
	opened    chan struct{}
	tracked   atomic.Uint64 // the epoch that the tracker leads in
	successor atomic.Uint32
	reports   map[honeyant.NodeID]health.Report
}

type stageLeader struct{ *stage }

func (stageLeader) Lead(ctx context.Context, _ uint64) error { <-ctx.Done(); return nil }

func (s *stage) Epoch() (uint64, bool)                        { return s.epoch.Load(), s.epoch.Load() != 0 }
func (s *stage) EpochOpened() <-chan struct{}                 { return s.opened }
func (s *stage) Lead(epoch uint64)                            { s.tracked.Store(epoch) }
func (s *stage) Resign()                                      { s.tracked.Store(0) }
func (s *stage) Map() *honeyant.Map                           { return s.m }
func (s *stage) SetUseless(map[honeyant.NodeID]time.Duration) {}
func (s *stage) Stats() raft.Stats                            { return raft.Stats{} }
func (s *stage) StepAside(uint64)                             {}
func (s *stage) TransferLeadership(context.Context) error     { return nil }

func (s *stage) HandOver(_ context.Context, to honeyant.NodeID) error {
	s.successor.Store(uint32(to))
	return nil
}

func (s *stage) Reports() (list []cluster.NodeReport) {
	for _, one := range s.m.Nodes {
		list = append(list, cluster.NodeReport{Node: one.ID, Heard: true})
	}
	return list
}

func (s *stage) Members() (list []raft.Member, _ error) {
	for _, one := range s.m.Nodes {
		list = append(list, raft.Member{Node: one.ID, Role: one.Role, Healthy: true, CaughtUp: true})
	}
	return list, nil
}

func (s *stage) examine(_ context.Context, id honeyant.NodeID, connect []honeyant.NodeID) (examCall, error) {
	return examCall{Report: s.reports[id], Reached: slices.Repeat([]bool{true}, len(connect))}, nil
}

func newStage(t *testing.T) (*stage, *leadership) {
	s := &stage{m: colonyOf("v", "v", "v"), opened: make(chan struct{})}
	l := &leadership{ctx: t.Context(), log: discard, leader: stageLeader{s}, tracker: s, quorum: s, vet: func(context.Context) {},
		exams: examinerNeeds{self: 1, nodeCtx: t.Context(), logger: discard, tracker: s, quorum: s, examine: s.examine}}
	t.Cleanup(l.end)
	return s, l
}

func TestEachEpochHasItsOwnJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := newStage(t)
		prepared := error(honeyant.Unavailable)
		l.prepare = func(context.Context) error { return prepared }
		l.hire = func(context.Context) (staff, error) { return staff{backup: new(backup.Maker)}, nil }
		next := func() *backup.Maker {
			s.opened <- struct{}{}
			synctest.Wait()
			maker, _ := l.Backups()
			return maker
		}
		l.begin(1)
		if s.epoch.Store(5); next() != nil || s.tracked.Load() != 0 {
			t.Error("jobs run before the epoch is prepared")
		}
		prepared = nil
		first := next()
		if first == nil || next() != first || s.tracked.Load() != 5 {
			t.Error("the jobs do not last for the epoch")
		}
		if s.epoch.Store(9); next() == first || s.tracked.Load() != 9 {
			t.Error("the jobs outlast their epoch")
		}
		l.end()
		if _, there := l.Backups(); there || s.tracked.Load() != 0 || l.Fitness(t.Context(), false) != nil {
			t.Error("something outlasts the leadership")
		}
	})
}

func TestUnfitLeaderHandsOverToAFitVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := newStage(t)
		failed := health.Report{Disks: []health.Disk{{Metadata: true, Error: "input/output error"}}}
		s.reports = map[honeyant.NodeID]health.Report{1: failed, 2: {Disks: []health.Disk{{Metadata: true, Full: true}}}}
		l.begin(1)
		time.Sleep(2 * examTick)
		if found := l.Fitness(t.Context(), false); s.successor.Load() != 3 || found[2].Fault != health.DiskFull || found[3].Unfit() {
			t.Errorf("handed over to node %d; verdicts: %+v", s.successor.Load(), found)
		}
	})
}
