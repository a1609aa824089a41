package controller

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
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
	"github.com/honeyant/honeyant/hosting/failover"
)

// colony plays two machines. A service does what its command says: see playService.
type colony struct {
	*testing.T
	store registry.Client
	mount string

	mu         sync.Mutex
	leader     *Coordinator
	resign     context.CancelFunc
	facts      map[string]bool
	writes     int
	diesAt     int // the leader dies after that write, before it learns the outcome
	calls      int
	afterWrite func() // may be nil
	warnings   []string
}

func play(t *testing.T, test func(c *colony)) {
	synctest.Test(t, func(t *testing.T) {
		c := &colony{T: t, store: registrytest.New(), facts: map[string]bool{}, resign: func() {}}
		c.locked(c.elect)
		test(c)
	})
}

func (c *colony) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *colony) set(fact string, to bool) { c.locked(func() { c.facts[fact] = to }) }

// elect replaces the leader by one that remembers nothing.
func (c *colony) elect() {
	c.resign()
	term, resign := context.WithCancel(c.Context())
	call := func(ctx context.Context, method string, params, result any) (err error) {
		c.locked(func() {
			if term.Err() == nil {
				err = c.answer(ctx, method, params, result)
			}
		})
		if term.Err() != nil {
			return honeyant.NotLeader
		}
		return err
	}
	restoring := func() (is bool) {
		c.locked(func() { is = c.facts["restoring"] })
		return is
	}
	c.resign = resign
	c.leader = NewCoordinator(Options{Call: call, Log: slog.New(slog.DiscardHandler), Steady: Steady, Restoring: restoring})
	go c.leader.Run(term)
}

func (c *colony) answer(ctx context.Context, method string, params, result any) error {
	c.calls++
	switch method {
	case "hosting.machines":
		_, machines := c.reports()
		return json.Unmarshal(encode(machines), result)
	case "service.list":
		status, _ := c.reports()
		return json.Unmarshal(encode(status), result)
	case "service.owner":
		if c.facts["stuck"] {
			*result.(*honeyant.NodeID) = 1
		}
		return nil
	case "registry.put":
		if c.facts["no room for "+params.(registry.Change).Key] {
			return invalid("it is full")
		}
		c.writes++
		if c.afterWrite != nil {
			defer c.afterWrite()
		}
		if c.writes == c.diesAt {
			defer c.elect()
		}
	}
	return c.store.Call(ctx, method, params, result)
}

func (c *colony) reports() (status []api.ServiceStatus, _ []spec.Machine) {
	r := spec.Report{Allowed: spec.AllowedRoles{Sites: true, Services: true}, Gateway: &spec.GatewayReport{}}
	serves := map[string]bool{}
	for _, e := range c.list(registry.Services) {
		def := c.acting(e)
		e.Value = encode(def)
		s := playService(e, &r)
		playCopies(def, &s)
		status = append(status, s)
		serves[followed(def)] = s.State == failover.Running && def.Command[0] != "errors" && def.Verifier == ""
	}
	for _, e := range c.list(registry.Sites) {
		site := decode[spec.Site](e.Value)
		s := spec.SiteReport{Name: site.Name, Version: e.Version, Served: true, Probed: true, NeedsCertificate: true}
		if c.entry("sites/*.org").Version == 0 {
			s.CertificateUntil = time.Now().Add(time.Hour)
		}
		switch {
		case site.Root == "/refused":
			s.Refused, s.Problem = true, &spec.Problem{Text: "the port is taken"}
		case c.facts[site.Name+" fails"], slices.Contains(site.To, "http://dead"), site.Follow != "" && !serves[site.Follow], site.PHP != "" && !serves["/db:3306"]:
			s.Problem = &spec.Problem{Text: "it answers 502"}
		}
		c.playGate(e, &s, &r)
		r.Gateway.Sites = append(r.Gateway.Sites, s)
	}
	b := spec.Machine{ID: "n2", Name: "b", Up: true, Heard: true, Report: r}
	if c.facts["b stays open on 2"] {
		b.Report.Gates = []spec.GateReport{{Release: shop(2).Sites[0].Release, State: spec.GateOpen}}
	}
	if site := r.Gateway.Sites; c.facts["2 errs on b"] && site[0].Release.Number == 2 {
		tried := site[0]
		tried.Beside, tried.TrialProblem = true, &spec.Problem{Text: "it answers 500"}
		b.Report.Gateway = &spec.GatewayReport{Sites: []spec.SiteReport{tried}}
	}
	if c.facts["b is down"] {
		b = spec.Machine{ID: "n2", Name: "b", Report: spec.Report{Allowed: r.Allowed}}
	}
	return status, []spec.Machine{{ID: "n1", Name: "a", Up: true, Heard: true, Report: r}, b}
}

// acting returns a definition with the command that it behaves like. A recipe works.
func (c *colony) acting(e registry.Entry) spec.Service {
	def := decode[spec.Service](e.Value)
	if def.Recipe != "" {
		def.Command = []string{def.Recipe}
	}
	for _, does := range []string{"silent", "exits", "stops"} {
		if c.facts[def.Command[0]+": "+does] {
			def.Command = []string{does}
		}
	}
	return def
}

// playService has the slow ones take ten minutes.
func playService(e registry.Entry, machine *spec.Report) api.ServiceStatus {
	def, age := decode[spec.Service](e.Value), time.Since(e.Modified)
	s := api.ServiceStatus{Path: def.Path, State: failover.Starting, Node: "n1", Name: "a", Epoch: e.Version}
	r := spec.ServiceReport{Path: def.Path, Version: e.Version}
	exits := func(count time.Duration) {
		if count >= 3 {
			s.Problems = []api.ServiceProblem{{Kind: failover.Exits, Count: int(count), Text: "It keeps exiting."}}
		}
	}
	switch does, early := def.Command[0], age < 10*time.Minute; {
	case age < time.Second, does == "follows-a-slow-stop" && early:
		s.State, r.Version, r.Answers = failover.Running, e.Version-1, true
	case does == "missing", does == "pulls" && early:
		s = api.ServiceStatus{}
		r.Lacks, r.Preparing = []spec.Problem{{Text: "it is missing"}}, does == "pulls"
	case does == "exits", does == "blinks" && age%(4*time.Second) < 2*time.Second, does == "dies-later" && age > 50*time.Second:
		exits(age / (4 * time.Second))
	case does == "does-not-build" && age < 20*time.Second:
		r.Preparing = true
	case does == "does-not-build":
		s.Problems = []api.ServiceProblem{{Kind: failover.Exits, Count: 1, Text: "It cannot start: " + failover.FirstBuildFailed + "."}}
		r.Preparing = true // the next try has begun
	case does == "follows-exits" && age < 20*time.Second:
		exits(30)
	case does == "recovers" && early, does == "silent-and-busy":
		machine.Bytes = uint64(age.Seconds()) << 20
	case does == "silent-beside-a-busy-one":
		machine.Bytes, r.Idle = uint64(age.Seconds())<<20, true
	case does == "hangs-and-moves":
		s.Epoch, r.Answers = uint64(age/time.Minute), true
		if age%time.Minute < 3*time.Second {
			s.State = failover.Running
		}
	case does == "stops":
		s.State = failover.Stopping
	case does == "stalls" && early:
		machine.Stalled = true
	case does == "silent", does == "idles" && early:
	default:
		s.State, r.Answers = failover.Running, true
		r.Warming = does == "warms" && early
		if does == "limps" || does == "limps-at-first" && age < time.Minute {
			r.Faults = []spec.Problem{{Text: "Its worker crashes."}}
		}
	}
	machine.Services = append(machine.Services, r)
	return s
}

func (c *colony) list(prefix string) []registry.Entry {
	all, _ := c.store.List(c.Context(), prefix)
	return all
}

func (c *colony) entry(key string) registry.Entry {
	e, _ := c.store.Get(c.Context(), key)
	return e
}

func (c *colony) client() *Client {
	call := func(ctx context.Context, method string, params, result any) error {
		c.mu.Lock()
		if strings.HasPrefix(method, "registry.") {
			defer c.mu.Unlock()
			return c.answer(ctx, method, params, result)
		}
		leader := c.leader
		c.mu.Unlock()
		answer, err := leader.Methods()[method](ctx, encode(params))
		if err != nil || result == nil {
			return err
		}
		return json.Unmarshal(encode(answer), result)
	}
	return &Client{Call: call, Mount: c.mount, Warn: func(text string) { c.warnings = append(c.warnings, text) }}
}

func service(path string, port int, command string) Request {
	return Request{Services: []spec.Service{{Path: path, Port: port, Command: []string{command}}}}
}

func app(command string) Request { return service("/app", 80, command) }

func sites(all ...spec.Site) Request { return Request{Sites: all, Replace: true} }

func (c *colony) works(r Request) {
	c.Helper()
	change, err := c.client().Try(c.Context(), r)
	if err != nil || !Works(change) {
		c.Fatalf("%v: %+v, %v", r.Keys(), change, err)
	}
}

func (c *colony) ends(r Request, state spec.ChangeState, why string) {
	c.Helper()
	change, err := c.client().Try(c.Context(), r)
	if err != nil || change.State != state || !strings.Contains(Explain(change), why) {
		c.Fatalf("want %s for %q: %+v, %v", state, why, change, err)
	}
}

func (c *colony) refuses(r Request, why string) {
	c.Helper()
	change, err := c.client().Try(c.Context(), r)
	if err == nil || change.ID != "" || !strings.Contains(err.Error(), why) {
		c.Fatalf("want a refusal for %q: %+v, %v", why, change, err)
	}
}

// abandon is a command that dies after two seconds.
func (c *colony) abandon(r Request) {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), 2*time.Second)
	defer cancel()
	change, err := c.client().Try(ctx, r)
	if change.ID == "" {
		c.Fatal(err)
	}
}

// has checks the definitions now.
func (c *colony) has(want string) {
	c.Helper()
	var got []string
	for _, e := range c.list("s") {
		d := define(e.Key, e.Value)
		got = append(got, strings.TrimSpace(strings.Join(d.service.Command, "")+d.site.Name+" "+d.site.Flags()))
	}
	if strings.Join(got, ", ") != want {
		c.Fatalf("the colony has %q, want %q", got, want)
	}
}

// settles checks them after all trials, and that the leader then rests.
func (c *colony) settles(want string) {
	c.Helper()
	time.Sleep(20 * time.Minute)
	c.has(want)
	c.locked(func() { c.calls = 0 })
	time.Sleep(time.Minute)
	c.locked(func() {
		if plans := c.list(planPrefix); c.calls > 0 || len(plans) > 0 {
			c.Errorf("%d calls at rest, and %d plans", c.calls, len(plans))
		}
	})
}

// Paused holds a pause without a procedure.
// It calls work while services are stopped, and then lets them start again. If ctx ends first,
// the leader does that once no restore is under way.
func (c *Client) Paused(ctx context.Context, paths []string, work func() error) error {
	id := newID()
	if err := c.Pause(ctx, Request{ID: id, Pause: paths}); err != nil {
		return err
	}
	held, release := context.WithCancel(ctx)
	defer release()
	go c.keepPaused(held, id)
	err := work()
	if ctx.Err() != nil {
		return err
	}
	return errors.Join(err, c.EndPause(ctx, id))
}
