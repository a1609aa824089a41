// Units keeps a machine's units for the colony's services, and collects their reports.
//
// Each unit runs `honeyant service run`, which outlives a restart of the daemon and decides itself
// whether it stands by. Units exist only while the machine's root allows services. A colony that
// does not answer removes none, and a runner that has fallen silent never looks well.

package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	// silence is how long a runner's report counts, and how long a new unit has for its first.
	silence = 3*spec.ServiceReportPace + 5*time.Second
	// keepPace is the time between rounds while there are services.
	keepPace = 3 * time.Second
	// A start fails while the unit still stops. The pause before the next try grows from startPace.
	startPace = 20 * time.Millisecond
)

// Units follows the definitions. Note is safe for concurrent use.
type Units struct {
	// Daemon is api.Client.Call of this daemon. Without it, older runners are left alone.
	Daemon func(ctx context.Context, method string, params, result any) error

	reporter *spec.Reporter
	systemd  *Systemd
	mount    func() string
	log      *slog.Logger
	renewed  map[string]bool // by path: its older runner was restarted
	recent   map[string]bool // the paths that the last round has found defined or paused

	wake  chan struct{}
	mu    sync.Mutex
	heard map[string]heard // by path
}

type heard struct {
	spec.ServiceReport // zero: the wait for the first began at that time
	at                 time.Time
}

type definition struct {
	spec.Service
	version uint64
}

// NewUnits takes a nil systemd if something else supervises. mount returns "" if there is none.
func NewUnits(reporter *spec.Reporter, systemd *Systemd, mount func() string, log *slog.Logger) *Units {
	return &Units{reporter: reporter, systemd: systemd, mount: mount, log: log, wake: make(chan struct{}, 1), heard: map[string]heard{},
		renewed: map[string]bool{}}
}

// Note takes a runner's report.
func (k *Units) Note(_ context.Context, r spec.ServiceReport) (none struct{}, _ error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.heard[r.Path] = heard{r, time.Now()}
	wait.Wake(k.wake)
	return none, nil
}

// Run returns when ctx ends, and leaves the units running.
func (k *Units) Run(ctx context.Context, colony registry.Client) {
	for ctx.Err() == nil {
		allowed, changed := k.reporter.Allowed()
		period, cancel := context.WithCancel(ctx)
		lists := make(chan []definition, 1)
		var follower sync.WaitGroup
		if allowed.Services {
			follower.Go(func() { k.follow(period, colony, lists) })
		} else {
			lists <- nil
		}
		k.keep(period, colony, lists, changed)
		cancel()
		follower.Wait()
	}
}

// follow sends each new list of the definitions.
func (k *Units) follow(ctx context.Context, colony registry.Client, lists chan<- []definition) {
	read := func(ctx context.Context) error {
		all, err := listServices(ctx, colony)
		if err != nil {
			return err
		}
		select {
		case lists <- all:
		case <-ctx.Done():
		}
		return nil
	}
	colony.Follow(ctx, registry.Services, read, func(err error) { k.log.Debug("cannot read the colony's services", "error", err) })
}

func listServices(ctx context.Context, colony registry.Client) (all []definition, _ error) {
	entries, err := colony.List(ctx, registry.Services)
	for _, e := range entries {
		d := definition{version: e.Version}
		err = errors.Join(err, json.Unmarshal(e.Value, &d.Service))
		all = append(all, d)
	}
	return all, err
}

// keep does nothing before the first list, and returns when the consent changes.
func (k *Units) keep(ctx context.Context, colony registry.Client, lists <-chan []definition, changed <-chan struct{}) {
	var all []definition
	var reports <-chan struct{}
	var again <-chan time.Time
	var refusals int // of starts, since the last list
	for {
		select {
		case all = <-lists:
			reports, refusals = k.wake, 0
		case <-reports:
		case <-again:
		case <-changed:
			return
		case <-ctx.Done():
			return
		}
		again = nil
		hasPaused := k.sparePaused(ctx, colony, all)
		settled, started := k.round(ctx, all)
		switch {
		case !started:
			again = time.After(wait.Nth(refusals, startPace, keepPace))
			refusals++
		case !settled || hasPaused || len(all) > 0:
			again = worker.After(keepPace)
		}
	}
}

// round reports whether all units that should go are gone, and whether all others were started.
func (k *Units) round(ctx context.Context, all []definition) (settled, started bool) {
	mount := k.mount()
	var failed map[string]error
	var err error
	switch {
	case k.systemd == nil:
	case mount == "" && len(all) > 0:
		k.systemd.unmounted()
	default:
		var services []spec.Service
		for _, d := range all {
			services = append(services, d.Service)
		}
		failed, err = k.systemd.Keep(ctx, mount, services)
	}
	if err != nil && !errors.Is(err, errStopping) && ctx.Err() == nil {
		k.log.Warn("cannot update the units of the colony's services", "error", err)
	}
	reports := k.reports(all, mount, failed)
	k.replaceOutdated(ctx, all, reports)
	k.reporter.SetServices(reports)
	maps.DeleteFunc(failed, func(_ string, fault error) bool { return fault == nil })
	return err == nil, len(failed) == 0
}

func (k *Units) reports(all []definition, mount string, failed map[string]error) (reports []spec.ServiceReport) {
	k.mu.Lock()
	defer k.mu.Unlock()
	defined := map[string]bool{}
	for _, d := range all {
		defined[d.Path] = true
		h, known := k.heard[d.Path]
		if !known {
			h.at = time.Now()
			k.heard[d.Path] = h
		}
		lately := time.Since(h.at) < silence
		var lack spec.Problem
		switch {
		case lately && h.Path != "":
			reports = append(reports, h.ServiceReport)
			continue
		case mount == "":
			lack = spec.Problem{Text: "the colony is not mounted there", Do: "Run there: honeyant mount /srv/colony"}
		case k.systemd == nil:
			lack = spec.Problem{Text: "systemd does not run the daemon there, so nothing starts the service", Do: "Let a supervisor there run this, and restart it when it ends: honeyant service run " + path.Join(mount, d.Path)}
		case failed[d.Unit()] != nil:
			lack = spec.Problem{Text: fmt.Sprint("the service's unit cannot be started: ", failed[d.Unit()]), Do: "Run there: systemctl status " + d.Unit()}
		case lately:
			continue
		default:
			lack = spec.Problem{Text: "the service's unit does not run", Do: fmt.Sprintf("Run there: systemctl start %s. Its log: journalctl -u %[1]s", d.Unit())}
		}
		reports = append(reports, spec.ServiceReport{Path: d.Path, Version: d.version, Lacks: []spec.Problem{lack}})
	}
	maps.DeleteFunc(k.heard, func(path string, h heard) bool {
		return !defined[path] && (h.Path == "" || time.Since(h.at) > silence)
	})
	return reports
}
