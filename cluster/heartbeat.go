package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	beatWait   = 3 * time.Second // one node that is asked
	renewEvery = time.Hour       // between tries, and between looks at the certificate
)

// beatLoop sends heartbeats and renews the certificate.
func (a *Agent) beatLoop() {
	var renewAt time.Time
	for {
		tick := time.After(a.beatPause())
		leader, ok := a.beatOnce()
		if ok && !time.Now().Before(renewAt) {
			renewAt = time.Now().Add(renewEvery)
			a.wg.Go(func() { // heartbeats must not wait for the disk
				if err := a.Renew(a.ctx, leader); err != nil {
					a.o.Log.Warn("certificate not renewed", "ends", a.o.Identity.NotAfter(), "error", err)
				}
			})
		}
		var again <-chan time.Time
		if !ok { // a leader may just be coming
			again = time.After(a.o.Every / 4)
		}
		select {
		case <-a.ctx.Done():
			return
		case <-again:
		case <-tick:
		case <-a.wake:
		}
	}
}

// idleBeats is after how many heartbeats without news a node is idle.
const idleBeats = 10

// beatPause returns the time until the next heartbeat: half as long again on an idle node.
func (a *Agent) beatPause() time.Duration {
	if a.unchanged < idleBeats {
		return a.o.Every
	}
	return worker.Align(a.o.Every * 3 / 2)
}

// noteReport counts the heartbeats since metadata or stored data last changed.
func (a *Agent) noteReport(r Report) {
	a.unchanged++
	if r.Applied != a.reported.Applied || !slices.EqualFunc(r.Stores, a.reported.Stores, func(x, y StoreUsage) bool { return x.Used == y.Used }) {
		a.unchanged = 0
	}
	a.reported = r
}

// beatOnce sends one heartbeat to the leader, whom it looks for if need be.
func (a *Agent) beatOnce() (leader honeyant.NodeID, ok bool) {
	b := &beat{Known: markOf(a.Map()), Address: *a.address.Load(), Zone: a.o.Self.Zone, Refresh: a.refresh.Swap(false)}
	if a.o.Report != nil {
		b.Report = a.o.Report()
		a.noteReport(b.Report)
	}
	raw := a.Level().Marshal(b.fields)
	asked := map[honeyant.NodeID]bool{}
	for _, id := range a.candidates() {
		for id != 0 && !asked[id] && a.ctx.Err() == nil {
			asked[id] = true
			sent := time.Now() // freshness counts from here, not from the answer
			reply, err := a.sendBeat(id, raw)
			if errors.Is(err, honeyant.Unsupported) && a.o.Outdated != nil {
				a.o.Outdated(err)
			}
			if err != nil {
				a.o.Log.Debug("heartbeat not answered", "node", id, "error", err)
				break
			}
			if reply.Leading {
				a.heardLeader(id, reply, sent.Add(-reply.age()))
				return id, true
			}
			id = reply.Leader
			if _, known := a.Map().Node(id); !known && reply.Map != nil && reply.Map.Cluster == a.o.Identity.Cluster() {
				a.adopt(reply.Map) // the leader joined while this node was away
			}
		}
	}
	if b.Refresh {
		a.refresh.Store(true)
	}
	return 0, false
}

func (a *Agent) sendBeat(id honeyant.NodeID, raw []byte) (*beatReply, error) {
	ctx, cancel := context.WithTimeout(a.ctx, beatWait)
	defer cancel()
	answer, err := a.call(ctx, id, MethodBeat, raw)
	if err != nil {
		return nil, err
	}
	reply := new(beatReply)
	return reply, wire.Receive(answer, reply.fields)
}

// heardLeader takes the answer of the leader in; the map was the newest at that moment.
func (a *Agent) heardLeader(id honeyant.NodeID, r *beatReply, at time.Time) {
	if r.Map != nil {
		a.adopt(r.Map)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.leader = id
	m := a.current.Load()
	if m == nil || m.Leader != id {
		return // of an older leadership than what was heard meanwhile
	}
	a.heard = time.Now()
	if a.o.HearStamp != nil {
		a.o.HearStamp(r.Stamp)
	}
	if at.After(a.fresh) {
		a.fresh = at
	}
	if r.Map == nil {
		if sized := withSizes(m, r.Sizes); sized != m {
			a.current.Store(sized)
			a.o.Identity.members.Store(sized)
		}
	}
}

// withSizes is m with the sizes told, or m itself if they are the same.
func withSizes(m *honeyant.Map, sizes []honeyant.Store) *honeyant.Map {
	var out *honeyant.Map
	for _, s := range sizes {
		i := slices.IndexFunc(m.Stores, func(x honeyant.Store) bool { return x.ID == s.ID })
		if i < 0 || m.Stores[i].Used == s.Used && m.Stores[i].Available == s.Available {
			continue
		}
		if out == nil {
			c := *m
			c.Stores = slices.Clone(m.Stores)
			out = &c
		}
		out.Stores[i].Used, out.Stores[i].Available = s.Used, s.Available
	}
	if out == nil {
		return m
	}
	return out
}

// candidates are the nodes that may lead, the likeliest first, each once. No client is asked: it
// could answer with a forged map, or learn the token of a machine that joins.
func (a *Agent) candidates() []honeyant.NodeID {
	m := a.Map()
	list := []honeyant.NodeID{a.Leader()}
	if m != nil {
		list = append(list, m.Leader)
		for _, voters := range []bool{true, false} {
			for _, n := range m.Nodes {
				if n.State != honeyant.NodeRemoved && (n.Role == honeyant.RoleVoter) == voters {
					list = append(list, n.ID)
				}
			}
		}
	}
	list = append(list, a.o.Identity.Self())
	seen := map[honeyant.NodeID]bool{0: true}
	return slices.DeleteFunc(list, func(id honeyant.NodeID) bool {
		twice := seen[id]
		seen[id] = true
		return twice || honeyant.IsClient(m, id)
	})
}

// call asks a node, which may be this one.
func (a *Agent) call(ctx context.Context, id honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
	if id == a.o.Identity.Self() {
		return a.Handle(ctx, id, m, req)
	}
	return a.o.Calls.Call(ctx, id, m, req)
}

// askLeader makes a call that only the leader answers, and looks for it until ctx ends. The
// call may be carried out more than once.
func (a *Agent) askLeader(ctx context.Context, m rpc.Method, req []byte) ([]byte, error) {
	var last error
	for {
		for _, id := range a.candidates() {
			try, cancel := context.WithTimeout(ctx, commitWait)
			resp, err := a.call(try, id, m, req)
			cancel()
			if err == nil || !passing(err) {
				return resp, err
			}
			if last == nil || honeyant.KindOf(err) != honeyant.NotLeader {
				last = err
			}
			if ctx.Err() != nil {
				break
			}
		}
		if wait.For(ctx, a.o.Every/4) != nil {
			return nil, honeyant.E("cluster.Ask", honeyant.Unavailable, "leader", last)
		}
	}
}

// Renew gets a new certificate from the leader if less than a third of the present one's
// life is left; else it does nothing.
func (a *Agent) Renew(ctx context.Context, leader honeyant.NodeID) error {
	id := a.o.Identity
	if !id.needsRenewal(time.Now()) {
		return nil
	}
	csr, err := request(id.key)
	if err != nil {
		return honeyant.E("cluster.Renew", honeyant.Internal, id.Self().String(), err)
	}
	ctx, cancel := context.WithTimeout(ctx, commitWait)
	defer cancel()
	der, err := a.call(ctx, leader, MethodRenew, csr)
	if err != nil {
		return honeyant.E("cluster.Renew", honeyant.Other, id.Self().String(), err)
	}
	if err := id.renewed(der); err != nil {
		return err
	}
	a.o.Log.Info("certificate renewed", "until", id.NotAfter())
	return nil
}

// Guard makes a handler refuse all calls while Fresh says no.
func (a *Agent) Guard(h rpc.Handler) rpc.Handler {
	return func(ctx context.Context, peer honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
		if err := errors.Join(a.Fresh(), a.outdated(peer)); err != nil {
			return nil, err
		}
		return h(ctx, peer, m, req)
	}
}

// Handle is the rpc.Handler of rpc.ProtoControl: it finds the method and runs it.
func (a *Agent) Handle(ctx context.Context, peer honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
	h := a.methods[m]
	if h == nil {
		return nil, honeyant.E("cluster.Handle", honeyant.Unsupported, fmt.Sprintf("control method %d", m), errors.New("is this node older than the one that asks?"))
	}
	if m >= MethodFree {
		if err := a.outdated(peer); err != nil {
			return nil, err
		}
	}
	return h(ctx, peer, m, req)
}

// outdated refuses a peer whose program is too old for the colony, as far as this node knows.
func (a *Agent) outdated(peer honeyant.NodeID) error {
	if a.o.Tracker == nil {
		return nil
	}
	return a.o.Tracker.outdated(peer)
}

// onBeat answers a heartbeat; a node that does not lead tells who does.
func (a *Agent) onBeat(_ context.Context, peer honeyant.NodeID, _ rpc.Method, req []byte) ([]byte, error) {
	b := new(beat)
	if err := wire.Receive(req, b.fields); err != nil {
		if _, again := a.unread.LoadOrStore(peer, true); !again { // it comes every second
			a.o.Log.Error("a machine's heartbeats cannot be read, so it will count as down; do both run the same version?", "node", peer, "version", b.Report.Version, "error", err)
		}
		return nil, err
	}
	if m := a.Map(); honeyant.IsClient(m, peer) {
		b.confine(m)
	}
	if a.o.Announced != nil {
		a.o.Announced(peer, b.Address)
	}
	if a.o.Tracker != nil {
		reply, err := a.o.Tracker.hear(peer, b)
		if err == nil {
			if a.o.Stamp != nil {
				reply.Stamp = a.o.Stamp()
			}
			return min(a.Level(), wire.Level(b.Report.Feature)).Marshal(reply.fields), nil
		}
		if errors.Is(err, honeyant.Unsupported) {
			return nil, err
		}
	}
	hint := &beatReply{Leader: a.Leader()}
	if m := a.Map(); markOf(m) != b.Known {
		hint.Map = m
	}
	return a.Level().Marshal(hint.fields), nil
}

// onPush takes a map from its leader.
func (a *Agent) onPush(_ context.Context, peer honeyant.NodeID, _ rpc.Method, req []byte) ([]byte, error) {
	m, err := unmarshalMap(req)
	if err != nil {
		return nil, err
	}
	if m.Leader != peer || m.Cluster != a.o.Identity.Cluster() {
		return nil, honeyant.E("cluster.Push", honeyant.Permission, peer.String(), errors.New("a map that is not its own"))
	}
	a.adopt(m)
	a.mu.Lock()
	defer a.mu.Unlock()
	if now := a.current.Load(); now != nil && now.Leader == peer { // the heartbeat may still be waiting for the last leader
		a.leader = peer
	}
	return nil, nil
}

func (a *Agent) onJoin(ctx context.Context, _ honeyant.NodeID, _ rpc.Method, req []byte) ([]byte, error) {
	if isNotice(req) {
		return nil, a.hearNotice(req)
	}
	t, err := a.leads()
	if err != nil {
		return nil, err
	}
	return t.admit(ctx, req)
}

func (a *Agent) onRenew(ctx context.Context, peer honeyant.NodeID, _ rpc.Method, req []byte) ([]byte, error) {
	t, err := a.leads()
	if err != nil {
		return nil, err
	}
	return t.renew(ctx, peer, req)
}

// leads returns the tracker if this node leads. Errors: NotLeader.
func (a *Agent) leads() (*Tracker, error) {
	if a.o.Tracker == nil || a.o.Tracker.Map() == nil {
		return nil, honeyant.E("cluster.Lead", honeyant.NotLeader, a.o.Identity.Self().String(), nil)
	}
	return a.o.Tracker, nil
}
