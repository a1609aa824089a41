// The leader says to whom the sites' and services' directories are open: see changes.Wall.
//
// Invariant: that is no part of the colony's health.

package commands

import (
	"context"
	"errors"
	"os"
	"slices"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/internal/daemon/registrar"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/changes"
	"github.com/honeyant/honeyant/internal/records/registry"
	"github.com/honeyant/honeyant/internal/util/feature"
	"github.com/honeyant/honeyant/snapshot"
)

type leaderWalls struct {
	registry  registry.Client
	store     *registrar.Store
	reports   *hostingReport
	snapshots leaderSnapshots
}

func newLeaderWalls(n *Node, f *families) *leaderWalls {
	return &leaderWalls{registry: f.changes.keeper.Journal, store: f.registry, reports: f.hosting, snapshots: leaderSnapshots{leading: n.Leading}}
}

func (lw *leaderWalls) list(ctx context.Context, q changes.WallQuery) ([]changes.Wall, error) {
	sites, unread := registry.ListJSON[hosting.Site](ctx, lw.registry, registry.Sites)
	services, err := registry.ListJSON[hosting.Service](ctx, lw.registry, registry.Services)
	if err := errors.Join(unread, err); err != nil {
		return nil, err
	}
	c := changes.WallSurvey{State: lw.store.View(), Root: uint32(os.Geteuid()), Sites: sites, Services: services}
	c.OldFormat = lw.store.Level() < feature.OwnUsers
	c.InPlace, err = changes.ProjectsReadInPlace(ctx, lw.registry, services)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(services, func(s hosting.Service) bool { return s.Recipe == "" }) {
		c.Machines, err = lw.reports.machines(ctx, admin.None{})
	}
	if err != nil {
		return nil, err
	}
	if len(sites)+len(services) > 0 {
		all, err := lw.snapshots.listSnapshots(ctx, admin.None{})
		if err != nil {
			return nil, err
		}
		for _, s := range all {
			if s.State == snapshot.Ready {
				c.Snapshots = append(c.Snapshots, s.Name)
			}
		}
	}
	return c.Survey(ctx, q)
}

func (lw *leaderWalls) setSnapshots(closed bool) admin.Method {
	return admin.Typed(func(ctx context.Context, _ admin.None) (admin.None, error) {
		return admin.None{}, changes.SetSnapshots(ctx, lw.store.Leader, closed)
	})
}
