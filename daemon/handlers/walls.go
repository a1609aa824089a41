// This file reports to whom the directories of sites and services are open; see controller.Wall.
// That is no part of the colony's health.

package handlers

import (
	"context"
	"errors"
	"os"
	"slices"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/daemon/registrar"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
)

type leaderWalls struct {
	registry  registry.Client
	store     *registrar.Store
	reports   *hostingReport
	snapshots leaderSnapshots
}

func newLeaderWalls(n *Node, f *families) *leaderWalls {
	return &leaderWalls{registry: registry.Client{Call: f.changes.Call}, store: f.registry, reports: f.hosting, snapshots: leaderSnapshots{leading: n.Leading}}
}

func (lw *leaderWalls) list(ctx context.Context, q controller.WallQuery) ([]controller.Wall, error) {
	sites, unread := registry.ListJSON[spec.Site](ctx, lw.registry, registry.Sites)
	services, err := registry.ListJSON[spec.Service](ctx, lw.registry, registry.Services)
	if err := errors.Join(unread, err); err != nil {
		return nil, err
	}
	c := controller.WallInput{State: lw.store.View(), Root: uint32(os.Geteuid()), Sites: sites, Services: services}
	c.InPlace, err = controller.ProjectsReadInPlace(ctx, lw.registry, services)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(services, func(s spec.Service) bool { return s.Recipe == "" }) {
		c.Machines, err = lw.reports.machines(ctx, api.None{})
	}
	if err != nil {
		return nil, err
	}
	if len(sites)+len(services) > 0 {
		all, err := lw.snapshots.listSnapshots(ctx, api.None{})
		if err != nil {
			return nil, err
		}
		for _, s := range all {
			if s.State == snapshot.Ready {
				c.Snapshots = append(c.Snapshots, s.Name)
			}
		}
	}
	return c.Scan(ctx, q)
}

func (lw *leaderWalls) setSnapshots(closed bool) func(context.Context, api.None) (api.None, error) {
	return func(ctx context.Context, _ api.None) (api.None, error) {
		return api.None{}, controller.SetSnapshots(ctx, lw.store.Leader, closed)
	}
}
