package clustertest_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/clustertest"
	"github.com/honeyant/honeyant/internal/hosting/failover"
	"github.com/honeyant/honeyant/internal/records/registry"
)

// redefine stores the definition again, and ends all runners. Those of the stand-bys come back.
// It returns what starts the next runner on the first machine.
func (s *oneService) redefine(replaced bool) (next func()) {
	s.define(forwardedService)
	version := s.stored(1, registry.Services)[0].Version
	for id := range honeyant.NodeID(3) {
		s.runners[id+1].replaced.Store(replaced)
		s.runners[id+1].stop()
	}
	for id, m := range s.machines {
		s.machines[id] = &fakeCandidate{version: version, free: m.free}
	}
	s.run(2)
	s.run(3)
	return func() { s.run(1) }
}

func (s *oneService) stopAll() {
	for _, r := range s.runners {
		r.stop()
	}
}

func TestServiceKeepsItsOwnerThroughARestart(t *testing.T) {
	withStored(t, clustertest.Options{}, 1, func(s *oneService, _ *fakeCommand) {
		defer s.stopAll()
		before := s.status(2)
		next := s.redefine(true)
		clustertest.Sleep(4 * time.Second)
		if got := s.status(2); got.State != failover.Starting || got.Epoch != before.Epoch {
			t.Errorf("between two runners: %+v", got)
		}
		next()
		clustertest.Sleep(15 * time.Second)
		s.runsOn(1)
		if got := s.status(2); !got.Proven || got.Epoch != before.Epoch {
			t.Errorf("after the restart: %+v", got)
		}
		s.sendTo(3)
		s.runsOn(3)
	})
}

func TestServiceMovesIfNoRunnerFollowsARestart(t *testing.T) {
	for replaced, within := range map[bool]time.Duration{true: 10 * time.Second, false: 3 * time.Second} {
		withStored(t, clustertest.Options{}, 1, func(s *oneService, f *fakeCommand) {
			defer s.stopAll()
			next := s.redefine(replaced)
			moved := s.awaitOther(f, within)
			next()
			clustertest.Sleep(15 * time.Second)
			s.stays(moved)
		})
	}
}
