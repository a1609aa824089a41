package raft

import (
	"context"
	"errors"
	"time"

	hraft "github.com/hashicorp/raft"

	"github.com/honeyant/honeyant"
)

// Member is a node in the configuration, as the leader sees it. Other nodes know only the Node and
// Role of their peers.
type Member struct {
	Node        honeyant.NodeID
	Role        honeyant.Role
	Match       uint64    // newest log entry known to be on its stable storage
	Applied     uint64    // newest entry in its state
	LastContact time.Time // of its newest report; zero if there was none in this term
	Healthy     bool      // it reported within three times Timings.Progress, or is this node
	CaughtUp    bool      // it has what was committed at the time of its previous report
}

// Members lists the newest configuration, committed or not.
func (n *Node) Members() ([]Member, error) {
	future := n.raft.GetConfiguration()
	if err := future.Error(); err != nil {
		return nil, raftError("consensus.Members", err)
	}
	var list []Member
	n.progress.mu.Lock()
	defer n.progress.mu.Unlock()
	for _, s := range future.Configuration().Servers {
		m := Member{Node: nodeOf(s.ID), Role: honeyant.RoleLearner}
		if s.Suffrage == hraft.Voter {
			m.Role = honeyant.RoleVoter
		}
		if m.Node == n.o.Self {
			m.Match = n.end().index
			m.Applied, m.LastContact, m.Healthy, m.CaughtUp = n.raft.AppliedIndex(), time.Now(), true, true
		} else if q := n.progress.peers[m.Node]; q != nil && !q.at.IsZero() {
			m.Match, m.Applied, m.LastContact = q.got.last, q.got.applied, q.at
			m.Healthy = time.Since(q.at) < 3*n.o.Timings.Progress
			m.CaughtUp = m.Healthy && q.caughtUp
		}
		list = append(list, m)
	}
	return list, nil
}

// CaughtUp reports whether a member has nearly all of the log. Only the leader knows.
func (n *Node) CaughtUp(id honeyant.NodeID) bool {
	list, err := n.Members()
	if err != nil {
		return false
	}
	for _, m := range list {
		if m.Node == id {
			return m.CaughtUp
		}
	}
	return false
}

// change starts a change of the configuration, waits until it is committed, and returns its index.
func (n *Node) change(ctx context.Context, op string, id honeyant.NodeID, start func(wait time.Duration) hraft.IndexFuture) (index uint64, err error) {
	wait := n.o.Timings.Propose
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, max(time.Until(deadline), time.Millisecond))
	}
	n.pacer.stir()
	future := start(wait)
	// raft sends the entry before it counts a new voter, and ignores an acknowledgement that comes
	// in between. If the quorum needs that voter, only a further entry commits the change.
	nudge := time.AfterFunc(n.o.Timings.Progress, func() { n.raft.Barrier(wait) })
	err = n.await(ctx, op, future)
	nudge.Stop()
	n.progress.membersChanged()
	switch {
	case err == nil:
		return future.Index(), nil
	case honeyant.KindOf(err) == honeyant.Internal: // raft refuses a change that leaves no voter
		return 0, honeyant.E(op, honeyant.Conflict, id.String(), err)
	}
	return 0, err
}

// AddLearner makes a node copy the log. It returns when the change is committed, not when the node
// has caught up. An existing member keeps its role. Errors are NotLeader, Conflict or Unavailable.
func (n *Node) AddLearner(ctx context.Context, id honeyant.NodeID) error {
	_, err := n.change(ctx, "consensus.AddLearner", id, func(wait time.Duration) hraft.IndexFuture {
		return n.raft.AddNonvoter(serverID(id), serverAddress(id), 0, wait)
	})
	return err
}

// Promote makes a learner a voter, and waits until the node knows that. Until then it would not
// vote, so losing another voter could leave no majority. It returns Conflict if the learner has not
// caught up.
func (n *Node) Promote(ctx context.Context, id honeyant.NodeID) error {
	const op = "consensus.Promote"
	list, err := n.Members()
	if err != nil {
		return err
	}
	for _, m := range list {
		if m.Node != id {
			continue
		}
		if m.Role == honeyant.RoleVoter {
			return nil
		}
		if !m.CaughtUp {
			return honeyant.E(op, honeyant.Conflict, id.String(), errors.New("has not caught up"))
		}
		index, err := n.change(ctx, op, id, func(wait time.Duration) hraft.IndexFuture {
			return n.raft.AddVoter(serverID(id), serverAddress(id), 0, wait)
		})
		if err != nil {
			return err
		}
		return n.holds(ctx, id, index)
	}
	return honeyant.E(op, honeyant.NotExist, id.String(), errors.New("no member"))
}

// holds waits until a member reports that it has the log up to index.
func (n *Node) holds(ctx context.Context, id honeyant.NodeID, index uint64) error {
	p := n.progress
	ctx, cancel := context.WithTimeout(ctx, n.o.Timings.Propose)
	defer cancel()
	for {
		p.mu.Lock()
		q, news := p.peers[id], p.news
		if q != nil && q.got.last >= index && q.got.lastTerm == q.term {
			p.mu.Unlock()
			return nil
		}
		p.mu.Unlock()
		select {
		case <-news:
		case <-ctx.Done():
			return honeyant.E("consensus.Members", honeyant.Unavailable, id.String(), errors.New("the change is committed, but the node has not told that it knows"))
		case <-n.ctx.Done():
			return honeyant.E("consensus.Members", honeyant.Unavailable, "", context.Cause(n.ctx))
		}
	}
}

// Demote makes a voter a learner again.
func (n *Node) Demote(ctx context.Context, id honeyant.NodeID) error {
	_, err := n.change(ctx, "consensus.Demote", id, func(wait time.Duration) hraft.IndexFuture {
		return n.raft.DemoteVoter(serverID(id), 0, wait)
	})
	return err
}

// Remove takes a node out of the configuration.
func (n *Node) Remove(ctx context.Context, id honeyant.NodeID) error {
	_, err := n.change(ctx, "consensus.Remove", id, func(wait time.Duration) hraft.IndexFuture {
		return n.raft.RemoveServer(serverID(id), 0, wait)
	})
	return err
}

// Stats are figures for status and metrics; bytes and counts.
type Stats struct {
	Term, Commit, Applied, LastIndex, FirstIndex uint64
	SnapshotIndex                                uint64
	SnapshotBytes                                int64
	LogBytes                                     int64 // approximate
	LogGrownBytes                                int64 // since the last snapshot
	Leader                                       honeyant.NodeID
	// Role is "leader", "follower", "candidate" or "shutdown".
	Role string
	// MayLose is how many more voters may fail while a majority remains (rule 31).
	MayLose int
}

// Stats returns the node's current statistics.
func (n *Node) Stats() Stats {
	s := Stats{Term: n.raft.CurrentTerm(), Commit: n.raft.CommitIndex(), Applied: n.raft.AppliedIndex()}
	s.FirstIndex, _ = n.log.FirstIndex()
	s.LastIndex, _ = n.log.LastIndex()
	s.LogBytes, s.LogGrownBytes, _ = n.log.size()
	s.Leader, _ = n.Leader()
	if snap := n.snapshots.current(); snap != nil {
		s.SnapshotIndex, s.SnapshotBytes = snap.index, snap.size
	}
	voters, healthy := 0, 0
	if list, err := n.Members(); err == nil {
		for _, m := range list {
			if m.Role == honeyant.RoleVoter {
				voters++
				if m.Healthy {
					healthy++
				}
			}
		}
	}
	if voters > 0 {
		s.MayLose = max(0, healthy-(voters/2+1))
	}
	switch n.raft.State() {
	case hraft.Leader:
		s.Role = "leader"
	case hraft.Candidate:
		s.Role = "candidate"
	case hraft.Shutdown:
		s.Role = "shutdown"
	default:
		s.Role = "follower"
	}
	return s
}
