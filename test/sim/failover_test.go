package sim_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/test/sim"
)

var serviceDir = api.OwnerRequest{Path: "/app", InVolume: true}

// oneService is honeyant run on several machines. It fails the test if two commands overlap.
type oneService struct {
	c       *sim.Cluster
	runners map[honeyant.NodeID]*serviceRunner
	now     atomic.Pointer[fakeCommand]
	older   atomic.Bool // the daemons answer as version 0.3.0 does

	port      int // 0: no health check
	forwarded bool
	recovers  atomic.Bool // no command answers at the port

	machines map[honeyant.NodeID]*fakeCandidate // of a stored service
}

type serviceRunner struct {
	signals  chan os.Signal
	dead     atomic.Bool // its calls go nowhere
	replaced atomic.Bool // it is stopped for a new definition
	calls    atomic.Int32
	done     chan struct{}
	code     int
	err      error

	mu   sync.Mutex
	said string
}

func (r *serviceRunner) hasSaid(text string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Contains(r.said, text)
}

// fakeCommand plays the guard and a command that ends at a signal, unless it is deaf.
type fakeCommand struct {
	node    honeyant.NodeID
	timer   *time.Timer
	deaf    atomic.Bool
	hangs   atomic.Bool // it does not answer at its port
	end     func(failover.Outcome)
	started chan struct{}
	ended   chan failover.Outcome
}

func (f *fakeCommand) Extend(until time.Time)         { f.timer.Reset(time.Until(until)) }
func (f *fakeCommand) Kill()                          { f.end(failover.Outcome{Code: 137, Killed: true}) }
func (f *fakeCommand) Started() <-chan struct{}       { return f.started }
func (f *fakeCommand) Ended() <-chan failover.Outcome { return f.ended }

func (f *fakeCommand) Signal(s syscall.Signal) {
	if !f.deaf.Load() {
		f.end(failover.Outcome{Code: 128 + int(s)})
	}
}

func (f *fakeCommand) Stop() {
	f.Signal(syscall.SIGINT)
	time.AfterFunc(failover.DefaultStopTimeout, func() { f.end(failover.Outcome{Code: 137, Overdue: true}) })
}

func (s *oneService) start(id honeyant.NodeID, d time.Duration) *fakeCommand {
	f := &fakeCommand{node: id, started: make(chan struct{}), ended: make(chan failover.Outcome, 1)}
	var once sync.Once
	f.end = func(out failover.Outcome) {
		once.Do(func() {
			s.now.CompareAndSwap(f, nil)
			f.ended <- out
		})
	}
	f.timer = time.AfterFunc(d, f.Kill)
	close(f.started)
	if old := s.now.Swap(f); old != nil {
		s.c.TB.Errorf("%s starts the command while %s runs it", id, old.node)
	}
	if m := s.machines[id]; m != nil {
		m.started(f)
	}
	return f
}

// run starts a machine's runner.
func (s *oneService) run(id honeyant.NodeID) *serviceRunner {
	h, r := s.c.Host(id), &serviceRunner{signals: make(chan os.Signal, 1), done: make(chan struct{})}
	client := failover.Client{Timeout: failover.DefaultTimeout, Call: func(ctx context.Context, method string, params, result any) error {
		r.calls.Add(1)
		if n := h.Node(); n != nil && !r.dead.Load() {
			if s.older.Load() {
				return s.asOlder(ctx, n.Command, method, params, result)
			}
			return n.Command(ctx, method, params, result)
		}
		return honeyant.Unavailable
	}}
	mustAll(s.c, h.Command("service.find", serviceDir, &client.Place))
	if s.port != 0 {
		client.Forward, client.Health = s.forwarded, &failover.Health{Port: s.port, Check: func(context.Context, int) error {
			if f := s.now.Load(); f == nil || f.hangs.Load() || s.recovers.Load() {
				return syscall.ECONNREFUSED
			}
			return nil
		}}
	}
	if m := s.machines[id]; m != nil {
		client.Candidate = m
	}
	runner := failover.Runner{Colony: client, Health: client.Health, Timeout: client.Timeout, StopSignal: syscall.SIGINT, StopTimeout: failover.DefaultStopTimeout, Signals: r.signals,
		Replaced: r.replaced.Load,
		Say: func(text string) {
			s.c.TB.Logf("%s %s: %s", time.Now().Format("04:05.00"), id, text)
			r.mu.Lock()
			defer r.mu.Unlock()
			r.said += text + "\n"
		},
		Start: func(_ uint64, until time.Time) (failover.Process, error) { return s.start(id, time.Until(until)), nil }}
	go func() {
		defer close(r.done)
		r.code, r.err = runner.Run(context.Background())
	}()
	s.runners[id] = r
	return r
}

func (r *serviceRunner) stop() int {
	select {
	case r.signals <- syscall.SIGTERM:
	case <-r.done:
	}
	<-r.done
	return r.code
}

// withService runs the command on the leader or on a follower, and has the others stand by.
func withService(t *testing.T, onLeader bool, test func(s *oneService, first *fakeCommand)) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		s, id := &oneService{c: c, runners: map[honeyant.NodeID]*serviceRunner{}}, c.Leader().ID
		defer func() {
			for _, r := range s.runners {
				r.stop()
			}
		}()
		if !onLeader {
			id = id%3 + 1
		}
		mustAll(c, sim.Files{Host: c.Host(id)}.Mkdir(context.Background(), "app"))
		s.run(id)
		first := s.awaitOther(nil, time.Second)
		s.run(id%3 + 1)
		s.run((id+1)%3 + 1)
		sim.Sleep(10 * time.Second)
		s.stays(first)
		test(s, first)
	})
}

func (s *oneService) awaitOther(old *fakeCommand, within time.Duration) (f *fakeCommand) {
	s.c.TB.Helper()
	began := time.Now()
	s.c.Eventually("another command runs", within, func() bool { f = s.now.Load(); return f != nil && f != old })
	s.c.TB.Logf("%s runs the command after %s", f.node, time.Since(began))
	return f
}

func (s *oneService) stays(f *fakeCommand) {
	s.c.TB.Helper()
	if s.now.Load() != f {
		s.c.TB.Fatalf("the command on %s has ended", f.node)
	}
}

func (s *oneService) status(ask honeyant.NodeID) api.ServiceStatus {
	s.c.TB.Helper()
	var all []api.ServiceStatus
	if mustAll(s.c, s.c.Host(ask).Command("service.ls", nil, &all)); len(all) != 1 {
		s.c.TB.Fatalf("services: %+v", all)
	}
	return all[0]
}

func (s *oneService) handOver(ask honeyant.NodeID, to string) error {
	now := s.status(ask)
	return s.c.Host(ask).Command("service.handover", api.HandOverRequest{Dir: honeyant.Ino(now.Inode), Epoch: now.Epoch, To: to}, nil)
}

func TestServiceFailsOverWithin10s(t *testing.T) {
	for name, strike := range map[string]func(s *oneService, id honeyant.NodeID) (heal func()){
		"cut": func(s *oneService, id honeyant.NodeID) func() { s.c.World.Isolate(id); return s.c.Heal },
		"power cut": func(s *oneService, id honeyant.NodeID) func() {
			s.c.PowerOff(id)
			return func() { s.c.Start(id) }
		},
		"the runner alone dies": func(s *oneService, id honeyant.NodeID) func() {
			s.runners[id].dead.Store(true)
			return func() { s.runners[id].dead.Store(false) }
		},
	} {
		for _, leads := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", leader ", leads), func(t *testing.T) {
				withService(t, leads, func(s *oneService, first *fakeCommand) {
					heal := strike(s, first.node)
					second := s.awaitOther(first, 10*time.Second)
					var host string
					mustAll(s.c, s.c.Host(6-first.node-second.node).Command("service.host", serviceDir, &host))
					if !strings.HasPrefix(s.c.Host(second.node).Addr, host+":") {
						t.Errorf("the gateway is sent to %q", host)
					}
					heal()
					sim.Sleep(15 * time.Second)
					s.stays(second)
					if got := s.status(second.node); got.State != "running" || !got.Here || got.Path != "/app" || len(got.Standby) != 2 {
						t.Errorf("%+v", got)
					}
				})
			})
		}
	}
}

func TestServiceStaysThroughRestartsAndElections(t *testing.T) {
	for _, leads := range []bool{false, true} {
		withService(t, leads, func(s *oneService, first *fakeCommand) {
			for _, end := range []func(){func() { s.c.Stop(first.node) }, func() { s.c.Kill(first.node) }} {
				end()
				sim.Sleep(4500 * time.Millisecond) // longer than a lock lasts
				s.c.Start(first.node)
				sim.Sleep(15 * time.Second)
				s.stays(first)
			}
			if leader := s.c.Leader().ID; leader != first.node {
				s.c.PowerOff(leader)
				s.c.Eventually("the next leader lists the service", 10*time.Second, func() bool {
					var all []api.ServiceStatus
					err := s.c.Host(first.node).Command("service.list", nil, &all)
					if err == nil && (len(all) != 1 || all[0].State != "running") {
						t.Errorf("its first answer: %+v", all)
					}
					return err == nil
				})
				sim.Sleep(15 * time.Second)
				s.stays(first)
			}
		})
	}
}

func TestServiceReturnsAfterAnOutage(t *testing.T) {
	withService(t, false, func(s *oneService, first *fakeCommand) {
		for id := range s.runners {
			s.c.World.Isolate(id)
		}
		sim.Sleep(20 * time.Second)
		if s.now.Load() != nil {
			t.Error("the command runs without a colony")
		}
		s.c.Heal()
		if second := s.awaitOther(first, 10*time.Second); second.node != first.node {
			t.Errorf("it has moved from %s to %s", first.node, second.node)
		}
	})
}

func TestServiceHandOver(t *testing.T) {
	withService(t, false, func(s *oneService, first *fakeCommand) {
		a, b, c := first.node, first.node%3+1, (first.node+1)%3+1
		mustAll(s.c, s.handOver(b, c.String()))
		second := s.awaitOther(first, time.Second)
		sim.Sleep(time.Second)
		if got := s.status(a); second.node != c || got.Node != c.String() || got.Here || len(got.Standby) != 2 {
			t.Errorf("it runs on %s: %+v", second.node, got)
		}

		if code := s.runners[b].stop(); code != 0 {
			t.Errorf("a standby exits with %d", code)
		}
		sim.Sleep(3 * time.Second)
		wantKind(s.c, "a hand-over to a machine without a runner", s.handOver(a, b.String()), honeyant.Conflict, "does not stand by")

		second.deaf.Store(true)
		mustAll(s.c, s.handOver(a, ""))
		sim.Sleep(29 * time.Second)
		if s.stays(second); s.status(a).State != "stopping" {
			t.Errorf("%+v", s.status(a))
		}
		third := s.awaitOther(second, 3*time.Second)

		s.runners[c].stop()
		sim.Sleep(3 * time.Second)
		wantKind(s.c, "a hand-over without a standby", s.handOver(a, ""), honeyant.Conflict, "no other machine")
		sim.Sleep(3 * time.Second)
		s.stays(third)
	})
}

func TestServicePassesSignalsAndExitCodes(t *testing.T) {
	withService(t, false, func(s *oneService, first *fakeCommand) {
		s.runners[first.node%3+1].signals <- syscall.SIGHUP // a standby ignores it
		s.runners[(first.node+1)%3+1].signals <- syscall.SIGHUP
		first.end(failover.Outcome{Code: 42})
		second := s.awaitOther(first, time.Second)
		s.runners[second.node].signals <- syscall.SIGUSR1
		third := s.awaitOther(second, time.Second)
		got := []int{s.runners[first.node].stop(), s.runners[second.node].stop(), s.runners[third.node].stop()}
		var o api.Ownership
		if mustAll(s.c, s.c.Host(1).Command("owner.get", serviceDir, &o)); !slices.Equal(got, []int{42, 138, 143}) || o.Node != "" {
			t.Errorf("exit codes %v, and then %+v", got, o)
		}
	})
}

func TestServiceYieldsToAnotherOwner(t *testing.T) {
	withService(t, false, func(s *oneService, first *fakeCommand) {
		mustAll(s.c, s.c.Host(first.node).Command("owner.release", serviceDir, nil))
		first = s.awaitOther(first, 3*time.Second)

		other := first.node%3 + 1
		s.runners[other].stop()
		req := serviceDir
		req.Holder, req.Force = "a person", true
		mustAll(s.c, s.c.Host(other).Command("owner.take", req, nil))
		sim.Sleep(20 * time.Second)
		if f := s.now.Load(); f != nil {
			t.Errorf("the command runs on %s", f.node)
		}
		s.c.PowerOff(other)
		s.awaitOther(first, 10*time.Second)
	})
}

func TestServiceEndsWithItsDirectory(t *testing.T) {
	withService(t, false, func(s *oneService, first *fakeCommand) {
		mustAll(s.c, sim.Files{Host: s.c.Host(first.node)}.Rename(context.Background(), "app", "old", false))
		for id, r := range s.runners {
			if <-r.done; !errors.Is(r.err, honeyant.NotExist) || s.now.Load() != nil && id == first.node {
				t.Errorf("the runner of %s: %v", id, r.err)
			}
		}
	})
}

func TestStandbyReportsSeldomAndStillTakesOverAtOnce(t *testing.T) {
	for i := range 4 { // at different moments of a held report
		withService(t, i%2 == 0, func(s *oneService, first *fakeCommand) {
			for _, r := range s.runners {
				r.calls.Store(0)
			}
			sim.Sleep(15*time.Second + time.Duration(i)*190*time.Millisecond)
			for id, r := range s.runners {
				most := int32(22)
				if id == first.node {
					most = 43
				}
				if r.calls.Load() > most {
					t.Errorf("the runner of %s has made %d calls", id, r.calls.Load())
				}
			}
			first.end(failover.Outcome{})
			s.awaitOther(first, 350*time.Millisecond)
		})
	}
}

func TestCommandOutlastsFiveSecondsWithoutItsDaemon(t *testing.T) {
	withService(t, false, func(s *oneService, first *fakeCommand) {
		for range 15 { // each at another moment between two reports
			s.runners[first.node].dead.Store(true)
			sim.Sleep(4980 * time.Millisecond)
			s.runners[first.node].dead.Store(false)
			sim.Sleep(1045 * time.Millisecond)
			s.stays(first)
		}
	})
}
