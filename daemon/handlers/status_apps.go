// This file adds applications to the status. Only the fields of availability.Overview leave the
// leader, since the records hold secrets. Only the short verdicts grow with the number of
// applications.

package handlers

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

const (
	shownApps     = 24
	shownReleases = 5 // and the live one
	shownJobs     = 12
	shownRuns     = 3
)

// addApps names the parts of the picture's live applications.
func (hs *hostingSource) addApps(ctx context.Context, p *picture) error {
	if len(p.apps) == 0 {
		return nil
	}
	c, databases := &p.now.Hosting, map[string]spec.AppDatabase{}
	err := eachStored(ctx, hs.store, c, registry.Apps, func(_ registry.Entry, a spec.App) {
		if a.Database != nil {
			databases[a.Name] = *a.Database
		}
		markDebut(c.Sites, a, p.now.Trials)
	})
	for _, name := range slices.Sorted(maps.Keys(p.apps)) {
		app, live := availability.App{Name: name, Database: databases[name].Server, Recipe: databases[name].Recipe}, p.apps[name]
		for _, site := range live.Sites {
			app.Sites = append(app.Sites, site.Name)
		}
		if live.Service != nil {
			app.Service = live.Service.Path
		}
		app.Paused = live.Release.Paused
		var unread error
		app.Workers, unread = hs.workersOf(ctx, c, live.Release)
		err = errors.Join(err, unread)
		c.Apps = append(c.Apps, app)
	}
	return err
}

// markDebut marks the sites of an application whose first working release is still awaited.
func markDebut(sites []availability.Definition, app spec.App, changes []spec.Change) {
	deploys := func(c spec.Change) bool { return c.App == app.Name && c.Release != 0 && c.State == spec.Trying }
	if app.Worked != 0 || !slices.ContainsFunc(changes, deploys) {
		return
	}
	for i := range sites {
		sites[i].Debut = sites[i].Debut || sites[i].App == app.Name
	}
}

func (hs *hostingSource) workersOf(ctx context.Context, c *availability.Colony, live spec.Release) (all []spec.WorkerStatus, _ error) {
	var workers []spec.Job
	err := eachStored(ctx, hs.store, c, spec.ReleaseKey(live.App, live.Number), func(_ registry.Entry, r spec.ReleaseRecord) { workers = r.Workers() })
	if err != nil || len(workers) == 0 {
		return nil, err
	}
	states := map[string]registry.Entry{}
	err = eachStored(ctx, hs.store, c, spec.WorkerStatePrefix+live.App+"/", func(e registry.Entry, _ struct{}) { states[e.Key] = e })
	for _, w := range workers {
		all = append(all, spec.JudgeWorker(w.JobID, states[w.StateKey()], live, time.Now()))
	}
	return all, err
}

// addJobs needs the live applications in the picture.
func (hs *hostingSource) addJobs(ctx context.Context, p *picture) error {
	if len(p.apps) == 0 { // all jobs rest
		return nil
	}
	c, states := &p.now.Hosting, map[string]registry.Entry{}
	err := eachStored(ctx, hs.store, c, spec.JobStatePrefix, func(e registry.Entry, _ struct{}) { states[e.Key] = e })
	if err != nil {
		return err
	}
	return eachStored(ctx, hs.store, c, registry.Jobs, func(_ registry.Entry, j spec.Job) {
		p.now.Jobs = append(p.now.Jobs, spec.JudgeJob(&j, states[j.StateKey()], p.apps[j.App], time.Now()))
	})
}

// overview returns nothing for a colony without applications.
func (hs *hostingSource) overview(ctx context.Context, p *picture) (all availability.Overview) {
	if len(p.apps) == 0 {
		return all
	}
	all.Verdicts = map[string]*availability.Verdict{}
	for _, app := range p.now.Hosting.Apps {
		all.Verdicts[app.Name] = p.served.OfApp(app, p.files())
		all.Shown = append(all.Shown, describeApp(p, app, all.Verdicts[app.Name]))
	}
	slices.SortStableFunc(all.Shown, func(a, b availability.AppOverview) int {
		return cmp.Or(urgency(&b)-urgency(&a), strings.Compare(a.Name, b.Name))
	})
	all.More = max(0, len(all.Shown)-shownApps)
	all.Shown = all.Shown[:len(all.Shown)-all.More]
	for i := range all.Shown {
		hs.addReleases(ctx, &all.Shown[i])
	}
	return all
}

func urgency(a *availability.AppOverview) int {
	n := 2 * availability.Urgency(a.State)
	if len(a.Jobs) > 0 && a.Jobs[0].Trouble() != nil {
		n++
	}
	return n
}

func describeApp(p *picture, app availability.App, v *availability.Verdict) availability.AppOverview {
	live := p.apps[app.Name]
	a := availability.AppOverview{Name: app.Name, State: v.State, Live: live.Release.Number, Sites: app.Sites,
		Machines: []string{}, Releases: []availability.ReleaseOverview{}, Jobs: shownJobsOf(p, app.Name)}
	for _, site := range p.served.Sites {
		if site.Local || !slices.Contains(a.Sites, site.Name) {
			continue
		}
		for _, g := range site.Gateways {
			if live.Service == nil && g.State == availability.Served && !slices.Contains(a.Machines, g.Name) {
				a.Machines = append(a.Machines, g.Name)
			}
		}
	}
	if live.Service == nil {
		return a
	}
	a.Service, a.Address = live.Service.Path, live.Service.LocalAddress()
	if v.Copies != nil {
		a.Machines = v.Copies.Serving
	} else if i := slices.IndexFunc(p.services, func(s api.ServiceStatus) bool { return s.Path == a.Service && s.Name != "" }); i >= 0 {
		a.Machines = append(a.Machines, p.services[i].Name)
	}
	return a
}

// shownJobsOf puts those in trouble first.
func shownJobsOf(p *picture, app string) []spec.JobStatus {
	var troubled, well []spec.JobStatus
	for _, j := range p.now.Jobs {
		if j.App != app {
			continue
		}
		j.Past = j.Past[:min(len(j.Past), shownRuns)]
		if j.Trouble() != nil {
			troubled = append(troubled, j)
		} else {
			well = append(well, j)
		}
	}
	all := append(troubled, well...)
	return all[:min(len(all), shownJobs)]
}

func (hs *hostingSource) addReleases(ctx context.Context, a *availability.AppOverview) {
	var all []spec.ReleaseRecord
	// After an error, status still tells the rest.
	_ = eachStored(ctx, hs.store, &availability.Colony{}, spec.ReleasePrefix(a.Name), func(_ registry.Entry, r spec.ReleaseRecord) { all = append(all, r) })
	for _, r := range slices.Backward(all) {
		if r.Number == a.Live {
			a.Kind = r.Spec.ShownKind()
		}
		if r.Number == a.Live || len(a.Releases) < shownReleases {
			a.Releases = append(a.Releases, availability.ReleaseOverview{Number: r.Number, Time: r.Time, Note: r.Note})
		}
	}
}
