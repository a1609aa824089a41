// This file switches a machine's sites from one release to the next. Each machine closes its gate,
// which pauses new requests, and drains the running ones. When all have, the files or the service
// change, and the gates open. No machine leads: each follows the definitions and reads the others'
// reports.
//
// A gate opens only on a complete release. Neither an unreachable colony nor a restart of the
// daemon closes one.

package agent

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// gateRetryPace is the time between two tries of what has failed.
const gateRetryPace = time.Second

// AppPools runs the FPMs of applications. See Pools.
type AppPools interface {
	StartApp(ctx context.Context, id uint32, env map[string]string) error
	StopApp(ctx context.Context, id uint32) error
}

// Gates keeps the gates of one machine.
type Gates struct {
	NodeDir  string
	Reporter *spec.Reporter
	// Colony's Call must also reach hosting.machines, service.list, snapshot.ls and change.admit.
	Colony registry.Client
	Pools  AppPools // nil if the machine can run none
	// Install gives the directory of an application its release, unless its sites name another one.
	Install func(ctx context.Context, r spec.Release, uid uint32) error
	Reroute func(dir string) // forward.Forwarder.Reroute
	Refresh func()           // forward.Forwarder.Refresh; may be nil
	Log     *slog.Logger

	passages map[string]*passage // by application; only Run touches it
	mu       sync.Mutex
	reports  map[string]spec.GateReport
}

// wanted is what the sites of an application ask for.
type wanted struct {
	release spec.Release
	uid     uint32 // of its FPM
	service bool
	guards  string // spec.Site.SumOfGuards
	static  spec.StaticRules
}

// Run returns when ctx ends, and leaves the gates as they are.
func (k *Gates) Run(ctx context.Context) {
	k.passages, k.reports = map[string]*passage{}, map[string]spec.GateReport{}
	k.forgetEarlierBoot()
	for ctx.Err() == nil {
		allowed, changed := k.Reporter.Allowed()
		period, cancel := context.WithCancel(ctx)
		var follower sync.WaitGroup
		if allowed.Sites {
			follower.Go(func() { k.follow(ctx, period) })
		} else {
			k.keep(ctx, nil)
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
		cancel()
		follower.Wait()
	}
	for _, p := range k.passages {
		p.stop()
	}
}

// bootFile has no application's name.
func (k *Gates) bootFile() string { return filepath.Join(spec.GatesDir(k.NodeDir), ".boot") }

// forgetEarlierBoot closes the gates of a machine that was off. The others have not waited for it.
func (k *Gates) forgetEarlierBoot() {
	if boot, _ := os.ReadFile(k.bootFile()); string(boot) != proc.BootID() {
		_ = os.RemoveAll(spec.GatesDir(k.NodeDir)) // else the first list closes what is out of date
	}
}

func (k *Gates) follow(whole, period context.Context) {
	k.Colony.Follow(period, registry.Sites, func(period context.Context) error {
		all, err := listWanted(period, k.Colony)
		if err == nil {
			k.keep(whole, all)
		}
		return err
	}, nil)
}

// listWanted returns the applications that have a site. The leader stores their sites one by one,
// so the last one that it has stored counts.
func listWanted(ctx context.Context, colony registry.Client) (map[string]wanted, error) {
	entries, err := colony.List(ctx, registry.Sites)
	last, stored, sites := map[string]spec.Site{}, map[string]time.Time{}, map[string][]spec.Site{}
	for _, e := range entries {
		var s spec.Site
		unread := json.Unmarshal(e.Value, &s)
		app := s.Release.App
		if unread != nil || app == "" || s.Check() != nil {
			continue
		}
		sites[app] = append(sites[app], s)
		if !e.Modified.Before(stored[app]) {
			last[app], stored[app] = s, e.Modified
		}
	}
	all := map[string]wanted{}
	for app, s := range last {
		all[app] = wanted{s.Release, s.UID, s.Follow != "", s.SumOfGuards(), spec.RulesOf(sites[app]...)}
	}
	return all, err
}

// keep has a passage for each of these applications, and no other gate.
func (k *Gates) keep(ctx context.Context, all map[string]wanted) {
	before := map[string]wanted{}
	for app, p := range k.passages {
		if all[app] == p.wanted {
			continue
		}
		before[app] = p.wanted
		p.stop()
		delete(k.passages, app)
		if all[app] == (wanted{}) {
			k.report(app, spec.GateReport{})
		}
		if all[app].uid != p.uid {
			p.stopPool(ctx)
		}
	}
	k.removeOthers(all)
	for app, w := range all {
		if k.passages[app] == nil {
			k.passages[app] = k.begin(ctx, w, before[app])
		}
	}
}

func (k *Gates) removeOthers(all map[string]wanted) {
	dir := spec.GatesDir(k.NodeDir)
	files, _ := os.ReadDir(dir) // it exists only with applications
	for _, f := range files {
		if app, _, _ := strings.Cut(f.Name(), "."); app != "" && all[app] == (wanted{}) {
			_ = os.Remove(filepath.Join(dir, f.Name())) // no site leads there
		}
	}
	if len(all) == 0 || len(files) > 0 {
		return
	}
	err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(k.bootFile(), []byte(proc.BootID()), 0o600))
	if err != nil {
		k.Log.Warn("requests to applications will wait after each start of the daemon", "error", err)
	}
}

// report takes the zero value for an application that is gone.
func (k *Gates) report(app string, r spec.GateReport) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.reports[app] = r
	if r.State == "" {
		delete(k.reports, app)
	}
	var all []spec.GateReport
	for _, app := range slices.Sorted(maps.Keys(k.reports)) {
		all = append(all, k.reports[app])
	}
	k.Reporter.SetGates(all)
}
