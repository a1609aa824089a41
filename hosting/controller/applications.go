// This file lets only an application's own commands change its sites and service, which must all
// run one release. No change moves a definition to another application, or to none.

package controller

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/shell"
)

func (d definition) release() spec.Release { return cmp.Or(d.site.Release, d.service.Release) }
func (d definition) app() string           { return d.release().App }

// deploys reports whether the plan stores a definition of that application.
func (p *plan) deploys(app string) bool {
	return app != "" && slices.ContainsFunc(p.Steps, func(s step) bool { return define(s.Key, s.After).app() == app })
}

// noteWorked records the release from which an application goes on after its removal.
func (h *evaluation) noteWorked(ctx context.Context) error {
	var r spec.Release
	for _, s := range h.steps {
		r = cmp.Or(r, define(s.Key, s.After).release())
	}
	if r.App == "" {
		return nil
	}
	app, err := spec.LoadApp(ctx, h.colony, r.App)
	switch {
	case errors.Is(err, honeyant.NotExist), errors.Is(err, honeyant.Corrupt): // the trial needs none
		return nil
	case err != nil || app.Worked == r.Number:
		return err
	}
	_, err = spec.UpdateApp(ctx, h.colony, r.App, func(app *spec.App) { app.Worked = r.Number })
	return err
}

func (d *draft) checkApplications(r *Request) error {
	for _, s := range d.Steps {
		before, after := define(s.Key, s.Before).app(), define(s.Key, s.After).app()
		kind, name := "site", strings.TrimPrefix(s.Key, registry.Sites)
		if s.isService() {
			kind, name = "service", r.Mount+s.path()
		}
		switch {
		case len(s.Before) == 0, len(s.After) == 0, before == after:
		case before != "":
			return invalid("%s belongs to the application %s. Change it with honeyant deploy, or first run: honeyant app rm %[2]s", name, before)
		default:
			return invalid("%s is there already, and is no part of %s. To replace it, first run: honeyant %s rm %s", name, after, kind, shell.Word(name))
		}
	}
	return nil
}

// oldNames returns the sites that a command has removed for new ones, as it does below level 8 once
// its release works. If that is taken back later, the new ones go too.
func (b *registryState) oldNames(t *pendingChange, live []step) (gone []step) {
	if !slices.ContainsFunc(live, func(s step) bool { return s.isDeployed() && len(s.Before) == 0 }) {
		return nil
	}
	for _, s := range t.Steps {
		if s.isDeployed() && len(s.Before) > 0 && len(b.entries[s.Key].Value) == 0 {
			gone = append(gone, s)
		}
	}
	return gone
}

// mayServe reports whether a machine has yet to hold the requests of a paused site.
func (h *evaluation) mayServe(s step) bool {
	return len(spec.Undrained(h.now.machines, decode[spec.Site](s.After).Release)) > 0
}

func (d *draft) addHolds(b *registryState, r *Request) error {
	for _, name := range r.Hold {
		key := spec.SiteKey(name)
		site := decode[spec.Site](b.entries[key].Value)
		if site.Release.App == "" {
			return invalid("%s is no site of an application; see: honeyant app ls", name)
		}
		site.Release.Paused = true
		d.Steps = append(d.Steps, b.step(key, encode(site)))
	}
	return nil
}
