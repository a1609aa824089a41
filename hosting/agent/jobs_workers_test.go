package agent

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
)

var theWorker = spec.JobID{App: "shop", Name: "mail-queue", Worker: true}

// crewWorld has a PHP application with a worker. The rig fails a test in which that runs twice.
type crewWorld struct {
	*world
	open spec.Release // on which the gates are
}

func newCrewWorld(t *testing.T) *crewWorld {
	w := &crewWorld{world: newWorld(t, "")}
	w.with(func() { w.length = 1000 * time.Hour })
	for _, m := range w.machines {
		w.keepWorkers(m)
	}
	return w
}

func (w *crewWorld) runnerOn(m *machine) JobRunner {
	power := m.power
	colony := registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
		if method != "hosting.machines" {
			return m.colony(power).Call(ctx, method, params, result)
		}
		w.with(func() {
			*result.(*[]spec.Machine) = []spec.Machine{{Report: spec.Report{Gates: []spec.GateReport{{Release: w.open, State: spec.GateOpen}}}}}
		})
		return nil
	}}
	prepare := func(context.Context, spec.LiveApp, *spec.Job) (StartJob, *spec.Problem) {
		return func(until time.Time) (JobProcess, error) {
			return m.startAs("worker", time.Until(until), power), nil
		}, nil
	}
	return JobRunner{Colony: colony, Job: theWorker, Self: m.id, Machine: m.id.String(), Allowed: m.allowed, Say: func(string) {}, Prepare: prepare}
}

func (w *crewWorld) keepWorkers(m *machine) {
	ctx, cancel := context.WithCancel(context.Background())
	power := m.power
	w.all.Go(func() {
		<-power
		cancel()
	})
	runner := w.runnerOn(m)
	k := &Workers{Scheduler: Scheduler{Colony: runner.Colony, Self: m.id, Log: slog.New(slog.DiscardHandler),
		Consent: func() (spec.AllowedRoles, <-chan struct{}) { return spec.AllowedRoles{Services: true}, nil },
		Changed: func() (c <-chan struct{}) {
			w.with(func() { c = w.changed })
			return c
		},
		Launch: func(_ context.Context, id spec.JobID) *spec.Problem {
			r := runner
			r.Job = id
			w.all.Go(func() { _ = r.Run(ctx) }) // its faults show in the records
			return nil
		}}}
	w.all.Go(func() { k.Run(ctx) })
}

func (w *crewWorld) deploy(number int, workers map[string]string) spec.Release {
	r := spec.ReleaseRecord{App: "shop", Number: number, Spec: spec.AppSpec{Workers: workers}}
	w.put(spec.ReleaseKey(r.App, number), r)
	w.put("sites/shop", spec.Site{Name: "shop", Release: r.Named()})
	return r.Named()
}

func (w *crewWorld) goLive(number int) spec.Release {
	r := w.deploy(number, map[string]string{"mail-queue": "./mail"})
	w.with(func() { w.open = r })
	return r
}

// after checks whether the worker runs, and how often it has started.
func (w *crewWorld) after(d time.Duration, runs bool, starts int) {
	w.t.Helper()
	time.Sleep(d)
	claimed, err := spec.ClaimedWorker(w.t.Context(), w.person, "shop")
	w.must(err)
	w.mu.Lock()
	defer w.mu.Unlock()
	if (w.running != nil) != runs || (claimed != "") != runs || len(w.starts) != starts {
		w.t.Fatalf("running: %t, claimed: %q, %d starts; want %t and %d", w.running != nil, claimed, len(w.starts), runs, starts)
	}
}

func TestAWorkerFollowsItsReleaseThroughTheGate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCrewWorld(t)
		w.goLive(2)
		w.after(time.Hour, true, 1)
		next := w.deploy(3, map[string]string{"mail-queue": "./mail"})
		w.after(time.Second/2, false, 1)
		w.after(time.Minute, false, 1)
		w.with(func() { w.open = next })
		w.after(10*time.Second, true, 2)
		paused := next
		paused.Paused = true
		w.put("sites/shop", spec.Site{Name: "shop", Release: paused})
		w.after(time.Second/2, false, 2)
		w.after(time.Hour, false, 2)
		w.put("sites/shop", spec.Site{Name: "shop", Release: next})
		w.after(5*time.Second, true, 3)
		w.deploy(4, nil)
		w.after(5*time.Minute, false, 3)
		if left, _ := w.person.List(t.Context(), spec.WorkerStatePrefix); len(left) > 0 {
			t.Errorf("a removed worker leaves %s", left[0].Key)
		}
	})
}

func TestAWorkerMovesAndNeverRunsTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCrewWorld(t)
		w.goLive(2)
		w.after(time.Minute, true, 1)
		w.runner().die()
		w.after(90*time.Second, true, 2)
		cut := w.runner()
		w.with(func() { cut.cut = true })
		w.after(90*time.Second, true, 3)
		w.with(func() { cut.cut = false })
		w.after(time.Hour, true, 3)
	})
}

func TestAWorkerRunsOnlyBesideItsService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCrewWorld(t)
		w.put("services/apps/shop", spec.Service{Path: "/apps/shop", Release: w.deploy(2, nil)})
		w.goLive(2)
		w.after(time.Minute, false, 0) // no machine has the service yet
		for i, owner := range w.machines {
			w.with(func() { w.owner = owner.id })
			w.after(5*time.Minute, true, i+1)
			if m := w.runner(); m != owner {
				t.Fatalf("it runs on %s, and its service on %s", m.id, owner.id)
			}
		}
	})
}

func TestAWorkerDoesNotHoldUpAShutdownWithoutALeader(t *testing.T) {
	for _, alone := range []time.Duration{0, permit + renewPace} { // the second worker is killed by then
		synctest.Test(t, func(t *testing.T) {
			w := &crewWorld{world: newWorld(t, "")}
			w.with(func() { w.length = time.Hour })
			w.goLive(2)
			m := w.machines[0]
			r := w.runnerOn(m)
			ctx, shutDown := context.WithCancel(t.Context())
			ended := make(chan error)
			go func() { ended <- r.Run(ctx) }()
			w.after(time.Minute, true, 1)
			w.with(func() { m.cut = true })
			time.Sleep(alone)
			began := time.Now()
			shutDown()
			err := <-ended
			if took := time.Since(began); err == nil || took < shutdownPatience || took > shutdownPatience+callDeadline {
				t.Errorf("after %s alone, the shutdown takes %s: %v", alone, took, err)
			}
		})
	}
}

func TestAWorkerThatCrashesIsRestartedAndShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCrewWorld(t)
		w.with(func() { w.length, w.code = time.Second, 3 })
		live := w.goLive(2)
		is := func(want spec.WorkerState) {
			t.Helper()
			all, err := spec.ListWorkers(t.Context(), w.person, live, time.Now())
			if err != nil || all[0].State != want {
				t.Fatalf("%+v, %v; want %s", all, err, want)
			}
		}
		time.Sleep(15 * time.Second)
		is(spec.WorkerCrashing)
		time.Sleep(10 * time.Minute)
		w.with(func() {
			if len(w.starts) < 15 || len(w.starts) > 30 {
				t.Errorf("%d starts", len(w.starts))
			}
			w.length, w.code = 20*time.Second, 0 // it limits its own life
		})
		time.Sleep(time.Minute)
		for range 100 {
			time.Sleep(time.Second)
			is(spec.WorkerRunning)
		}
		stored, _ := w.person.Get(t.Context(), theWorker.StateKey())
		if s := spec.DecodeJobState(stored.Value); s.Crashes != 0 {
			t.Errorf("%d crashes", s.Crashes)
		}
	})
}

func TestAWorkerMayEndAfterEachBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCrewWorld(t)
		w.with(func() { w.length, w.code = time.Second, 0 })
		live := w.goLive(2)
		time.Sleep(5 * time.Second)
		for range 300 {
			time.Sleep(time.Second)
			all, err := spec.ListWorkers(t.Context(), w.person, live, time.Now())
			if err != nil || all[0].State != spec.WorkerRunning || all[0].Crashes != 0 {
				t.Fatalf("%+v, %v", all, err)
			}
		}
		w.with(func() {
			if len(w.starts) < 25 || len(w.starts) > 31 {
				t.Errorf("%d starts in five minutes", len(w.starts))
			}
		})
	})
}

func TestALineThatEndsAtOnceIsNoWorkerUnlessItsNameSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCrewWorld(t)
		w.with(func() { w.length, w.code = time.Second, 0 })
		live := w.deploy(2, map[string]string{"newsletter": "./send"})
		w.with(func() { w.open = live })
		time.Sleep(15 * time.Second)
		all, err := spec.ListWorkers(t.Context(), w.person, live, time.Now())
		if err != nil || all[0].State != spec.WorkerCrashing {
			t.Errorf("%+v, %v", all, err)
		}
	})
}

func TestAWorkerMustStayInTheForeground(t *testing.T) {
	r := JobRunner{Job: theWorker}
	if end := r.outcome(failover.Outcome{Forked: true}, ending{}); end.result != spec.RunFailed {
		t.Errorf("%+v", end)
	}
}
