package sim_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/test/sim"
)

// fakeCandidate is a machine of a stored service.
type fakeCandidate struct {
	version        uint64
	free           int64
	broken, flawed atomic.Bool // the command exits there; its settings are bad
	checked        atomic.Int64
	starts         atomic.Int32
}

func (m *fakeCandidate) Check(number int64) { m.checked.Store(number) }

func (m *fakeCandidate) Standing(running bool) failover.MachineState {
	s := failover.MachineState{Version: m.version, Free: m.free, Checks: true, Checked: m.checked.Load()}
	if running {
		s.Used = 100 << 20
	}
	if s.Checked != 0 && m.flawed.Load() {
		s.Flaw = spec.Problem{Text: "unknown variable", Do: "Edit my.cnf"}
	}
	return s
}

func (m *fakeCandidate) started(f *fakeCommand) {
	m.starts.Add(1)
	if m.broken.Load() {
		time.AfterFunc(time.Second, func() { f.end(failover.Outcome{Code: 1}) })
	}
}

// withStored has a stored service run for 15 s. The first machine has the most memory, and the one
// after it the next most.
func withStored(t *testing.T, o sim.Options, first honeyant.NodeID, test func(s *oneService, f *fakeCommand)) {
	sim.Run(t, o, func(c *sim.Cluster) {
		s := &oneService{c: c, runners: map[honeyant.NodeID]*serviceRunner{}, machines: map[honeyant.NodeID]*fakeCandidate{},
			port: forwardedService.Port, forwarded: true}
		mustAll(c, sim.Files{Host: c.Host(1)}.Mkdir(context.Background(), "app"))
		s.define(forwardedService)
		version := s.stored(1, registry.Services)[0].Version
		for i, id := range []honeyant.NodeID{first, first%3 + 1, (first+1)%3 + 1} {
			s.machines[id] = &fakeCandidate{version: version, free: int64(3-i) << 30}
		}
		for id := range honeyant.NodeID(3) {
			defer s.run(id + 1).stop()
		}
		sim.Sleep(15 * time.Second)
		test(s, s.runsOn(first))
	})
}

func (s *oneService) stored(ask honeyant.NodeID, prefix string) []registry.Entry {
	all, err := registry.Client{Call: s.c.Host(ask).Node().Command}.List(context.Background(), prefix)
	mustAll(s.c, err)
	return all
}

func (s *oneService) runsOn(id honeyant.NodeID) *fakeCommand {
	s.c.TB.Helper()
	f := s.now.Load()
	if f == nil || f.node != id {
		s.c.TB.Fatalf("it does not run on %s: %+v", id, s.status(id))
	}
	return f
}

// promises checks what status promises, and that a finding has a text.
func (s *oneService) promises(ask honeyant.NodeID, survives bool, text string) {
	s.c.TB.Helper()
	var all api.Status
	mustAll(s.c, s.c.Host(ask).Command("status", nil, &all))
	says := slices.ContainsFunc(all.Findings, func(f api.Finding) bool { return strings.Contains(f.Title+f.Cause+f.Do, text) })
	count := all.Availability.Services
	if (count.Down+count.Unknown+count.NoSpare == 0) != survives || text != "" && !says {
		s.c.TB.Fatalf("want %t and %q: %s %+v %+v", survives, text, all.Headline, all.Findings, all.Services)
	}
}

func (s *oneService) sendTo(id honeyant.NodeID) {
	mustAll(s.c, s.handOver(id, id.String()))
	sim.Sleep(15 * time.Second)
}

func TestServiceCountsOnlyOnMachinesThatHaveRunIt(t *testing.T) {
	withStored(t, sim.Options{}, 1, func(s *oneService, _ *fakeCommand) {
		s.promises(1, false, ": honeyant service rehearse /app")
		s.machines[2].broken.Store(true)
		s.sendTo(2)
		s.runsOn(1)
		sim.Sleep(70 * time.Second)
		s.promises(1, false, "it exited with code 1")
		s.sendTo(3)
		s.sendTo(1)
		s.promises(1, true, "")

		if s.c.Leader().ID != 1 {
			t.Fatal("the owner does not lead")
		}
		s.c.PowerOff(1)
		s.awaitOther(s.now.Load(), 10*time.Second)
		s.runsOn(3)
		sim.Sleep(15 * time.Second)
		s.promises(3, false, "No stand-by has shown")

		s.define(forwardedService) // the runners still follow the old version
		sim.Sleep(15 * time.Second)
		if got := s.status(3); got.Proven || len(got.Failed) != 0 || len(got.Untried) != 1 {
			t.Errorf("a new version: %+v", got)
		}
	})
}

func TestServiceThatFailsEverywhereStaysAndBacksOff(t *testing.T) {
	withStored(t, sim.Options{}, 2, func(s *oneService, f *fakeCommand) {
		for _, m := range s.machines {
			m.broken.Store(true)
		}
		f.end(failover.Outcome{Code: 1})
		sim.Sleep(10 * time.Second)
		epoch := s.status(2).Epoch
		for range 20 {
			mustAll(s.c, sim.Files{Host: s.c.Host(2)}.Put(context.Background(), "app/my.cnf", []byte("an edit")))
			s.promises(1, false, "so you can edit its files there")
			sim.Sleep(7 * time.Second)
		}
		s.c.PowerOff(1)
		sim.Sleep(time.Minute)
		if here, there := s.machines[2].starts.Load(), s.machines[3].starts.Load(); here > 16 || there != 1 || s.status(2).Epoch != epoch {
			t.Errorf("%d and %d starts: %+v", here, there, s.status(2))
		}
		s.machines[2].broken.Store(false)
		sim.Sleep(45 * time.Second)
		if got := s.status(2); !got.Proven || !got.Here {
			t.Errorf("mended: %+v", got)
		}
	})
}

func TestServiceLeavesAMachineWithAClosedPort(t *testing.T) {
	for _, first := range []honeyant.NodeID{1, 2} {
		withStored(t, sim.Options{}, first, func(s *oneService, f *fakeCommand) {
			s.c.World.Hide(first, true)
			s.c.World.Break(first, 3)
			s.c.World.Break(1, 2)
			conn, err := s.connect(s.c.Host(3))
			mustAll(s.c, err)
			defer conn.Close()
			s.c.Eventually("a problem", time.Minute, func() bool {
				var all []api.ServiceStatus
				return s.c.Host(3).Command("service.ls", nil, &all) == nil && len(all) == 1 && len(all[0].Problems) > 0
			})
			s.promises(3, false, ": honeyant service handover /app")
			s.awaitOther(f, 30*time.Second)
			sim.Sleep(5 * time.Second)
			s.runsOn(first%3 + 1)
			if got := s.status(3); len(got.Problems) > 0 {
				t.Errorf("%+v", got)
			}
		})
	}
}

func TestServiceWithBadSettingsIsNotStopped(t *testing.T) {
	withStored(t, sim.Options{}, 2, func(s *oneService, _ *fakeCommand) {
		s.sendTo(3)
		s.promises(1, true, "")
		f := s.runsOn(3)
		s.machines[3].flawed.Store(true)
		mustAll(s.c, s.handOver(1, ""))
		if got := s.status(1); got.State != failover.Running {
			t.Errorf("during the check: %+v", got)
		}
		sim.Sleep(time.Minute)
		s.stays(f)
		s.promises(1, false, "unknown variable")
		s.machines[3].flawed.Store(false)
		s.sendTo(2)
		s.runsOn(2)
		s.promises(1, true, "")
	})
}

func TestServiceLeavesNothingWhenItIsRemoved(t *testing.T) {
	for _, dies := range []honeyant.NodeID{0, 1, 2} { // no machine, the leader, another
		withStored(t, sim.Options{}, max(dies, 1), func(s *oneService, f *fakeCommand) {
			for _, m := range s.machines {
				m.broken.Store(true)
			}
			f.end(failover.Outcome{Code: 1})
			sim.Sleep(10 * time.Second)
			s.define(nil)
			if dies != 0 {
				s.c.PowerOff(dies)
			}
			for _, id := range []honeyant.NodeID{3, 3 - f.node, f.node} {
				s.runners[id].stop()
			}
			s.c.Eventually("the service is forgotten", 40*time.Second, func() bool {
				sim.Sleep(3 * time.Second)
				var all api.Status
				return s.c.Host(3).Command("status", nil, &all) == nil && len(all.Services) == 0 && len(s.stored(3, registry.Starts)) == 0
			})
			mustAll(s.c, sim.Files{Host: s.c.Host(3)}.Put(context.Background(), "app/file", []byte("it has no owner")))
		})
	}
}
