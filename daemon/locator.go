package daemon

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/meta"
)

// locator tells which node leads.
type locator struct {
	local        *meta.Leader
	epoch        func() (uint64, bool)  // of local, while it leads
	known        func() *honeyant.Map   // this node's newest map
	heard        func() time.Time       // when a leader answered last
	answering    func() honeyant.NodeID // who answers heartbeats
	elected      func() (honeyant.NodeID, bool)
	appliedEpoch func() uint64
	mayServe     func() bool
}

// localLeader is this node's leader while it leads.
func (l *locator) localLeader() (*meta.Leader, bool) {
	_, ok := l.epoch()
	return l.local, ok && l.mayServe()
}

// consensusLeader returns the leader according to consensus, or 0. On a disk that hangs, consensus
// never learns of a new one, so a leader that answers heartbeats in a later epoch overrules it.
func (l *locator) consensusLeader() honeyant.NodeID {
	id, ok := l.elected()
	if !ok {
		return 0
	}
	if m := l.known(); m != nil && m.Leader != id && m.Epoch > l.appliedEpoch() && time.Since(l.heard()) < health.SilentAfter {
		return 0
	}
	return id
}

// leaderNow returns the leader as far as this node knows, or 0.
func (l *locator) leaderNow() honeyant.NodeID {
	if id := l.consensusLeader(); id != 0 {
		return id
	}
	return l.answering()
}

func (l *locator) leaderHint() (honeyant.NodeID, bool) {
	id := l.leaderNow()
	return id, id != 0
}

// voters lists the nodes that may lead.
func (l *locator) voters() (list []honeyant.NodeID) {
	m := l.known()
	if m == nil {
		return nil
	}
	for _, one := range m.Nodes {
		if one.Role == honeyant.RoleVoter && one.State != honeyant.NodeRemoved {
			list = append(list, one.ID)
		}
	}
	return list
}
