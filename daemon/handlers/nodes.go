package handlers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/registrar"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/raft"
)

// nodeCommands show, drain, label and remove nodes. They run on the leader.
type nodeCommands struct {
	self     honeyant.NodeID
	direct   meta.Doer // this node's own leader
	tracker  tracker
	leading  Leading
	roll     syncx.Turn // see Node.Roll
	fitness  func(ctx context.Context, fresh bool) verdicts
	locked   func(honeyant.NodeID) bool // it waits for its disk key
	handOver func(context.Context) error
	promote  func(context.Context, honeyant.NodeID) error // a learner to a voter
	flush    func(context.Context) error                  // all sessions
	roster   *roster
	voters   *voters
	registry *registrar.Store // may be nil
}

func (nc *nodeCommands) showNode(ctx context.Context, req api.Target) (api.ShowReply, error) {
	one, m, err := nc.roster.find(req.Node)
	if err != nil {
		return api.ShowReply{}, err
	}
	st := markLocked(nc.roster.nodeStatus(m, one, nc.fitness(ctx, true)), one.State != honeyant.NodeUp && nc.locked(one.ID))
	return api.ShowReply{Node: st, Stores: nc.roster.storesOf(m, one.ID), LocalData: nc.localData(ctx, one.ID)}, nil
}

func (nc *nodeCommands) drainNode(ctx context.Context, req api.DrainRequest) (api.None, error) {
	one, m, err := nc.roster.find(req.Node)
	if err != nil {
		return api.None{}, err
	}
	if one.State == honeyant.NodeRemoved {
		return api.None{}, honeyant.E("node.Drain", honeyant.Conflict, one.ID.String(), errors.New("it is removed already"))
	}
	committed, err := meta.Do(ctx, nc.direct, &meta.ListNodes{}) // the map may lack the last command
	if err != nil {
		return api.None{}, err
	}
	from, to := honeyant.StoreActive, honeyant.StoreDraining
	if req.Undo {
		from, to = to, from
	} else if err := checkFarDrain(withDrains(m, &committed.Map), one); err != nil {
		return api.None{}, err
	}
	changed := 0
	for _, s := range committed.Map.Stores {
		if s.Node != one.ID || s.State != from && !(s.State == honeyant.StoreFailing && !req.Undo) {
			continue
		}
		if _, err := meta.Do(ctx, nc.direct, &meta.UpdateStore{ID: s.ID, State: to}); err != nil {
			return api.None{}, err
		}
		changed++
	}
	nc.tracker.Sync(ctx)
	nc.leading.MapChanged()
	if changed == 0 && len(nc.roster.storesOf(m, one.ID)) == 0 {
		return api.None{}, honeyant.E("node.Drain", honeyant.Conflict, one.ID.String(), errors.New("it has no store, so there is nothing to drain; remove it right away"))
	}
	return api.None{}, nil
}

// withDrains returns a copy of m that shows all committed drains.
func withDrains(m, committed *honeyant.Map) *honeyant.Map {
	current := cloneMap(m)
	for i, s := range m.Stores {
		if c, _ := committed.Store(s.ID); c.State == honeyant.StoreDraining {
			current.Stores[i].State = c.State
		}
	}
	return current
}

func (nc *nodeCommands) drainProgress(ctx context.Context, req api.Target) (api.DrainProgress, error) {
	one, m, err := nc.roster.find(req.Node)
	if err != nil {
		return api.DrainProgress{}, err
	}
	p := api.DrainProgress{Node: one.ID.String()}
	committed, err := meta.Do(ctx, nc.direct, &meta.ListNodes{})
	if err != nil {
		return p, err
	}
	for _, s := range committed.Map.Stores {
		if s.Node == one.ID && s.State == honeyant.StoreActive {
			return p, honeyant.E("node.Drain", honeyant.Conflict, one.ID.String(), errors.New("it is not being drained"))
		}
	}
	for _, s := range m.Stores {
		if s.Node == one.ID && s.Missing() {
			return p, honeyant.E("node.Drain", honeyant.Conflict, one.ID.String(), fmt.Errorf("its store %s is missing, and cannot be emptied. "+
				"The drain goes on unless you cancel it with --undo. If the store is gone for good: honeyant store rm %s", s.ID, s.ID))
		}
	}
	jobs, ok := nc.leading.Jobs()
	if !ok {
		return p, nil
	}
	st := jobs.State()
	left, known := st.Draining[one.ID]
	p.Left, p.Scanned, p.Stuck = left, st.Scanned && known, st.Stuck
	if !p.Scanned || left > 0 {
		return p, nil
	}
	// The count is of the last scan; the proof is a count of its own, with the files that were just
	// closed.
	if err := nc.flush(ctx); err != nil {
		return p, err
	}
	held, err := jobs.CountOn(ctx, one.ID)
	if err != nil {
		return p, err
	}
	p.Left, p.Done, p.Waiting = held, held == 0, held > 0
	if p.Done {
		p.SafeNote = nc.drainedNote(ctx, m, one)
	}
	return p, nil
}

// drainedNote says whether a machine can go now that its drain is done.
func (nc *nodeCommands) drainedNote(ctx context.Context, m *honeyant.Map, one honeyant.Node) string {
	warning := pointsEnd(ctx, nc.direct, m, one.ID)
	if local := nc.localData(ctx, one.ID); local != "" {
		return strings.TrimSpace("The colony's files have their copies elsewhere. " + local + "\n" + warning)
	}
	if warning != "" {
		return "All present data has its copies elsewhere. " + warning
	}
	return fmt.Sprintf("%s holds nothing any more: every chunk has its copies elsewhere, and each was read back before the one here was dropped. "+
		"It may be removed and deleted: honeyant node remove %s", machineName(m, one.ID), one.ID)
}

func (nc *nodeCommands) removeNode(ctx context.Context, req api.RemoveRequest) (api.None, error) {
	one, m, err := nc.roster.find(req.Node)
	if err == nil {
		err = mayLoseRelay(m, one)
	}
	if err != nil {
		return api.None{}, err
	}
	if one.ID == nc.self {
		again := honeyant.E("node.Remove", honeyant.Unavailable, nc.self.String(), errors.New("it led the metadata and has handed that over; run the command again"))
		return api.None{}, cmp.Or(nc.abdicate(ctx), error(again))
	}
	if !req.Force { // files that were just closed may need its stores
		if err := nc.flush(ctx); err != nil {
			return api.None{}, err
		}
	}
	if err := nc.roll.Take(ctx); err != nil {
		return api.None{}, err
	}
	defer nc.roll.Give()
	members, err := nc.voters.members(ctx)
	if err != nil {
		return api.None{}, err
	}
	committed, err := meta.Do(ctx, nc.direct, &meta.ListNodes{})
	if err != nil {
		return api.None{}, err
	}
	if err := mayLock(members, &committed.Map, one.ID); err != nil {
		return api.None{}, err
	}
	_, err = meta.Do(ctx, nc.direct, &meta.RemoveNode{ID: one.ID, Force: req.Force})
	if errors.Is(err, honeyant.Conflict) {
		return api.None{}, fmt.Errorf("%w, so files would be lost. Start it if it is down, and move its data first: honeyant node drain %s. "+
			"If it is gone for good, add --force; honeyant fsck then lists the lost files. "+
			"Deleted files count too, until honeyant trash empty has freed them, and so do snapshots", err, one.ID)
	}
	if err != nil {
		return api.None{}, err
	}
	nc.tracker.Refresh() // no Sync: the new map locks out the machine, which may wait for this reply
	nc.leading.MapChanged()
	return api.None{}, nil
}

// abdicate hands the leadership over, since a leader cannot lock itself out. The only voter first
// makes its mirror vote, and the next leader takes the old one's vote.
func (nc *nodeCommands) abdicate(ctx context.Context) error {
	fail := func(kind honeyant.Kind, err error) error {
		return honeyant.E("node.Remove", kind, nc.self.String(), err)
	}
	if err := nc.roll.Take(ctx); err != nil {
		return err
	}
	defer nc.roll.Give()
	if nc.voters.spare(ctx) == 0 {
		successor := nc.successor(ctx)
		if successor == 0 {
			return fail(honeyant.Conflict, errors.New("too few metadata voters would remain; first add machines or start those that are down. To end the whole colony, name all its machines in honeyant down --force"))
		}
		if err := nc.promote(ctx, successor); err != nil {
			return err
		}
	}
	if err := nc.handOver(ctx); err != nil {
		return fail(honeyant.Conflict, fmt.Errorf("it is the leader and cannot transfer leadership: %w", err))
	}
	return nil
}

// successor returns a learner that can take over from the only voter, or 0.
func (nc *nodeCommands) successor(ctx context.Context) (successor honeyant.NodeID) {
	members, _ := nc.voters.members(ctx)                         // none: consensus has stopped
	committed, err := meta.Do(ctx, nc.direct, &meta.ListNodes{}) // a removed learner is locked out
	if err != nil {
		return 0
	}
	for _, one := range members {
		known, ok := committed.Map.Node(one.Node)
		switch {
		case one.Node == nc.self:
		case one.Role == honeyant.RoleVoter:
			return 0
		case one.Healthy && one.CaughtUp && ok && known.State != honeyant.NodeRemoved:
			successor = one.Node
		}
	}
	return successor
}

func (nc *nodeCommands) labelNode(ctx context.Context, req LabelRequest) (api.None, error) {
	one, m, err := nc.roster.find(req.Node)
	if err != nil {
		return api.None{}, err
	}
	if err := nameFault(m.Nodes, one.ID, req.Name); err != nil {
		return api.None{}, err
	}
	for _, label := range []string{req.Name, req.Zone} {
		if fault := config.LabelFault(label); label != "" && fault != "" {
			return api.None{}, honeyant.E("node.Label", honeyant.Invalid, one.ID.String(), errors.New(fault))
		}
	}
	for _, r := range nc.tracker.Reports() {
		if r.Node == one.ID && req.Zone != "" && r.Zone != "" && r.Zone != req.Zone {
			return api.None{}, honeyant.E("node.Label", honeyant.Conflict, one.ID.String(), fmt.Errorf("its honeyant.toml sets zone %q; change it there and restart the daemon", r.Zone))
		}
	}
	var set meta.NodeMask
	if req.Name != "" {
		one.Name, set = req.Name, set|meta.SetNodeName
	}
	if req.Zone != "" {
		one.Zone, set = req.Zone, set|meta.SetNodeZone
	}
	_, err = meta.Do(ctx, nc.direct, &meta.UpdateNode{Node: one, Set: set})
	nc.tracker.Sync(ctx)
	return api.None{}, err
}

// mayLock checks that a node can be locked out now. The other reachable voters must be a majority
// of the current configuration, or they could not commit its removal (rule 31). Voters that are
// already locked out do not count.
func mayLock(members []raft.Member, committed *honeyant.Map, id honeyant.NodeID) error {
	voters, rest, votes := 0, 0, false
	for _, one := range members {
		if one.Role != honeyant.RoleVoter {
			continue
		}
		voters++
		if one.Node == id {
			votes = true
		} else if known, ok := committed.Node(one.Node); ok && known.State != honeyant.NodeRemoved && one.Healthy {
			rest++
		}
	}
	if votes && rest <= voters/2 {
		return honeyant.E("node.Remove", honeyant.Conflict, id.String(),
			fmt.Errorf("removing this voter would lose the quorum: of %d voters only %d others answer. Start those that are down, or remove them first", voters, rest))
	}
	return nil
}
