// This file runs hosting/controller on the leader. The controller calls only this node, so it ends
// with the leadership.

package handlers

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/worker"
)

func newCoordinator(n *Node, f *families) *controller.Coordinator {
	own := api.NewMethods(
		api.Bind(registry.GetMethod, f.registry.Get),
		api.Bind(registry.ListMethod, f.registry.List),
		api.Bind(registry.PutMethod, f.registry.Put),
		api.Bind(spec.HostingMachinesMethod, f.hosting.machines),
		api.Bind(api.ServiceListMethod, f.leaderServices.list),
		api.Bind(spec.ServiceOwnerMethod, f.leaderServices.owner),
	)
	call := func(ctx context.Context, method string, params, result any) error {
		return Call(ctx, own[method], params, result)
	}
	restoring := func() bool {
		k, leads := n.Leading.Snapshots()
		return leads && k.Restoring()
	}
	o := controller.Options{Call: call, Log: n.Log, Steady: controller.Steady, Restoring: restoring}
	return controller.NewCoordinator(o)
}

// ChangeJob stores and watches the changes of sites and services, on the leader.
func (n *Node) ChangeJob() worker.Job {
	return worker.Job{Name: "changes", Run: func(ctx context.Context, _ *worker.Pace) (bool, error) {
		n.families().changes.Run(ctx)
		return false, nil
	}}
}

// NoteWork enters into a machine's report what tells a slow start from a failed one.
func (n *Node) NoteWork(r *spec.Report) {
	if n.Mounts.Current() == nil {
		return
	}
	work, _ := n.families().services.activity(context.Background(), api.None{}) // it cannot fail
	r.Stalled, r.Bytes = work.Stalled, work.Bytes
}

func changePropose(_ context.Context, r controller.Request) *act {
	const most = 10
	keys, verb := r.Keys(), "change"
	switch len(keys) {
	case len(r.Await):
		return nil
	case len(r.Pause):
		verb = "pause"
	case len(r.Restart):
		verb = "restart"
	}
	if len(keys) > most {
		keys = append(keys[:most], fmt.Sprintf("and %d more", len(keys)-most))
	}
	return &act{text: "asked to " + verb + " " + strings.Join(keys, ", ")}
}

// addStuckPurges is needed since a purge holds no pause, whose change would tell of its trouble.
func (hs *hostingSource) addStuckPurges(ctx context.Context, p *picture) error {
	type procedure struct{ ID, Dir, Kind, Stuck string } // its order need not be inflated
	c := &p.now.Hosting
	return eachStored(ctx, hs.store, c, spec.ProcedurePrefix, func(_ registry.Entry, one procedure) {
		if one.Kind == spec.RemoveKind && one.Stuck != "" {
			c.Purges = append(c.Purges, spec.StuckPurge{ID: one.ID, App: path.Base(one.Dir), Why: one.Stuck})
		}
	})
}

// addMigrations needs the live applications in the picture.
func (hs *hostingSource) addMigrations(ctx context.Context, p *picture) (err error) {
	own := api.NewMethods(api.Bind(registry.GetMethod, hs.store.Get), api.Bind(registry.ListMethod, hs.store.List))
	colony := registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
		return Call(ctx, own[method], params, result)
	}}
	c := &p.now.Hosting
	c.Migrations, err = spec.ListMigrations(ctx, colony, p.apps, time.Now())
	if errors.Is(err, honeyant.Permission) || errors.Is(err, honeyant.Corrupt) {
		c.Damage, err = honeyant.Plain(err), nil
	}
	return err
}

// addChanges adds the records of the changes to the picture.
func (hs *hostingSource) addChanges(ctx context.Context, p *picture) error {
	return eachStored(ctx, hs.store, &p.now.Hosting, spec.ChangePrefix, func(_ registry.Entry, c spec.Change) {
		p.now.Trials = append(p.now.Trials, c)
	})
}
