package handlers

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/raft"
	"github.com/honeyant/honeyant/storage/placement"
)

// resignationLife is how long the leader remembers node.resign. Its caller repeats it.
const resignationLife = time.Minute

// departures serve a platform that takes machines away, such as Kubernetes. They run on the leader.
type departures struct {
	nodes *nodeCommands
	trees *treeReport

	resigned sync.Map // by node: when it last asked
}

// survey tells what the colony depends on each machine for.
func (d *departures) survey(ctx context.Context, req placement.RelianceRequest) (placement.Reliance, error) {
	nc := d.nodes
	found := nc.fitness(ctx, req.Fresh)
	m := nc.tracker.Map()
	jobs, ok := nc.leading.Jobs()
	if m == nil || !ok {
		return placement.Reliance{}, errNewLeader("")
	}
	quorum, err := nc.voters.members(ctx)
	if err != nil {
		return placement.Reliance{}, err
	}
	seen, _ := heard(m, nc.tracker.Reports(), found)
	fit := without(seen, func(id honeyant.NodeID) bool {
		v, judged := found[id]
		lags := func(one raft.Member) bool { return one.Node == id && !one.Healthy }
		return !judged || v.Unfit() || v.Doubt != "" || slices.ContainsFunc(quorum, lags)
	})
	state := jobs.State()
	s := placement.Reliance{Colony: m.Cluster, Counted: state.Current(m), Healing: state.Pending > 0 && state.Stuck == ""}
	for _, one := range m.Nodes {
		if one.State != honeyant.NodeRemoved {
			s.Members = append(s.Members, surveyed(one, fit, quorum))
		}
	}
	// A removed voter counts for the quorum until consensus has dropped it.
	for _, one := range quorum {
		if !slices.ContainsFunc(s.Members, func(m placement.RelianceMember) bool { return m.ID == one.Node }) {
			s.Counted = false
		}
	}
	if !s.Counted {
		return s, nil
	}
	s.Policies, err = d.policies(ctx, fit)
	if err != nil {
		return s, err
	}
	s.Data, err = jobs.Whereabouts(ctx, fit)
	return s, err
}

// surveyed describes a member. fit is the map with only the fit machines up.
func surveyed(one honeyant.Node, fit *honeyant.Map, quorum []raft.Member) placement.RelianceMember {
	judged, _ := fit.Node(one.ID)
	m := placement.RelianceMember{ID: one.ID, Name: one.Name, Address: one.Address, State: one.State,
		Fit: judged.State == honeyant.NodeUp, Stores: cluster.HasStore(fit, one.ID)}
	for _, member := range quorum {
		if member.Node == one.ID {
			m.Role = member.Role
		}
	}
	for _, s := range fit.Stores {
		if s.Node != one.ID || s.State == honeyant.StoreRemoved {
			continue
		}
		m.Draining = m.Draining || s.State == honeyant.StoreDraining
		m.Used += s.Used
		if s.Takes() && !s.Far {
			m.Available += s.Available
		}
	}
	return m
}

func (d *departures) policies(ctx context.Context, fit *honeyant.Map) (all []placement.ReliancePolicy, _ error) {
	trees, err := d.trees.list(ctx, fit)
	for _, t := range trees {
		all = append(all, placement.ReliancePolicy{Files: t.files(), Single: t.Asked == 1, Copies: t.Copies,
			Floor: t.policy.Floor(len(t.Holders)), Holders: t.Holders, Open: withRoom(fit, t.policy)})
	}
	return all, err
}

// markOut has the copies and the vote of a machine that is down replaced now, instead of after
// out_after. The machine may still come back.
func (d *departures) markOut(ctx context.Context, req api.Target) (api.None, error) {
	nc := d.nodes
	one, _, err := nc.roster.find(req.Node)
	if err != nil {
		return api.None{}, err
	}
	if one.State == honeyant.NodeUp {
		return api.None{}, honeyant.E("node.Out", honeyant.Conflict, one.ID.String(), errors.New("it is up"))
	}
	one.State = honeyant.NodeOut
	_, err = meta.Do(ctx, nc.direct, &meta.UpdateNode{Node: one, Set: meta.SetNodeState})
	nc.tracker.Sync(ctx)
	nc.leading.MapChanged()
	return api.None{}, err
}

// resign moves a machine's vote to another one, if there is one to take it. The only voter changes
// places with its mirror.
func (d *departures) resign(ctx context.Context, req api.Target) (api.None, error) {
	nc := d.nodes
	one, _, err := nc.roster.find(req.Node)
	if err != nil {
		return api.None{}, err
	}
	d.resigned.Store(one.ID, time.Now())
	if one.ID != nc.self || nc.successor(ctx) == 0 {
		return api.None{}, nil
	}
	return api.None{}, nc.abdicate(ctx)
}

// Resigns reports whether a machine has lately asked this leader to be relieved of its vote.
func (n *Node) Resigns(id honeyant.NodeID) bool {
	at, ok := n.families().departures.resigned.Load(id)
	return ok && time.Since(at.(time.Time)) < resignationLife
}
