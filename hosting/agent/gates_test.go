package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/forward"
)

// colony plays two machines with the application shop.
type colony struct {
	*testing.T
	store registry.Client
	a, b  *gateMachine

	mu         sync.Mutex
	installed  int
	full       bool
	leaderless bool
	board      string // the service's state
	copies     *spec.Copies
	snapshots  []snapshot.Snapshot
}

type gateMachine struct {
	*Gates
	c    *colony
	stop func()
	php  string // the environment with which it runs, or ""
}

func play(t *testing.T, test func(c *colony)) {
	dirs := []string{t.TempDir(), t.TempDir()}
	synctest.Test(t, func(t *testing.T) {
		c := &colony{T: t, store: registrytest.New()}
		c.a, c.b = &gateMachine{c: c}, &gateMachine{c: c}
		c.a.start(dirs[0])
		c.b.start(dirs[1])
		test(c)
	})
}

func (c *colony) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (m *gateMachine) start(dir string) {
	k := &Gates{NodeDir: dir, Reporter: spec.NewReporter(), Colony: registry.Client{Call: m.c.call}, Pools: m, Install: m.c.install,
		Reroute: func(string) {}, Log: slog.New(slog.DiscardHandler)}
	k.Reporter.SetAllowed(spec.AllowedRoles{Sites: true})
	m.c.locked(func() { m.Gates = k })
	ctx, cancel := context.WithCancel(m.c.Context())
	var running sync.WaitGroup
	running.Go(func() { k.Run(ctx) })
	m.stop = func() {
		cancel()
		running.Wait()
	}
}

func (m *gateMachine) StartApp(_ context.Context, _ uint32, env map[string]string) error {
	m.c.locked(func() { m.php = env["N"] })
	return nil
}

func (m *gateMachine) StopApp(context.Context, uint32) error {
	return m.StartApp(context.Background(), 0, nil)
}

func (m *gateMachine) gate() spec.Gate { return spec.GateOf(m.NodeDir, "shop") }

func (m *gateMachine) request() *os.File {
	pass, _, err := m.gate().Enter(m.c.Context())
	if err != nil {
		m.c.Fatal(err)
	}
	m.c.Cleanup(func() { pass.Close() })
	return pass
}

func (c *colony) install(_ context.Context, r spec.Release, _ uint32) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.full && c.installed != r.Number {
		return errors.New("the colony is full")
	}
	c.installed = r.Number
	return nil
}

func (c *colony) machines() (all []spec.Machine) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, m := range []*gateMachine{c.a, c.b} {
		all = append(all, spec.Machine{ID: fmt.Sprint(i), Up: true, Heard: true, Report: m.Reporter.Report()})
	}
	return all
}

func (c *colony) call(ctx context.Context, method string, params, result any) error {
	c.mu.Lock()
	leaderless, state, copies, snapshots := c.leaderless, c.board, c.copies, c.snapshots
	c.mu.Unlock()
	switch {
	case leaderless:
		return honeyant.Unavailable
	case method == "hosting.machines":
		*result.(*[]spec.Machine) = c.machines()
	case method == "service.list":
		*result.(*[]api.ServiceStatus) = []api.ServiceStatus{{Path: "/apps/shop", Node: "0", State: state, Copies: copies}}
	case method == "service.copies":
		*result.(*forward.Targets) = forward.Targets{Release: copies.Served}
	case method == "snapshot.ls":
		*result.(*[]snapshot.Snapshot) = snapshots
	case method == "change.admit":
		*result.(*bool) = c.admit(params.(spec.Release))
	default:
		return c.store.Call(ctx, method, params, result)
	}
	return nil
}

func (c *colony) put(key string, value any) registry.Entry {
	text, _ := json.Marshal(value)
	if err := c.store.Put(c.Context(), key, text); err != nil {
		c.Fatal(err)
	}
	e, _ := c.store.Get(c.Context(), key)
	return e
}

func numbered(n int) spec.Release {
	return spec.Release{App: "shop", Number: n, Files: strings.Repeat("0", 64)}
}

func (c *colony) deploy(r spec.Release) {
	c.put(spec.AppKey("shop"), spec.App{Name: "shop"})
	c.put(spec.ReleaseKey("shop", r.Number), spec.ReleaseRecord{Env: map[string]string{"N": fmt.Sprint(r.Number)}})
	c.put("sites/shop.test", spec.Site{Name: "shop.test", PHP: "/apps/shop", Home: "/apps/shop", UID: spec.FirstOwnUser, Release: r})
}

// after checks the files, and for each machine the release at its gate and that of its PHP.
func (c *colony) after(d time.Duration, want string) {
	c.Helper()
	time.Sleep(d)
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	got := fmt.Sprint("files ", c.installed)
	for _, m := range []*gateMachine{c.a, c.b} {
		var open spec.Release
		m.gate().Opened(&open)
		got += fmt.Sprintf(", %d/%s", open.Number, m.php)
	}
	if got != want {
		c.Fatalf("got %q, want %q", got, want)
	}
}

func TestFilesChangeOnlyWhenAllMachinesHaveDrained(t *testing.T) {
	play(t, func(c *colony) {
		c.deploy(numbered(1))
		c.after(time.Second, "files 1, 1/1, 1/1")
		running := c.b.request()
		c.deploy(numbered(2))
		c.after(DrainLimit/2, "files 1, 0/, 0/1")
		running.Close()
		c.after(time.Second, "files 2, 2/2, 2/2")

		c.b.request() // it never ends
		c.deploy(numbered(3))
		c.after(DrainLimit+slowPace, "files 3, 3/3, 3/3")

		c.b.stop()
		c.deploy(numbered(4))
		c.after(DrainLimit, "files 3, 0/, 3/3")
		c.after(othersLimit-DrainLimit+time.Second, "files 4, 4/4, 3/3")
		c.b.start(c.b.NodeDir)
		c.after(time.Second, "files 4, 4/4, 4/4")

		_ = c.store.Put(c.Context(), "sites/shop.test", nil)
		c.after(time.Second, "files 4, 0/, 0/")
		if gates := c.a.Reporter.Report().Gates; len(gates) > 0 {
			c.Error(gates)
		}
	})
}

func TestARestartClosesNoGateButABootWaitsForTheColony(t *testing.T) {
	play(t, func(c *colony) {
		c.deploy(numbered(1))
		c.after(time.Second, "files 1, 1/1, 1/1")
		c.locked(func() { c.leaderless = true })
		for _, m := range []*gateMachine{c.a, c.b} {
			m.stop()
			if m == c.b {
				_ = os.WriteFile(m.bootFile(), []byte("earlier"), 0o600)
			}
			m.start(m.NodeDir)
		}
		c.after(time.Hour, "files 1, 1/1, 0/1")
		c.locked(func() { c.leaderless = false })
		c.after(3*time.Second, "files 1, 1/1, 1/1")
	})
}

func TestAFailedInstallIsReportedAndAPauseHolds(t *testing.T) {
	play(t, func(c *colony) {
		c.deploy(numbered(1))
		c.after(time.Second, "files 1, 1/1, 1/1")
		c.locked(func() { c.full = true })
		c.deploy(numbered(2))
		c.after(3*time.Second, "files 1, 0/, 0/")
		if g := c.machines()[0].Report.Gate("shop"); g.Problem == nil || g.Problem.Text != "the colony is full" {
			c.Fatal(g)
		}
		c.deploy(numbered(1))
		c.after(time.Second, "files 1, 1/1, 1/1")

		paused := numbered(1)
		paused.Paused = true
		running := c.b.request()
		c.deploy(paused)
		c.after(time.Second, "files 1, 0/, 0/1")
		before := spec.Undrained(c.machines(), paused)
		running.Close()
		c.after(time.Hour, "files 1, 0/, 0/")
		if after := spec.Undrained(c.machines(), paused); len(before) != 1 || len(after) != 0 {
			c.Fatal(before, after)
		}
		c.deploy(numbered(1))
		c.after(time.Second, "files 1, 1/1, 1/1")
	})
}

func TestAServiceStopsAfterTheDrainAndOpensTheGatesByAnswering(t *testing.T) {
	play(t, func(c *colony) {
		deploy := func(n int) registry.Entry {
			c.put("sites/shop.test", spec.Site{Name: "shop.test", Follow: "/apps/shop:80", Release: numbered(n)})
			return c.put("services/apps/shop", spec.Service{Path: "/apps/shop", Release: numbered(n)})
		}
		runs := func(def registry.Entry, state string) {
			c.a.Reporter.SetServices([]spec.ServiceReport{{Path: "/apps/shop", Version: def.Version, Answers: true}})
			c.locked(func() { c.board = state })
		}
		first := deploy(1)
		runs(first, failover.Running)
		c.after(time.Second, "files 0, 1/, 1/")
		began, running := time.Now(), c.b.request()
		AwaitDrain(c.Context(), c.a.Colony, &spec.Service{Release: numbered(1)}, first) // a plain restart
		time.AfterFunc(5*time.Second, func() { running.Close() })
		second := deploy(2)
		AwaitDrain(c.Context(), c.a.Colony, &spec.Service{Release: numbered(1)}, second)
		if took := time.Since(began); took < 5*time.Second || took > 6*time.Second {
			c.Errorf("the service has stopped after %s", took)
		}
		c.after(time.Minute, "files 0, 0/, 0/")
		runs(second, failover.Starting) // only Docker's proxy listens
		c.after(time.Minute, "files 0, 0/, 0/")
		runs(second, failover.Running)
		c.after(2*slowPace, "files 0, 2/, 2/")
	})
}

// Visitors wait at the other gates for a minute at most, and the leader has used half of that.
func TestAServiceThatLosesItsPortAwaitsNoGateAgain(t *testing.T) {
	for port, want := range map[int]time.Duration{80: othersLimit, 81: leftPortLimit, 0: leftPortLimit} {
		play(t, func(c *colony) {
			running := spec.Service{Path: "/apps/shop", Port: 80, Release: numbered(1)}
			c.put("sites/shop.test", spec.Site{Name: "shop.test", Root: "/apps/shop", Release: numbered(1)})
			c.after(time.Second, "files 1, 1/, 1/") // these gates never close
			next := c.put("services/apps/shop", spec.Service{Path: "/apps/shop", Port: port, Release: numbered(2)})
			began := time.Now()
			AwaitDrain(c.Context(), c.a.Colony, &running, next)
			if took := time.Since(began); took != want {
				c.Errorf("with port %d, the service has stopped after %s, want %s", port, took, want)
			}
		})
	}
}

func TestAGateStaysClosedWhileItsGatewayServesADroppedName(t *testing.T) {
	play(t, func(c *colony) {
		serves := func(d time.Duration, sites ...spec.SiteReport) {
			for range d / time.Second {
				c.b.Reporter.SetGateway(spec.GatewayReport{Sites: sites})
				time.Sleep(time.Second)
			}
		}
		dropped := spec.SiteReport{Name: "old.test", Served: true, Release: spec.Release{App: "shop"}}
		foreign := spec.SiteReport{Name: "blog.test", Served: true, Release: spec.Release{App: "blog"}}
		kept := spec.SiteReport{Name: "shop.test", Served: true, Release: numbered(1)}
		c.deploy(numbered(1))
		c.after(time.Second, "files 1, 1/1, 1/1")
		serves(time.Second, dropped, foreign, kept)
		c.deploy(numbered(2))
		serves(unloadPatience, dropped, foreign, kept)
		if g := c.machines()[1].Report.Gate("shop"); g.Problem != nil {
			c.Errorf("a slow gateway counts as failed: %v", g.Problem)
		}
		serves(5*time.Minute, dropped, foreign, kept)
		c.after(0, "files 2, 2/2, 0/2")
		if g := c.machines()[1].Report.Gate("shop"); g.Problem == nil || !strings.Contains(g.Problem.Text, "serves old.test, which") {
			c.Errorf("the gate does not say why it is closed: %v", g.Problem)
		}
		serves(2*slowPace, foreign, kept)
		c.after(0, "files 2, 2/2, 2/2")
		if g := c.machines()[1].Report.Gate("shop"); g.Problem != nil {
			c.Errorf("the problem stays: %v", g.Problem)
		}
	})
}
