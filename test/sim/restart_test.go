package sim_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/test/sim"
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
	withStored(t, sim.Options{}, 1, func(s *oneService, _ *fakeCommand) {
		defer s.stopAll()
		before := s.status(2)
		next := s.redefine(true)
		sim.Sleep(4 * time.Second)
		if got := s.status(2); got.State != failover.Starting || got.Epoch != before.Epoch {
			t.Errorf("between two runners: %+v", got)
		}
		next()
		sim.Sleep(15 * time.Second)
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
		withStored(t, sim.Options{}, 1, func(s *oneService, f *fakeCommand) {
			defer s.stopAll()
			next := s.redefine(replaced)
			moved := s.awaitOther(f, within)
			next()
			sim.Sleep(15 * time.Second)
			s.stays(moved)
		})
	}
}

// The next runner never comes if the service is removed meanwhile, or if no machine can run it.
func TestServiceIsReleasedIfNoRunnerIsLeftAfterARestart(t *testing.T) {
	for _, removed := range []bool{false, true} {
		withStored(t, sim.Options{}, 2, func(s *oneService, _ *fakeCommand) {
			s.define(forwardedService)
			for _, id := range []honeyant.NodeID{1, 3, 2} {
				s.runners[id].replaced.Store(true)
				s.runners[id].stop()
			}
			if got := s.status(1); got.Node == "" {
				t.Fatalf("the owner has not stayed: %+v", got)
			}
			if removed {
				s.define(nil)
			}
			s.c.Eventually("the board names no owner", 20*time.Second, func() bool {
				var all []api.ServiceStatus
				return s.c.Host(1).Command("service.ls", nil, &all) == nil && len(all) == 0
			})
			for id := range honeyant.NodeID(3) { // the former owner is not kept out
				files := sim.Files{Host: s.c.Host(id + 1)}
				mustAll(s.c, files.Put(context.Background(), fmt.Sprint("app/", id), []byte("it has no owner")))
			}
		})
	}
}
