// This file collects what status and the alerts need to judge sites and services. It reads only the
// leader's copy of the metadata, and passes on only the names of definitions. Clients and ordinary
// users get no text from a machine's report.

package handlers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/registrar"
	"github.com/honeyant/honeyant/daemon/setup"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta"
)

const (
	// boardSettleTime is how long runners may take to find a new leader.
	boardSettleTime = 15 * time.Second
	// shownSites bounds the sites in a status, which must fit into one answer.
	shownSites = 50
)

// hostingSource runs on the leader.
type hostingSource struct {
	state    meta.Doer // the applied state
	store    *registrar.Store
	added    *setup.SiteNames
	services *leaderServices
}

func newHostingSource(state State, services *leaderServices) *hostingSource {
	own := applied{state}
	store := &registrar.Store{Leader: own, View: func() kv.Reader { return state.View() }}
	return &hostingSource{state: own, store: store, added: &setup.SiteNames{State: own}, services: services}
}

// addTo needs the board's services in the picture, and adds those that the board does not know.
func (hs *hostingSource) addTo(ctx context.Context, p *picture) error {
	if hs == nil {
		return nil
	}
	c := &p.now.Hosting
	c.Settled = hs.services.age() >= boardSettleTime
	for _, one := range p.m.Nodes {
		if !one.Client && one.State != honeyant.NodeRemoved {
			m := availability.Machine{ID: one.ID.String(), Name: one.Name, Up: one.State == honeyant.NodeUp}
			m.Added = hs.added.Of(ctx, one.ID)
			c.Machines = append(c.Machines, m)
		}
	}
	if err := hs.addAbandoned(ctx, p); err != nil {
		return err
	}
	addRuns(p)
	if err := hs.addChanges(ctx, p); err != nil {
		return err
	}
	if err := hs.addStuckPurges(ctx, p); err != nil {
		return err
	}
	if err := hs.addStored(ctx, p); err != nil {
		return err
	}
	if err := hs.addMigrations(ctx, p); err != nil {
		return err
	}
	if err := hs.addApps(ctx, p); err != nil {
		return err
	}
	return hs.addJobs(ctx, p)
}

// addAbandoned adds the directories that a runner has taken, and that no runner reports on.
func (hs *hostingSource) addAbandoned(ctx context.Context, p *picture) error {
	abandoned := func(o meta.Owner) bool {
		listed := func(s api.ServiceStatus) bool { return s.Inode == uint64(o.Dir) }
		return o.Node != 0 && o.Holder == failover.Holder && !slices.ContainsFunc(p.services, listed)
	}
	trees, err := meta.Do(ctx, hs.state, &meta.ListOwners{Volume: honeyant.MainVolume})
	if err != nil || !slices.ContainsFunc(trees.Owners, abandoned) {
		return err
	}
	trees, err = meta.Do(ctx, hs.state, &meta.ListOwners{Volume: honeyant.MainVolume, Paths: true})
	if err != nil {
		return err
	}
	for _, o := range trees.Owners {
		if abandoned(o) && o.Path != "" {
			p.services = append(p.services, api.ServiceStatus{Path: o.Path, Inode: uint64(o.Dir), State: failover.Silent,
				Node: o.Node.String(), Name: hs.services.name(o.Node), Epoch: o.Epoch, Standby: []string{}})
		}
	}
	return nil
}

// addRuns takes one service for each path. The board remembers a replaced directory for a while.
func addRuns(p *picture) {
	c := &p.now.Hosting
	for _, s := range p.services {
		if s.Copies != nil { // it counts only if its definition agrees
			continue
		}
		run := availability.Run{Definition: availability.Definition{Name: s.Path}, Owner: s.Node, Running: s.State == failover.Running}
		run.Present = run.Running || s.State == failover.Starting || s.State == failover.Stopping
		for _, one := range s.Problems {
			run.Flawed = run.Flawed || one.Kind == failover.Settings
			run.Troubled = run.Troubled || one.Kind != failover.Killed && one.Kind != failover.Settings
		}
		addStandby(&run, &s, c.Machines)
		switch i := indexOfRun(c, s.Path); {
		case i < 0:
			c.Services = append(c.Services, run)
		case run.Present || len(run.Standby) > 0:
			c.Services[i] = run
		}
	}
}

// addCopies adds the run of an application in copies, in place of what its last owner has left.
func addCopies(p *picture, def *spec.Service) {
	at := slices.IndexFunc(p.services, func(s api.ServiceStatus) bool { return s.Path == def.Path && s.Copies != nil })
	if at < 0 { // no machine reports on it
		at = len(p.services)
		p.services = append(p.services, api.ServiceStatus{Path: def.Path, State: failover.Ended, Standby: []string{}, Copies: &spec.Copies{Live: def.Release}})
	}
	c, run := &p.now.Hosting, availability.RunOfCopies(p.services[at].Copies)
	run.Name = def.Path
	c.Services = append(slices.DeleteFunc(c.Services, func(r availability.Run) bool { return r.Name == def.Path }), run)
}

// addStandby turns the machines' names into IDs.
func addStandby(run *availability.Run, s *api.ServiceStatus, machines []availability.Machine) {
	run.Memory, run.Free, run.Failed = s.Memory, map[string]int64{}, map[string]string{}
	for _, m := range machines {
		name := cmp.Or(m.Name, m.ID)
		if slices.Contains(s.Standby, name) {
			run.Standby = append(run.Standby, m.ID)
		}
		if slices.Contains(s.Untried, name) {
			run.Untried = append(run.Untried, m.ID)
		}
		if free, known := s.FreeMemory[name]; known {
			run.Free[m.ID] = free
		}
		for _, f := range s.Failed {
			if f.Machine == name {
				run.Failed[m.ID] = f.Cause
			}
		}
	}
}

func indexOfRun(c *availability.Colony, path string) int {
	return slices.IndexFunc(c.Services, func(r availability.Run) bool { return r.Name == path })
}

// addStored adds what the registry has.
func (hs *hostingSource) addStored(ctx context.Context, p *picture) error {
	c := &p.now.Hosting
	var sites []spec.Site
	var services []spec.Service
	err := eachStored(ctx, hs.store, c, registry.Sites, func(e registry.Entry, site spec.Site) {
		c.Sites = append(c.Sites, availability.Definition{Name: site.Name, App: site.Release.App, Age: time.Since(e.Modified)})
		sites = append(sites, site)
	})
	if err != nil {
		return err
	}
	err = eachStored(ctx, hs.store, c, registry.Services, func(e registry.Entry, service spec.Service) {
		if service.Release.InCopies() {
			addCopies(p, &service)
		}
		i := indexOfRun(c, service.Path)
		if i < 0 {
			i = len(c.Services)
			c.Services = append(c.Services, availability.Run{})
			p.services = append(p.services, api.ServiceStatus{Path: service.Path, State: failover.Ended, Standby: []string{}})
		}
		c.Services[i].Definition = availability.Definition{Name: service.Path, App: service.Release.App, Age: time.Since(e.Modified)}
		c.Services[i].Unit, c.Services[i].Migrates = service.Unit(), service.Release.Copies != 0 && service.Release.Paused
		services = append(services, service)
	})
	if err != nil {
		return err
	}
	p.apps = spec.GroupByApp(sites, services)
	return eachStored(ctx, hs.store, c, registry.Machines, func(e registry.Entry, stored spec.Report) {
		i := slices.IndexFunc(c.Machines, func(m availability.Machine) bool { return registry.Machines+m.ID == e.Key })
		if i < 0 {
			return
		}
		c.Machines[i].Report.Allowed = stored.Allowed
		if stored.Gateway != nil {
			c.Machines[i].Addresses = stored.Gateway.Addresses
		}
	})
}

// eachStored notes damage instead of failing, so that status still tells of the files.
func eachStored[T any](ctx context.Context, store *registrar.Store, c *availability.Colony, prefix string, each func(registry.Entry, T)) error {
	for q := (registry.Query{Prefix: prefix}); ; {
		page, err := store.List(ctx, q)
		if errors.Is(err, honeyant.Permission) || errors.Is(err, honeyant.Corrupt) {
			c.Damage = honeyant.Plain(err)
			return nil
		}
		for _, e := range page.Entries {
			var value T
			if json.Unmarshal(e.Value, &value) != nil {
				c.Damage = e.Key + " is damaged"
			} else {
				each(e, value)
			}
			q.After = e.Key
		}
		if err != nil || !page.More {
			return err
		}
	}
}

// age is how long the present board has taken reports.
func (ls *leaderServices) age() time.Duration {
	if _, err := ls.current(); err != nil {
		return 0
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return time.Since(ls.made)
}

// files is what the headline would say of the files.
func (p *picture) files() availability.Files {
	return availability.Files{CanLose: p.spare.Machines, Certain: p.spare.Counted && p.spare.Doubt == ""}
}

// showHosted puts the sites, the services' verdicts, and the sum of both into a status.
func showHosted(ctx context.Context, s *api.Status, p *picture) {
	s.Sites, s.Availability = p.served.Sites[:min(len(p.served.Sites), shownSites)], p.spare.Hosted
	for i := range s.Services {
		one := &s.Services[i]
		judged := p.served.Service(one.Path)
		if judged.Copies == one.Copies && (one.Copies != nil || judged.Owner == one.Node) { // else it is a replaced directory
			one.Verdict = judged.Verdict(p.files())
		}
	}
	slices.SortStableFunc(s.Services, func(a, b api.ServiceStatus) int { return cmp.Compare(a.Path, b.Path) })
	if honeyant.IsClient(p.m, callerOf(ctx)) {
		hideHosted(s)
	}
}

// hiddenCause replaces what a gateway or a daemon has said, which may name programs and files.
const hiddenCause = "Root on a member of the colony sees the cause with: honeyant status"

// hideHosted takes that out of a status.
func hideHosted(s *api.Status) {
	s.Applications = availability.Overview{}
	for i := range s.Findings {
		if f := &s.Findings[i]; availability.IsAlert(f.Key) {
			f.Cause, f.Do, s.Summary[i] = hiddenCause, "", f.Title
		}
	}
	for _, service := range s.Services {
		for i := range service.Problems {
			if p := &service.Problems[i]; p.Kind == failover.Settings { // a server quotes the bad line
				p.Text, p.Do = hiddenCause, ""
			}
		}
	}
	for _, site := range s.Sites {
		for i := range site.Gateways {
			site.Gateways[i].Problem, site.Gateways[i].CertificateError = nil, ""
		}
	}
}

// hideHostedAlerts does the same to a list of alerts.
func hideHostedAlerts(r *alerts.Report) {
	for i := range r.Alerts {
		if a := &r.Alerts[i]; availability.IsAlert(a.Key) {
			a.Cause, a.Do = hiddenCause, ""
		}
	}
	for i := range r.Told {
		if m := &r.Told[i]; availability.IsAlert(m.Key) && m.Cause != "" {
			m.Cause, m.Do = hiddenCause, ""
		}
	}
}
