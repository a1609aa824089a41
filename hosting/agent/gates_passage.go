// This file takes one machine through the steps to one release. A newer definition ends that at any
// step. Each step can be repeated, and the gate opens only after the last.

package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// DrainLimit is how long running requests may delay a release.
	DrainLimit = 20 * time.Second
	// othersLimit is how long to wait for the other machines. They also stop their FPMs.
	othersLimit = DrainLimit + 10*time.Second
	// loadLimit is how long a gate waits for this machine's gateway to load the release's sites.
	loadLimit = 10 * time.Second
	// unloadPatience is how long a gateway may serve a dropped name before that is a problem.
	unloadPatience = 30 * time.Second
	// askDeadline bounds a question to the colony.
	askDeadline = 10 * time.Second
	// longestGateRetry is the most time between two tries of an install.
	longestGateRetry = 30 * time.Second
)

type passage struct {
	*Gates
	wanted
	before wanted // of the passage that this one replaces, if there is one
	gate   spec.Gate
	state  spec.GateState
	stop   func() // returns once it has ended
}

func (k *Gates) begin(ctx context.Context, w, before wanted) *passage {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	p := &passage{Gates: k, wanted: w, before: before, gate: spec.GateOf(k.NodeDir, w.release.App)}
	p.stop = func() {
		cancel()
		<-ended
	}
	go func() {
		defer close(ended)
		p.run(ctx)
	}()
	return p
}

func (p *passage) tell(state spec.GateState) {
	p.state = state
	p.note(nil)
}

func (p *passage) note(problem *spec.Problem) {
	p.report(p.release.App, spec.GateReport{Release: p.release, State: p.state, Problem: problem})
}

func (p *passage) run(ctx context.Context) {
	_ = p.gate.CloseStandIn() // of a passage that was cut off; each request checks it in any case
	var open spec.GateNote
	switch {
	case p.gate.Opened(&open).IsZero():
	case open.Release == p.release && open.Guards == p.guards:
		p.tell(spec.GateOpen)
		p.insist(ctx, p.gate.CloseProbes) // the release beside it may have been taken back
		p.startPool(ctx)
		return
	case open.StaysOpen(p.guards):
		p.replaceBeside(ctx)
		return
	default:
		p.openStandIn(ctx, open)
	}
	p.tell(spec.GateDraining)
	p.drain(ctx)
	if ctx.Err() != nil {
		return
	}
	p.tell(spec.GateClosed)
	if p.service && !p.release.Paused && p.Refresh != nil { // a pause has closed the service's listener
		p.Refresh()
	}
	switch {
	case p.release.Paused:
		return
	case p.release.InCopies():
		await(ctx, p.copyAnswers)
	case p.service:
		await(ctx, p.serviceAnswers)
	default:
		awaitMachines(ctx, p.Colony, p.mayInstall)
		p.install(ctx)
		p.startPool(ctx)
	}
	loading, cancel := context.WithTimeout(ctx, loadLimit)
	defer cancel()
	await(loading, p.gatewayHasLoaded)
	p.awaitUnloading(ctx)
	p.open(ctx)
	if ctx.Err() == nil {
		p.tell(spec.GateOpen)
	}
}

// drain also stops the FPM, since a script may go on after its answer.
func (p *passage) drain(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, DrainLimit)
	defer cancel()
	p.insist(ctx, func() error {
		err := p.gate.Close(limited)
		if errors.Is(err, context.DeadlineExceeded) {
			p.Log.Warn("requests still run while an application's release changes", "app", p.release.App, "waited", DrainLimit)
			return nil
		}
		return err
	})
	if ctx.Err() == nil {
		p.stopPool(ctx)
	}
}

// insist repeats work until it succeeds. One failure may be an election; the second is reported.
func (p *passage) insist(ctx context.Context, work func() error) {
	for failures := 0; ctx.Err() == nil; failures++ {
		err := work()
		if err == nil || ctx.Err() != nil {
			p.note(nil)
			return
		}
		if failures > 0 {
			p.Log.Warn("cannot put a release live", "app", p.release.App, "release", p.release.Number, "error", err)
			p.note(&spec.Problem{Text: err.Error()})
		}
		_ = wait.For(ctx, wait.Nth(failures, gateRetryPace, longestGateRetry)) // the loop sees the end
	}
}

// mayInstall does not wait for the others if one is open on this release: it is installed then.
func (p *passage) mayInstall(machines []spec.Machine) bool {
	open := func(m spec.Machine) bool {
		g := m.Report.Gate(p.release.App)
		return g.Release == p.release && g.State.Runs()
	}
	return len(spec.Undrained(machines, p.release)) == 0 || slices.ContainsFunc(machines, open)
}

func (p *passage) stopPool(ctx context.Context) {
	if p.Pools == nil || p.uid == 0 {
		return
	}
	if err := p.Pools.StopApp(ctx, p.uid); err != nil {
		p.Log.Warn("cannot stop an application's PHP", "app", p.release.App, "error", err)
	}
}

// startPool leaves an FPM that does not start to the gateway's probes, which name the cause.
func (p *passage) startPool(ctx context.Context) {
	if p.Pools == nil || p.uid == 0 {
		return
	}
	var env map[string]string
	p.insist(ctx, func() (err error) {
		env, err = isolation.Provide(ctx, p.Colony, p.release)
		return err
	})
	if ctx.Err() != nil {
		return
	}
	if err := p.Pools.StartApp(ctx, p.uid, env); err != nil {
		p.Log.Warn("cannot start an application's PHP", "app", p.release.App, "error", err)
	}
}

// serviceAnswers needs two words. The board knows that a program is behind the port, and not only
// Docker's proxy. The machine knows which definition that program runs.
func (p *passage) serviceAnswers(ctx context.Context) bool {
	dir := spec.AppDir(p.release.App)
	def, err := p.Colony.Get(ctx, spec.ServiceKey(dir))
	if err != nil || releaseOf(def) != p.release {
		return false
	}
	var board []api.ServiceStatus
	err = api.ServiceListMethod.Query(ctx, p.Colony.Call, &board)
	i := slices.IndexFunc(board, func(s api.ServiceStatus) bool { return s.Path == dir && s.State == failover.Running })
	if err != nil || i < 0 { // the next question would go to all machines
		return false
	}
	var machines []spec.Machine
	err = spec.HostingMachinesMethod.Query(ctx, p.Colony.Call, &machines)
	answers := func(r spec.ServiceReport) bool { return r.Path == dir && r.Version == def.Version && r.Answers }
	return err == nil && slices.ContainsFunc(machines, func(m spec.Machine) bool {
		return m.ID == board[i].Node && slices.ContainsFunc(m.Report.Services, answers)
	})
}

// gatewayHasLoaded keeps requests from the port or directory of the release before.
func (p *passage) gatewayHasLoaded(ctx context.Context) bool {
	here := spec.Machine{Report: p.Reporter.Report()}
	if here.Report.Gateway == nil {
		return true
	}
	entries, err := p.Colony.List(ctx, registry.Sites)
	loaded := here.SiteReports()
	return err == nil && !slices.ContainsFunc(entries, func(e registry.Entry) bool {
		return releaseOf(e).App == p.release.App && (loaded[e.Key] == nil || loaded[e.Key].Version != e.Version)
	})
}

// awaitUnloading has no limit, since a dropped name would serve the release without its login.
// The problem that it reports lets the leader take the change back.
func (p *passage) awaitUnloading(ctx context.Context) {
	began := time.Now()
	await(ctx, func(ctx context.Context) bool {
		names, err := p.droppedNames(ctx)
		if len(names) > 0 && time.Since(began) >= unloadPatience {
			p.note(&spec.Problem{
				Text: fmt.Sprintf("the gateway still serves %s, which the application no longer has", strings.Join(names, ", ")),
				Do:   "Read the gateway's log there to see why it has not loaded the change.",
			})
		}
		return err == nil && len(names) == 0
	})
}

// droppedNames returns the names that lead to the gate in this machine's gateway, but no longer in
// the registry. A gateway that does not report has none.
func (p *passage) droppedNames(ctx context.Context) (names []string, _ error) {
	here := spec.Machine{Report: p.Reporter.Report()}
	for key, r := range here.SiteReports() {
		if !r.Served || r.Release.App != p.release.App {
			continue
		}
		e, err := p.Colony.Get(ctx, key)
		if err != nil {
			return nil, err
		}
		if releaseOf(e).App != p.release.App {
			names = append(names, r.Name)
		}
	}
	slices.Sort(names)
	return names, nil
}
