package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/wait"
)

var (
	theJob     = spec.JobID{App: "shop", Name: "mail"}
	theRelease = spec.Release{App: "shop", Number: 1}
)

// world is three machines and a registry, on a virtual clock that begins at midnight.
type world struct {
	t        *testing.T
	store    registry.Client
	person   registry.Client
	machines []*machine
	all      sync.WaitGroup

	mu      sync.Mutex // guards what follows, and the machines' faults
	changed chan struct{}
	skew    time.Duration // of the leader's clock
	owner   honeyant.NodeID
	length  time.Duration // of a run
	code    int
	running *machine
	starts  []string // due times
	calls   int

	preparing func() // happens while a machine prepares a run
}

type machine struct {
	*world
	id                honeyant.NodeID
	cut, deaf, denies bool // deaf: its writes arrive, but their answers do not
	lack              string
	power             chan struct{} // closed when it fails
}

func newWorld(t *testing.T, schedule string) *world {
	w := &world{t: t, store: registrytest.New(), changed: make(chan struct{}), length: time.Second}
	w.person = (&machine{world: w}).colony(nil)
	w.put("sites/shop", spec.Site{Name: "shop", Release: theRelease})
	if schedule != "" {
		w.must(spec.AddJob(t.Context(), w.person, spec.Job{JobID: theJob, Schedule: schedule, Command: []string{"true"}}))
	}
	for id := range honeyant.NodeID(3) {
		m := &machine{world: w, id: id + 1}
		w.machines = append(w.machines, m)
		m.boot()
	}
	t.Cleanup(func() {
		for _, m := range w.machines {
			m.die()
		}
		w.all.Wait()
	})
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) with(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

func (w *world) put(key string, value any) {
	text, err := json.Marshal(value)
	w.must(err)
	w.must(w.person.Put(w.t.Context(), key, text))
}

// until sleeps to a time after the first midnight.
func (w *world) until(d string) {
	since, err := time.ParseDuration(d)
	w.must(err)
	time.Sleep(time.Until(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC).Add(since)))
}

func (w *world) runner() (m *machine) {
	w.with(func() { m = w.running })
	if m == nil {
		w.t.Fatal("nothing runs")
	}
	return m
}

// want checks the due times that have started, and the results that people see, the oldest first.
func (w *world) want(starts, results string) spec.JobStatus {
	w.t.Helper()
	all, err := spec.ListJobs(w.t.Context(), w.person, theJob.App)
	w.must(err)
	var got string
	for _, r := range all[0].Past {
		got = strings.TrimSpace(fmt.Sprint(r.Result, " ", got))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if began := strings.Join(w.starts, " "); began != starts || got != results {
		w.t.Fatalf("at %s: started %q with %q, want %q with %q", time.Now().Format(time.TimeOnly), began, got, starts, results)
	}
	return all[0].JobStatus
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (m *machine) colony(power chan struct{}) registry.Client {
	return registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
		if err := wait.For(ctx, time.Millisecond); err != nil { // machines take turns meanwhile
			return err
		}
		m.mu.Lock()
		m.calls++
		cut, deaf, skew, owner := m.cut || isClosed(power), m.deaf, m.skew, m.owner
		m.mu.Unlock()
		switch {
		case cut:
			<-ctx.Done()
			return ctx.Err()
		case method == "registry.clock":
			*result.(*time.Time) = time.Now().Add(skew)
			return nil
		case method == "service.owner":
			*result.(*honeyant.NodeID) = owner
			return nil
		}
		err := m.store.Call(ctx, method, params, result)
		if e, isEntry := result.(*registry.Entry); isEntry {
			e.Modified = e.Modified.Add(skew)
		}
		if method != "registry.put" || err != nil {
			return err
		}
		m.with(func() {
			close(m.changed)
			m.changed = make(chan struct{})
		})
		if deaf {
			return honeyant.E("", honeyant.Unavailable, "", nil)
		}
		return nil
	}}
}

func (m *machine) allowed() (yes bool) {
	m.with(func() { yes = !m.denies })
	return yes
}

func (m *machine) boot() {
	power := make(chan struct{})
	m.with(func() { m.power = power })
	ctx, cancel := context.WithCancel(context.Background())
	m.all.Go(func() {
		<-power
		cancel()
	})
	s := &Scheduler{Colony: m.colony(power), Self: m.id, Log: slog.New(slog.DiscardHandler),
		Consent: func() (spec.AllowedRoles, <-chan struct{}) { return spec.AllowedRoles{Services: m.allowed()}, nil },
		Changed: func() (c <-chan struct{}) {
			m.with(func() { c = m.changed })
			return c
		},
		Launch: func(_ context.Context, id spec.JobID) *spec.Problem {
			m.all.Go(func() { m.runJob(ctx, id, power) })
			return nil
		}}
	m.all.Go(func() { s.Run(ctx) })
}

func (m *machine) die() {
	m.with(func() {
		if !isClosed(m.power) {
			close(m.power)
		}
	})
}

// runJob takes no lock on the machine, so that the claim alone must keep runs apart.
func (m *machine) runJob(ctx context.Context, id spec.JobID, power chan struct{}) {
	r := JobRunner{Colony: m.colony(power), Job: id, Self: m.id, Machine: m.id.String(), Allowed: m.allowed, Say: func(string) {}}
	r.Prepare = func(context.Context, spec.LiveApp, *spec.Job) (start StartJob, lack *spec.Problem) {
		start = func(until time.Time) (JobProcess, error) { return m.start(time.Until(until), power), nil }
		var meanwhile func()
		m.with(func() {
			meanwhile = m.preparing
			if m.lack != "" {
				start, lack = nil, &spec.Problem{Text: m.lack}
			}
		})
		if meanwhile != nil {
			meanwhile()
		}
		return start, lack
	}
	_ = r.Run(ctx) // its faults show in the records
}

// guard keeps time as failover.Guard does.
type guard struct {
	orders chan time.Duration // 0 kills, and a negative one stops
	ended  chan failover.Outcome
	gone   chan struct{}
}

func (g *guard) order(d time.Duration) {
	select {
	case g.orders <- d:
	case <-g.gone:
	}
}

func (g *guard) Extend(until time.Time)         { g.order(max(time.Until(until), 1)) }
func (g *guard) Stop()                          { g.order(-1) }
func (g *guard) Kill()                          { g.order(0) }
func (g *guard) Ended() <-chan failover.Outcome { return g.ended }

func (m *machine) start(d time.Duration, power chan struct{}) *guard {
	claim, _ := m.store.Get(context.Background(), theJob.StateKey())
	name := "asked"
	if due := spec.DecodeJobState(claim.Value).Running.Due; !due.IsZero() {
		name = due.UTC().Format("15:04")
	}
	return m.startAs(name, d, power)
}

func (m *machine) startAs(name string, d time.Duration, power chan struct{}) *guard {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.running != nil {
		m.t.Errorf("%s starts on %s while it runs on %s", name, m.id, m.running.id)
	}
	m.running, m.starts = m, append(m.starts, name)
	g := &guard{make(chan time.Duration), make(chan failover.Outcome, 1), make(chan struct{})}
	done, code := time.After(m.length), m.code
	m.all.Go(func() {
		out := g.watch(d, done, power)
		out.Code += code
		m.with(func() { m.running = nil })
		close(g.gone)
		g.ended <- out
	})
	return g
}

func (g *guard) watch(d time.Duration, done <-chan time.Time, power chan struct{}) failover.Outcome {
	for d > 0 {
		select {
		case <-done:
			return failover.Outcome{}
		case d = <-g.orders:
		case <-time.After(d):
			d = 0
		case <-power:
			d = 0
		}
	}
	if d < 0 {
		return failover.Outcome{Code: 143}
	}
	return failover.Outcome{Code: failover.KilledCode, Killed: true}
}
