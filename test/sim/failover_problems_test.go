package sim_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/test/sim"
)

// reports checks that service ls and status agree on a problem, or for "" that there is none.
func (s *oneService) reports(ask honeyant.NodeID, kind, text string) (all api.Status) {
	s.c.TB.Helper()
	listed := s.status(ask).Problems
	mustAll(s.c, s.c.Host(ask).Command("status", nil, &all))
	found := slices.DeleteFunc(slices.Clone(all.Findings), func(f api.Finding) bool { return !strings.HasPrefix(f.Title, "The service in /app ") })
	switch {
	case len(all.Services) != 1 || len(all.Services[0].Problems) != len(listed) || len(found) != len(listed):
		s.c.TB.Fatalf("service ls has %+v, but status %+v and %+v", listed, all.Services, found)
	case kind == "" && len(listed) == 0:
	case len(listed) != 1 || listed[0].Kind != kind || !strings.Contains(listed[0].Text, text) || found[0].Cause != listed[0].Text:
		s.c.TB.Fatalf("%+v and %+v; want %q with %q", listed, found, kind, text)
	}
	return all
}

// exit ends the command, and starts its runner again as systemd would.
func (s *oneService) exit(f *fakeCommand, out failover.Outcome) (old *serviceRunner, next *fakeCommand) {
	s.c.TB.Helper()
	old = s.runners[f.node]
	f.end(out)
	<-old.done
	next = s.awaitOther(f, time.Second)
	s.run(f.node)
	return old, next
}

func TestServiceReportsAKill(t *testing.T) {
	withService(t, false, func(s *oneService, first *fakeCommand) {
		a := first.node
		s.reports(a, "", "")
		first.deaf.Store(true)
		mustAll(s.c, s.handOver(a, ""))
		second := s.awaitOther(first, 32*time.Second)
		const why = "did not stop within 30s"
		if all := s.reports(a, "killed", why); all.Health != "ok" || !s.runners[a].hasSaid(why) {
			t.Errorf("health %s, and the runner has said %q", all.Health, s.runners[a].said)
		}

		leader := s.c.Leader().ID
		s.c.Stop(leader)
		sim.Sleep(4 * time.Second)
		s.c.Start(leader)
		sim.Sleep(15 * time.Second)
		s.stays(second)
		s.reports(a, "killed", why)

		s.c.World.Isolate(second.node)
		third := s.awaitOther(second, 10*time.Second)
		s.c.Heal()
		sim.Sleep(15 * time.Second)
		s.reports(a, "killed", "has not confirmed the ownership")

		s.exit(third, failover.Outcome{Code: failover.KilledCode})
		s.reports(a, "killed", "lack of memory")
	})
}

func TestServiceReportsACommandThatCircles(t *testing.T) {
	withService(t, false, func(s *oneService, f *fakeCommand) {
		var last *serviceRunner
		for range 3 {
			s.reports(1, "", "")
			last, f = s.exit(f, failover.Outcome{Code: 1})
			sim.Sleep(2 * time.Second)
		}
		all := s.reports(1, "exits", "3 times in a row")
		if p := all.Services[0].Problems[0]; len(p.Machines) < 2 || !strings.Contains(p.Text, "code 1 after") || !last.hasSaid("keeps exiting") {
			t.Errorf("%+v, and the runner has said %q", p, last.said)
		}
		if all.Health != "degraded" || !all.Whole() || !strings.HasPrefix(all.Headline, "The service in /app keeps exiting.") {
			t.Errorf("%s: %s", all.Health, all.Headline)
		}
		sim.Sleep(70 * time.Second)
		s.reports(1, "", "")
	})
}

func TestServiceReportsACommandThatForks(t *testing.T) {
	withService(t, false, func(s *oneService, f *fakeCommand) {
		s.runners[f.node%3+1].stop()
		s.runners[(f.node+1)%3+1].stop()
		f.end(failover.Outcome{Forked: true})
		r := s.runners[f.node]
		if <-r.done; r.err == nil || !strings.Contains(r.err.Error(), "foreground") {
			t.Errorf("the runner ends with %d, %v", r.code, r.err)
		}
		sim.Sleep(90 * time.Second)
		if all := s.reports(1, "forked", "left processes behind"); all.Health != "degraded" || all.Services[0].State != "ended" {
			t.Errorf("%s: %+v", all.Health, all.Services)
		}
	})
}

// A daemon of version 0.3.0 refuses unknown keys, and names no board.
func TestServiceRunsBesideAnOlderDaemon(t *testing.T) {
	withService(t, false, func(s *oneService, first *fakeCommand) {
		s.older.Store(true)
		first.deaf.Store(true)
		mustAll(s.c, s.handOver(first.node, ""))
		if old, _ := s.exit(s.awaitOther(first, 32*time.Second), failover.Outcome{Code: 5}); old.code != 5 || old.err != nil {
			t.Errorf("the runner ends with %d, %v", old.code, old.err)
		}
	})
}

// asOlder calls a daemon as if it had version 0.3.0.
func (s *oneService) asOlder(ctx context.Context, call func(context.Context, string, any, any) error, method string, params, result any) error {
	if method == "service.ended" {
		s.c.TB.Error("an older daemon is told of an end")
		return honeyant.Unsupported
	}
	if method == "service.report" {
		defer func() { result.(*failover.Order).Board = 0 }()
		type report struct {
			Inode, Path, Local, Node, Running any
			Timeout                           any `json:"timeout_nanoseconds"`
		}
		if err := handlers.Call(ctx, api.Typed(func(context.Context, report) (_ api.None, _ error) { return }), params, nil); err != nil {
			return err
		}
	}
	return call(ctx, method, params, result)
}
