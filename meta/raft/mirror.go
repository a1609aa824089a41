package raft

import (
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"

	"github.com/honeyant/honeyant"
)

// mirror is the leader's side of rule 3: with two nodes, no entry takes effect before the learner
// has it on stable storage.
//
//	off -> (SetMirror, or leading again) waiting -> inSync -> (silence) solo -> joining -> inSync
//
// In waiting, joining and inSync, the gate blocks entries that the mirror does not have. In waiting
// and joining, the mirror has not yet reported that it has all earlier entries.
type mirror struct {
	n *Node

	mu      sync.Mutex // guards all below
	id      honeyant.NodeID
	term    uint64 // in which this node leads, 0 if it does not
	state   mirrorState
	since   time.Time // when the result of MirrorState last changed
	got     report
	heardAt time.Time
	barrier uint64        // in joining: the mirror is in sync once it has this entry
	commit  uint64        // this node's commit index at the previous report
	moved   chan struct{} // closed and replaced when the gate may open
}

type mirrorState uint8

const (
	mirrorOff mirrorState = iota
	mirrorWaiting
	mirrorSolo
	mirrorJoining
	mirrorInSync
)

func (m *mirror) init(n *Node) {
	m.n, m.moved, m.since = n, make(chan struct{}), time.Now()
}

// SetMirror makes every command wait until the learner id has it on disk. 0 means no mirror. If the
// mirror is not in sync within Timings.MirrorSilence, the leader continues solo. Call it after each
// start, if possible before the node leads. Repeating the same ID has no effect.
func (n *Node) SetMirror(id honeyant.NodeID) {
	m := &n.progress.mirror
	m.mu.Lock()
	if m.id == id {
		m.mu.Unlock()
		return
	}
	m.id, m.got = id, report{}
	m.resetLocked()
	m.mu.Unlock()
	n.progress.membersChanged()
	n.progress.pokeAll()
}

// MirrorState reports whether the mirror has every entry that took effect, and since when that
// answer holds. Without a mirror, inSync is false.
func (n *Node) MirrorState() (inSync bool, since time.Time) {
	m := &n.progress.mirror
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state == mirrorInSync, m.since
}

func (m *mirror) node() honeyant.NodeID {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.id
}

func (p *progress) pokeAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, q := range p.peers {
		q.poke()
	}
}

func (m *mirror) resetLocked() {
	m.state = mirrorWaiting
	if m.id == 0 {
		m.state = mirrorOff
	}
	now := time.Now()
	m.since, m.heardAt = now, now
	m.wakeLocked()
}

func (m *mirror) wakeLocked() {
	close(m.moved)
	m.moved = make(chan struct{})
}

func (m *mirror) leading(is bool, term uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.term = 0
	if is {
		m.term = term
		m.assumeLocked()
	}
	m.resetLocked()
}

// assumeLocked assumes a mirror until SetMirror says otherwise. The first replies after a start
// must not rest on one machine, because the other may have been promoted meanwhile.
func (m *mirror) assumeLocked() {
	if m.id != 0 {
		return
	}
	if m.id = m.n.onlyMirror(); m.id != 0 {
		m.resetLocked()
	}
}

// exists also counts the mirror of a node that raft has made the leader before leading is called.
// A node that has stopped may have been in that state.
func (m *mirror) exists() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.term == 0 && (m.n.IsLeader() || m.n.Err() != nil) {
		m.assumeLocked()
	}
	return m.id != 0
}

// onlyMirror returns the learner with the lowest ID if the configuration has one voter, and
// otherwise 0.
func (n *Node) onlyMirror() honeyant.NodeID {
	var members []Member
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		m := Member{Node: nodeOf(s.ID), Role: honeyant.RoleLearner}
		if s.Suffrage == hraft.Voter {
			m.Role = honeyant.RoleVoter
		}
		members = append(members, m)
	}
	return Mirror(View{Members: members}, 0)
}

// holdsLocked reports whether the mirror has the entry on stable storage. If its last entry is from
// this term, all earlier ones match this node's (raft's log matching property).
func (m *mirror) holdsLocked(index uint64) bool {
	return m.got.lastTerm == m.term && m.got.last >= index
}

// heard processes a member's report.
func (m *mirror) heard(id honeyant.NodeID, r report, commit uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if id != m.id || m.term == 0 {
		return
	}
	m.got, m.heardAt = r, time.Now()
	switch m.state {
	case mirrorWaiting:
		if m.holdsLocked(commit) {
			m.enterLocked(mirrorInSync)
		}
	case mirrorSolo:
		if m.commit != 0 && m.holdsLocked(m.commit) { // it is keeping up
			m.barrier = m.n.raft.LastIndex()
			m.enterLocked(mirrorJoining)
		}
	case mirrorJoining:
		if m.holdsLocked(m.barrier) {
			m.enterLocked(mirrorInSync)
		}
	}
	m.commit = commit
	m.wakeLocked()
}

// enterLocked changes the state, and calls OnMirror if the mirror came in sync or the leader went
// solo.
func (m *mirror) enterLocked(s mirrorState) {
	was := m.state
	m.state = s
	if (was == mirrorInSync) != (s == mirrorInSync) || s == mirrorSolo {
		m.since = time.Now()
	}
	if f := m.n.o.Events.OnMirror; f != nil && (s == mirrorInSync || s == mirrorSolo && was != mirrorJoining) {
		inSync := s == mirrorInSync
		m.n.events.add(func() { f(inSync) })
	}
	m.wakeLocked()
}

// checkSilence goes solo if the mirror has been silent for Timings.MirrorSilence.
func (m *mirror) checkSilence() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.checkLocked(m.heardAt)
}

func (m *mirror) checkLocked(since time.Time) {
	if m.term == 0 || m.state == mirrorOff || m.state == mirrorSolo {
		return
	}
	if time.Since(since) >= m.n.o.Timings.MirrorSilence {
		m.commit = 0
		m.enterLocked(mirrorSolo)
	}
}

// stopped returns an error once the node has halted or closed.
func (n *Node) stopped() error {
	if err := n.Err(); err != nil {
		return honeyant.E("consensus.Apply", honeyant.Unavailable, "", err)
	}
	return nil
}

// gate blocks until the entry may take effect on this node (C4). It returns an error if the node
// has stopped.
func (n *Node) gate(index uint64) error {
	if n.progress == nil { // offline; see offline in recover.go
		return nil
	}
	m := &n.progress.mirror
	<-n.opened
	if !m.exists() {
		return nil
	}
	began := time.Now()
	for {
		m.mu.Lock()
		// raft may already lead before mirror.leading is called; m.term is then 0.
		shut := n.IsLeader() && m.state != mirrorOff && m.state != mirrorSolo && (m.term == 0 || !m.holdsLocked(index))
		if shut {
			m.checkLocked(began)
			shut = m.state != mirrorSolo
		}
		moved := m.moved
		m.mu.Unlock()
		if !shut {
			return n.stopped() // a halted node does not lead, but that must not open the gate
		}
		patience := time.NewTimer(n.o.Timings.MirrorSilence - time.Since(began))
		select {
		case <-moved:
		case <-patience.C:
		case <-n.ctx.Done():
			patience.Stop()
			return n.stopped()
		}
		patience.Stop()
	}
}
