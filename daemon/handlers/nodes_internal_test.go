package handlers

import (
	"context"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/internal/syncx"
)

func (r *rig) roster() *roster { return &roster{tracker: r.tracker, known: r.tracker.Map} }

func (r *rig) nodes(found verdicts) *nodeCommands {
	return &nodeCommands{self: 1, direct: r.direct, tracker: r.tracker, leading: newLeader{}, roll: syncx.New(1),
		flush: r.colony.Leader.FlushSessions, roster: r.roster(), voters: threeVoters(found)}
}

func TestDrainAndUndo(t *testing.T) {
	withRig(t, func(r *rig) {
		for _, want := range []honeyant.StoreState{honeyant.StoreDraining, honeyant.StoreActive} {
			r.ok(r.nodes(nil).drainNode(r.ctx, api.DrainRequest{Node: "n2", Undo: want == honeyant.StoreActive}))
			if s, _ := r.committed().Store(2); s.State != want {
				r.t.Errorf("the store is %s, want %s", s.State, want)
			}
		}
		_, err := r.nodes(nil).drainProgress(r.ctx, api.Target{Node: "n2"})
		wantError(r.t, err, honeyant.Conflict, "not being drained")
	})
}

func TestUndoOfADrainThatTheMapLacks(t *testing.T) {
	withRig(t, func(r *rig) {
		before := r.tracker.m
		r.ok(r.nodes(nil).drainNode(r.ctx, api.DrainRequest{Node: "n2"}))
		r.tracker.m = before
		r.ok(r.nodes(nil).drainNode(r.ctx, api.DrainRequest{Node: "n2", Undo: true}))
		if s, _ := r.committed().Store(2); s.State != honeyant.StoreActive {
			r.t.Errorf("the store is %s", s.State)
		}
	})
}

func TestUndoOfADrainWhileTheDiskIsMissing(t *testing.T) {
	withRig(t, func(r *rig) {
		r.ok(r.nodes(nil).drainNode(r.ctx, api.DrainRequest{Node: "n2"}))
		r.tracker.m.Stores[1] = honeyant.Store{ID: 2, Node: 2, State: honeyant.StoreFailing}
		r.ok(r.nodes(nil).drainNode(r.ctx, api.DrainRequest{Node: "n2", Undo: true}))
		if s, _ := r.committed().Store(2); s.State != honeyant.StoreActive {
			r.t.Errorf("the store is %s", s.State)
		}
	})
}

func TestLastFarMachineStaysAfterADrainThatTheMapLacks(t *testing.T) {
	withRig(t, func(r *rig) {
		before := r.tracker.m
		before.Nodes[1].Zone = "osaka"
		before.Nodes[2].Zone = "osaka"
		before.MarkFar([]honeyant.FarPlace{{Zone: "osaka"}})
		r.ok(r.nodes(nil).drainNode(r.ctx, api.DrainRequest{Node: "n2"}))
		r.tracker.m = before
		_, err := r.nodes(nil).drainNode(r.ctx, api.DrainRequest{Node: "n3"})
		wantError(r.t, err, honeyant.Conflict, "no other machine in zone osaka")
	})
}

func TestNewNameWorksInTheNextCommand(t *testing.T) {
	withRig(t, func(r *rig) {
		r.ok(r.nodes(nil).labelNode(r.ctx, LabelRequest{Node: "n3", Name: "cora"}))
		if one, _, err := r.roster().find("cora"); err != nil || one.ID != 3 {
			r.t.Errorf("found %+v, %v", one, err)
		}
	})
}

func TestRemovalKeepsTheQuorum(t *testing.T) {
	withRig(t, func(r *rig) {
		unfit := r.nodes(verdicts{3: {Fault: health.DiskFailed}})
		_, err := unfit.removeNode(r.ctx, api.RemoveRequest{Node: "n2", Force: true})
		wantError(r.t, err, honeyant.Conflict, "would lose the quorum")
		_, err = unfit.removeNode(r.ctx, api.RemoveRequest{Node: "n1", Force: true})
		wantError(r.t, err, honeyant.Conflict, "too few metadata voters")
		r.ok(unfit.removeNode(r.ctx, api.RemoveRequest{Node: "n3", Force: true}))
		for _, one := range r.committed().Nodes {
			if (one.State == honeyant.NodeRemoved) != (one.ID == 3) {
				r.t.Errorf("%s is %s", one.ID, one.State)
			}
		}
	})
}

func TestLeaderHandsOverBeforeItsRemoval(t *testing.T) {
	withRig(t, func(r *rig) {
		nc, handed := r.nodes(nil), false
		nc.handOver = func(context.Context) error { handed = true; return nil }
		_, err := nc.removeNode(r.ctx, api.RemoveRequest{Node: "n1"})
		wantError(r.t, err, honeyant.Unavailable, "run the command again")
		if one, _ := r.committed().Node(1); !handed || one.State == honeyant.NodeRemoved {
			r.t.Errorf("handed over: %v; it is %s", handed, one.State)
		}
	})
}

func TestConfiguredZoneCannotBeLabelled(t *testing.T) {
	withRig(t, func(r *rig) {
		r.tracker.reports = []cluster.NodeReport{{Node: 2, Zone: "east"}}
		_, err := r.nodes(nil).labelNode(r.ctx, LabelRequest{Node: "n2", Zone: "west"})
		wantError(r.t, err, honeyant.Conflict, "honeyant.toml")
		r.ok(r.nodes(nil).labelNode(r.ctx, LabelRequest{Node: "n3", Name: "cora", Zone: "west"}))
		if one, _ := r.committed().Node(3); one.Name != "cora" || one.Zone != "west" {
			r.t.Errorf("got %+v", one)
		}
	})
}
