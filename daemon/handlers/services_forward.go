// This file gives the forwarder its routes to services. A route has only a path, a port and the
// callers, since clients get it. A port is offered while the leader lets the service's command run.

package handlers

import (
	"context"
	"path"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/daemon/registrar"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/meta"
)

// routeList answers on the leader.
type routeList struct{ store *registrar.Store }

func (rl routeList) routes(ctx context.Context, _ api.None) ([]forward.Listing, error) {
	n, err := spec.LoadNeighbours(ctx, rl.list)
	if err != nil {
		return nil, err
	}
	all := []forward.Listing{}
	for _, s := range n.Services {
		if s.Port != 0 {
			all = append(all, forward.Listing{Route: routeOf(s.Path, s.Port), Callers: n.Callers(s), InCopies: s.Release.InCopies()})
		}
	}
	return all, nil
}

func (rl routeList) list(ctx context.Context, prefix string) (all []registry.Entry, _ error) {
	for q := (registry.Query{Prefix: prefix}); ; q.After = all[len(all)-1].Key {
		page, err := rl.store.List(ctx, q)
		if err != nil {
			return nil, err
		}
		all = append(all, page.Entries...)
		if !page.More {
			return all, nil
		}
	}
}

// owner returns where a service's connections go, or 0. A client can own a directory, but it must
// get no secret.
func (ls *leaderServices) owner(ctx context.Context, dir string) (honeyant.NodeID, error) {
	ls.sought.Store(true)
	found, err := meta.Do(ctx, ls.direct, &meta.GetOwner{Volume: honeyant.MainVolume, Path: dir})
	if err != nil || found.Owner.Holder != failover.Holder || honeyant.HasClientRights(ls.roster.known(), found.Owner.Node) {
		return 0, err
	}
	return found.Owner.Node, nil
}

func routeOf(dir string, port int) forward.Route {
	return forward.Route{Path: path.Clean("/" + parse.UnescapePath(dir)), Port: port}
}

// report passes a runner's report on, and keeps the offer of its port in step.
func (sc *serviceCommands) report(ctx context.Context, r failover.Report) (failover.Order, error) {
	if !r.Forward {
		return sc.relayReport(ctx, r)
	}
	route, sent := routeOf(r.Path, r.Port), time.Now()
	if !r.Running { // that needs no leader
		sc.offer(route, 0)
	}
	o, err := sc.relayReport(ctx, r)
	if err == nil && r.Running && ctx.Err() == nil {
		sc.offer(route, o.Permits(r)-time.Since(sent))
	}
	return o, err
}
