package daemon

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/raft"
)

// voterStep bounds one change of the membership.
const voterStep = 30 * time.Second

// voterQuorum is the part of raft.Node that changes who votes.
type voterQuorum interface {
	Members() ([]raft.Member, error)
	SetMirror(honeyant.NodeID)
	SnapshotBytes() int64
	AddLearner(context.Context, honeyant.NodeID) error
	Promote(context.Context, honeyant.NodeID) error
	Demote(context.Context, honeyant.NodeID) error
	Remove(context.Context, honeyant.NodeID) error
}

// voterController keeps the input of raft.NextStep between steps.
type voterController struct {
	self     honeyant.NodeID
	log      *slog.Logger
	outAfter time.Duration
	direct   meta.Doer
	tracker  interface {
		Map() *honeyant.Map
		Refresh()
	}
	quorum   voterQuorum
	roll     syncx.Turn
	members  func(context.Context) ([]raft.Member, error) // with the judge's view of their health
	fitness  func(ctx context.Context, fresh bool) map[honeyant.NodeID]health.Verdict
	handOver func(context.Context) error
	resigns  func(honeyant.NodeID) bool

	shape   string // members and roles when last looked at
	changed time.Time
	mirror  honeyant.NodeID
	spoilt  map[honeyant.NodeID]time.Time // since when a voter's disk is full or has failed
	cramped map[honeyant.NodeID]bool      // the metadata would not fit, as was logged
}

// step makes at most one change to the set of voters (rules 3, 31).
func (a *voterController) step(ctx context.Context, p *worker.Pace) (bool, error) {
	if err := a.commitRoles(ctx); err != nil {
		return false, err
	}
	m := a.tracker.Map()
	members, err := a.members(ctx)
	if err != nil || m == nil {
		return false, err
	}
	if shape := shapeOf(members); shape != a.shape {
		a.shape, a.changed = shape, time.Now()
	}
	view := raft.View{Self: a.self, Members: members, Nodes: relieve(a.preferFit(ctx, candidates(m)), a.resigns), SinceChange: time.Since(a.changed)}
	a.mirror = raft.Mirror(view, a.mirror)
	a.quorum.SetMirror(a.mirror)
	next := raft.NextStep(view)
	p.Progress(next.Why, 0, 0)
	if next.Kind == raft.StepNone {
		return false, nil
	}
	if err := a.roll.Take(ctx); err != nil {
		return false, err
	}
	defer a.roll.Give()
	if next.Kind == raft.StepAddLearner || next.Kind == raft.StepPromote {
		// The map may be a moment old. A removed node is locked out: as a voter it would take the
		// quorum with it.
		committed, err := meta.Do(ctx, a.direct, &meta.ListNodes{})
		if err != nil {
			return false, err
		}
		if one, ok := committed.Map.Node(next.Node); !ok || one.State == honeyant.NodeRemoved || one.Client {
			return false, nil
		}
	}
	a.log.Info("changing the metadata voters", "step", next.Kind, "node", next.Node, "why", next.Why)
	ctx, cancel := context.WithTimeout(ctx, voterStep)
	defer cancel()
	do := map[raft.StepKind]func(context.Context, honeyant.NodeID) error{
		raft.StepAddLearner: a.quorum.AddLearner, raft.StepPromote: a.quorum.Promote,
		raft.StepDemote: a.quorum.Demote, raft.StepRemove: a.quorum.Remove,
		raft.StepTransfer: func(ctx context.Context, _ honeyant.NodeID) error { return a.handOver(ctx) },
	}[next.Kind]
	if err := do(ctx, next.Node); err != nil {
		return false, err
	}
	return true, a.commitRoles(ctx)
}

// candidates are the nodes that may keep metadata: those with a store, unless these are too
// few for three voters. Then the eligible machines that only mount are witnesses.
func candidates(m *honeyant.Map) []honeyant.Node {
	eligible := cluster.EligibleVoters(m)
	var list, witnesses []honeyant.Node
	live := 0
	for _, one := range withoutLaptops(m) {
		switch {
		case one.State == honeyant.NodeOut, one.State == honeyant.NodeRemoved, one.Far:
			list = append(list, one)
		case cluster.HasStore(m, one.ID), one.Role != honeyant.RoleNone:
			list = append(list, one)
			live++
		case slices.Contains(eligible, one.ID):
			witnesses = append(witnesses, one)
		}
	}
	if live < enoughVoters {
		return append(list, witnesses...)
	}
	return list
}

// withoutLaptops lists the nodes that do not roam. Consensus replaces a member that is not listed,
// so the only voter stays in the list until it has somebody to hand over to.
func withoutLaptops(m *honeyant.Map) []honeyant.Node {
	return slices.DeleteFunc(slices.Clone(m.Nodes), func(one honeyant.Node) bool {
		another := func(o honeyant.Node) bool { return o.ID != one.ID && o.Role == honeyant.RoleVoter }
		return m.Roams(one) && (one.Role != honeyant.RoleVoter || slices.ContainsFunc(m.Nodes, another))
	})
}

// enoughVoters is how many fit machines make the unfit ones unnecessary.
const enoughVoters = 3

// preferFit keeps the metadata off machines that cannot write it, since that would stop their
// daemons. If enough others can, such a voter counts as out after out_after, one at a time.
func (a *voterController) preferFit(ctx context.Context, nodes []honeyant.Node) []honeyant.Node {
	found, spoilt, fit := a.fitness(ctx, false), map[honeyant.NodeID]time.Time{}, 0
	for _, one := range nodes {
		switch v := found[one.ID]; {
		case v.Fault == health.DiskFull, v.Fault == health.DiskFailed:
			spoilt[one.ID] = cmp.Or(a.spoilt[one.ID], time.Now())
		case one.State == honeyant.NodeUp && !one.Far && !v.Unfit() && !v.NoRoom && !v.Tight && !a.tooSmall(one, v):
			fit++
		}
	}
	a.spoilt, nodes = spoilt, slices.Clone(nodes)
	enough, replacing := fit >= enoughVoters, false
	for i, one := range nodes {
		v, since := found[one.ID], spoilt[one.ID]
		switch {
		case one.State != honeyant.NodeUp, one.ID == a.self:
		case one.Role == honeyant.RoleNone && (v.Unfit() || v.Unproven || v.NoRoom || v.Tight && enough || a.tooSmall(one, v)):
			nodes[i].State = honeyant.NodeDown
		case enough && !replacing && !since.IsZero() && time.Since(since) >= a.outAfter:
			nodes[i].State, replacing = honeyant.NodeOut, true
		}
	}
	return nodes
}

// relieve lets the machines that resign pass for far ones, whose votes consensus moves while they
// still help with that. It does nothing unless enough others are up.
func relieve(nodes []honeyant.Node, resigns func(honeyant.NodeID) bool) []honeyant.Node {
	relieved, others := slices.Clone(nodes), 0
	for i, one := range nodes {
		switch {
		case resigns(one.ID):
			relieved[i].Far = true
		case one.State == honeyant.NodeUp && !one.Far:
			others++
		}
	}
	if others < enoughVoters {
		return nodes
	}
	return relieved
}

// tooSmall reports whether a machine without metadata lacks the room for a copy, with a quarter
// more for compactions. It would fill its disk, drop what it has received, and begin again.
func (a *voterController) tooSmall(one honeyant.Node, v health.Verdict) bool {
	if one.Role != honeyant.RoleNone || v.Free == 0 {
		return false
	}
	needs := a.quorum.SnapshotBytes() / 4 * 5
	if v.Free < needs && !a.cramped[one.ID] {
		if a.cramped == nil {
			a.cramped = map[honeyant.NodeID]bool{}
		}
		a.cramped[one.ID] = true
		a.log.Info("a machine cannot become a voter, because the metadata would not fit", "node", one.ID, "free", human.Size(v.Free), "needs", human.Size(needs))
	}
	return v.Free < needs
}

func shapeOf(members []raft.Member) string {
	s := ""
	for _, one := range members {
		s += fmt.Sprintf("%d:%s ", one.Node, one.Role)
	}
	return s
}

// commitRoles copies the voters from consensus into the member list.
func (a *voterController) commitRoles(ctx context.Context) error {
	m := a.tracker.Map()
	members, err := a.quorum.Members()
	if err != nil || m == nil {
		return err
	}
	roles := map[honeyant.NodeID]honeyant.Role{}
	for _, one := range members {
		roles[one.Node] = one.Role
	}
	changed := false
	for _, one := range m.Nodes {
		if one.State == honeyant.NodeRemoved || one.Role == roles[one.ID] {
			continue
		}
		one.Role = roles[one.ID]
		if _, err := meta.Do(ctx, a.direct, &meta.UpdateNode{Node: one, Set: meta.SetNodeRole}); err != nil {
			return err
		}
		changed = true
	}
	if changed {
		a.tracker.Refresh()
	}
	return nil
}
