package raft

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
)

// View is the input from which the leader chooses the next change of membership.
type View struct {
	Self    honeyant.NodeID // the leader
	Members []Member        // from Node.Members
	Nodes   []honeyant.Node // all nodes of the cluster that may keep metadata
	Voters  int             // wanted number, given enough nodes: 3 (the default) or 5
	// SinceChange is the time since the configuration last changed.
	SinceChange time.Duration
}

// StepKind is what to do with a node.
type StepKind uint8

// The steps. StepNone means that all is well, or that no step is safe now.
const (
	StepNone StepKind = iota
	StepAddLearner
	StepPromote
	StepDemote
	StepRemove
	StepTransfer // transfer the leadership, because this node is leaving
)

func (k StepKind) String() string {
	return [...]string{"none", "add learner", "promote", "demote", "remove", "transfer"}[min(k, StepTransfer)]
}

// Step is one change of membership, with its reason as text.
type Step struct {
	Kind StepKind
	Node honeyant.NodeID
	Why  string
}

// transitionPatience is how long two voters may wait for the third (rule 31).
const transitionPatience = 10 * time.Second

// NextStep returns the next change towards the wanted configuration (rules 3 and 31). One node has
// one voter. Two have a voter and a learner, its mirror. Three or more have 3 voters, or 5.
//
// It is a pure function: carry out the step, and call it again with a fresh view. A dead voter is
// removed only when it is Out or Removed and its replacement has joined. No step leaves less than a
// healthy majority.
func NextStep(v View) Step {
	p := newPlan(v)
	for _, rule := range []func() Step{p.leave, p.removeDeadLearner, p.addLearner, p.promote, p.removeDeadVoter, p.shrink, p.removeSurplus} {
		if s := rule(); s.Kind != StepNone {
			return s
		}
	}
	return Step{Why: p.idle}
}

// Mirror returns the learner that every command must wait for. With a single voter, that is present
// if it is still a learner, and otherwise the learner with the lowest ID. It returns 0 if there are
// several voters or no learner.
func Mirror(v View, present honeyant.NodeID) honeyant.NodeID {
	voters, found := 0, honeyant.NodeID(0)
	for _, m := range v.Members {
		switch {
		case m.Role == honeyant.RoleVoter:
			voters++
		case m.Node == present:
			found = present
		case found == 0 || found != present && m.Node < found:
			found = m.Node
		}
	}
	if voters != 1 {
		return 0
	}
	return found
}

// plan is a View with its members classified.
type plan struct {
	View
	nodes       map[honeyant.NodeID]honeyant.Node
	live        int // nodes that are neither Out nor Removed
	voters      []Member
	learners    []Member
	wantVoters  int
	wantMembers int
	deadVoters  []Member
	healthy     int // voters that are healthy and not dead
	leaving     int // voters that are healthy, but far
	idle        string
}

func newPlan(v View) *plan {
	p := &plan{View: v, nodes: map[honeyant.NodeID]honeyant.Node{}}
	for _, n := range v.Nodes {
		p.nodes[n.ID] = n
		if !gone(n) {
			p.live++
		}
	}
	switch {
	case p.live <= 2:
		p.wantVoters, p.wantMembers = 1, max(p.live, 1)
	case p.live >= 5 && v.Voters >= 5:
		p.wantVoters, p.wantMembers = 5, 5
	default:
		p.wantVoters, p.wantMembers = 3, 3
	}
	for _, m := range v.Members {
		if m.Role != honeyant.RoleVoter {
			p.learners = append(p.learners, m)
			continue
		}
		p.voters = append(p.voters, m)
		if p.dead(m) {
			p.deadVoters = append(p.deadVoters, m)
			p.leaving += p.votesStill(m)
		} else if m.Healthy {
			p.healthy++
		}
	}
	return p
}

// gone includes far nodes, for which no commit should wait.
func gone(n honeyant.Node) bool {
	return n.State == honeyant.NodeOut || n.State == honeyant.NodeRemoved || n.Far
}

// votesStill is 1 for a voter that has to go only because it is far.
func (p *plan) votesStill(m Member) int {
	if n := p.nodes[m.Node]; n.Far && n.State == honeyant.NodeUp && m.Healthy {
		return 1
	}
	return 0
}

// dead reports whether a member will not come back by itself. One that is missing from the list of
// nodes was removed long ago.
func (p *plan) dead(m Member) bool {
	n, ok := p.nodes[m.Node]
	return !ok || gone(n)
}

// majority reports whether the healthy voters are a majority of all voters.
func majority(healthy, voters int) bool { return healthy > voters/2 }

// leave transfers the leadership if this node itself must be removed.
func (p *plan) leave() Step {
	if p.nodes[p.Self].Far && p.leaving > 1 {
		return Step{} // first remove the other far voters, or one of them might take over
	}
	for _, m := range p.deadVoters {
		if m.Node == p.Self && p.healthy > 0 {
			return Step{StepTransfer, p.Self, "this node leaves the cluster"}
		}
	}
	return Step{}
}

func (p *plan) removeDeadLearner() Step {
	for _, m := range p.learners {
		if p.dead(m) {
			return Step{StepRemove, m.Node, fmt.Sprintf("learner %v is gone", m.Node)}
		}
	}
	return Step{}
}

// addLearner adds a node if members are missing. It prefers the zone with the fewest members.
func (p *plan) addLearner() Step {
	alive := len(p.voters) - len(p.deadVoters) + len(p.learners)
	if alive >= p.wantMembers {
		return Step{}
	}
	zones := map[string]int{} // by lower-case name
	member := map[honeyant.NodeID]bool{}
	for _, m := range p.Members {
		member[m.Node] = true
		if !p.dead(m) {
			zones[strings.ToLower(p.nodes[m.Node].Zone)]++
		}
	}
	var candidates []honeyant.Node
	for _, n := range p.Nodes {
		if n.State == honeyant.NodeUp && !n.Far && !member[n.ID] {
			candidates = append(candidates, n)
		}
	}
	if len(candidates) == 0 {
		p.idle = "no node is there that could keep the metadata too"
		return Step{}
	}
	best := slices.MinFunc(candidates, func(a, b honeyant.Node) int {
		return cmp.Or(cmp.Compare(zones[strings.ToLower(a.Zone)], zones[strings.ToLower(b.Zone)]), cmp.Compare(a.ID, b.ID))
	})
	return Step{StepAddLearner, best.ID, fmt.Sprintf("%d of %d members", alive, p.wantMembers)}
}

// promote turns a learner into a voter, if the larger configuration has a healthy majority. From a
// single voter, it starts only when two learners are ready to follow each other.
func (p *plan) promote() Step {
	alive := len(p.voters) - len(p.deadVoters)
	if alive >= p.wantVoters || len(p.voters) > p.wantVoters {
		return Step{}
	}
	var ready []Member
	for _, m := range p.learners {
		if m.CaughtUp && m.Healthy && p.nodes[m.Node].State == honeyant.NodeUp {
			ready = append(ready, m)
		}
	}
	slices.SortFunc(ready, func(a, b Member) int { return cmp.Compare(a.Node, b.Node) })
	switch {
	case len(ready) == 0:
		p.idle = "waiting for a learner to catch up"
		if len(p.voters) == 2 && len(p.deadVoters) == 0 && p.SinceChange >= transitionPatience {
			return p.demoteOther("the third voter does not come")
		}
		return Step{}
	case len(p.voters) == 1 && len(ready) < 2 && p.leaving == 0:
		p.idle = "waiting for a second learner: two voters are more fragile than one"
		return Step{}
	case !majority(p.healthy+p.leaving+1, len(p.voters)+1):
		p.idle = "too few healthy voters to change their number"
		return Step{}
	}
	return Step{StepPromote, ready[0].Node, fmt.Sprintf("%d of %d voters", alive, p.wantVoters)}
}

// removeDeadVoter removes a dead voter once its replacement has joined, or if none is needed.
func (p *plan) removeDeadVoter() Step {
	if len(p.deadVoters) == 0 {
		return Step{}
	}
	alive := len(p.voters) - len(p.deadVoters)
	if alive < p.wantVoters && len(p.voters) <= p.wantVoters {
		return Step{} // wait for the replacement
	}
	for _, m := range p.deadVoters {
		if !majority(p.healthy+p.leaving-p.votesStill(m), len(p.voters)-1) {
			p.idle = "too few healthy voters to remove a dead one"
		} else if m.Node != p.Self {
			return Step{StepRemove, m.Node, fmt.Sprintf("voter %v is gone", m.Node)}
		}
	}
	return Step{}
}

// shrink makes surplus voters learners.
func (p *plan) shrink() Step {
	if len(p.deadVoters) > 0 || len(p.voters) <= p.wantVoters {
		return Step{}
	}
	return p.demoteOther(fmt.Sprintf("%d voters, %d are wanted", len(p.voters), p.wantVoters))
}

// demoteOther demotes an unhealthy voter first, else the one with the highest ID.
func (p *plan) demoteOther(why string) Step {
	var worst *Member
	for i := range p.voters {
		m := &p.voters[i]
		if m.Node == p.Self {
			continue
		}
		if worst == nil || worst.Healthy && !m.Healthy || worst.Healthy == m.Healthy && m.Node > worst.Node {
			worst = m
		}
	}
	if worst == nil {
		return Step{}
	}
	after := p.healthy
	if worst.Healthy {
		after--
	}
	if !majority(after, len(p.voters)-1) {
		p.idle = "too few healthy voters to demote one"
		return Step{}
	}
	return Step{StepDemote, worst.Node, why}
}

// removeSurplus removes a learner that is not needed.
func (p *plan) removeSurplus() Step {
	alive := len(p.voters) - len(p.deadVoters)
	if alive+len(p.learners) <= p.wantMembers || alive < p.wantVoters {
		return Step{}
	}
	var worst *Member
	for i := range p.learners {
		m := &p.learners[i]
		if worst == nil || worst.Healthy && !m.Healthy || worst.Healthy == m.Healthy && m.Node > worst.Node {
			worst = m
		}
	}
	if worst == nil {
		return Step{}
	}
	return Step{StepRemove, worst.Node, "no more copies of the metadata are wanted"}
}
