package drain

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/provision/kubeapi"
	"github.com/honeyant/honeyant/storage/placement"
)

// facts are the cluster and the colony at one moment.
type facts struct {
	nodes   map[string]node // by name
	record  record
	survey  *placement.Reliance // nil if the colony does not answer
	silence string              // why not
}

// node is a Node of Kubernetes.
type node struct {
	addresses []string
	ready     bool
	cordoned  bool // or it is being deleted
	hasGuard  bool // its guard exists, and has neither ended nor been evicted
	guarded   bool // and runs: Kubernetes evicts a pending pod whatever its budget says
}

// record tells which members were on which Node, since a deleted Node leaves no trace.
type record struct {
	Colony  string                    `json:"colony"`
	Members map[honeyant.NodeID]entry `json:"members"`
}

type entry struct {
	Node    string `json:"node"`
	Sure    bool   `json:"sure,omitempty"`    // it has had both the name and an address of that Node
	Keeps   bool   `json:"keeps,omitempty"`   // data or metadata, so it needs a guard
	Emptied bool   `json:"emptied,omitempty"` // the controller, not a person, has drained its stores
}

// plan is what follows from the facts.
type plan struct {
	record record
	guards map[string]string // by Node: why it must stay; "": it may be evicted
	steps  []step
	busy   bool // look again soon
}

// step is a command for the colony.
type step struct {
	action action
	member honeyant.NodeID
}

type action string

const (
	empty   action = "move the data of"
	refill  action = "stop moving the data of"
	resign  action = "move the vote of"
	markOut action = "replace"
	remove  action = "remove"
)

const (
	notCordoned = "The node is not cordoned. If it is, see whether the controller runs: it needs a node that is not."
	// enough machines keep two copies and three votes, so that one more of them can go.
	enough = 3
)

// member is a member of the colony that is or was on a Node.
type member struct {
	placement.RelianceMember
	node    node
	deleted bool // its Node is gone, or runs a successor
}

func (m member) keeps() bool { return m.Stores || m.Role != honeyant.RoleNone }

// away reports whether nothing keeps the machine from vanishing.
func (m member) away() bool { return m.deleted || m.keeps() && !(m.node.guarded && m.node.ready) }

// drained reports whether Kubernetes is done with the machine, and it may or may not come back.
func (m member) drained() bool { return m.deleted || m.node.cordoned && !m.node.hasGuard }

// planner holds the state of decide.
type planner struct {
	facts
	plan    plan
	members []member
	away    []honeyant.NodeID
}

// decide is a pure function. Carry its plan out, and call it again with new facts.
func decide(f facts) plan {
	p := &planner{facts: f, plan: plan{record: f.record, guards: map[string]string{}}}
	if f.survey == nil {
		p.holdAll()
		return p.plan
	}
	p.match()
	waiting := false
	for _, m := range p.members {
		waiting = p.guard(m) || waiting
	}
	for _, m := range p.members {
		switch {
		case m.deleted && m.State != honeyant.NodeUp:
			p.replace(m)
		case m.deleted || m.node.cordoned:
			p.relieve(m, waiting)
		case m.Draining && p.plan.record.Members[m.ID].Emptied:
			p.do(refill, m)
		}
		p.plan.busy = p.plan.busy || m.deleted || m.node.cordoned || m.away()
	}
	return p.plan
}

func (p *planner) do(a action, m member) { p.plan.steps = append(p.plan.steps, step{a, m.ID}) }

// holdAll lets no drain end (D1).
func (p *planner) holdAll() {
	p.plan.busy = true
	for name, n := range p.nodes {
		keeps := slices.ContainsFunc(slices.Collect(maps.Values(p.record.Members)), func(e entry) bool { return e.Node == name && e.Keeps })
		if n.hasGuard || keeps && !n.cordoned && n.ready {
			p.plan.guards[name] = "The colony does not answer: " + p.silence
		}
	}
}

// match finds the Node of each member, and renews the record. A member that never was on a Node
// is none of the controller's business.
func (p *planner) match() {
	now := p.locate()
	tenant := map[string]placement.RelianceMember{} // of several members on a Node: one that is up, or else the newest
	for _, m := range p.survey.Members {
		e, ours := now[m.ID]
		if !ours {
			continue
		}
		other, taken := tenant[e.Node]
		up, otherUp := m.State == honeyant.NodeUp, other.State == honeyant.NodeUp
		if !taken || up && !otherUp || up == otherUp && m.ID > other.ID {
			tenant[e.Node] = m
		}
	}
	for _, one := range p.survey.Members {
		e, ours := now[one.ID]
		if !ours {
			continue
		}
		n, exists := p.nodes[e.Node]
		m := member{RelianceMember: one, node: n, deleted: !exists || tenant[e.Node].ID != one.ID}
		e.Keeps = m.keeps()
		e.Emptied = e.Emptied && (m.Draining || m.deleted || n.cordoned)
		now[m.ID] = e
		p.members = append(p.members, m)
		if m.away() {
			p.away = append(p.away, m.ID)
		}
	}
	p.plan.record = record{Colony: p.survey.Colony, Members: now}
}

// locate returns the entries of the members that are or were on a Node. A machine elsewhere may
// share a name or a private address with a Node, and must not pass for its member's successor.
func (p *planner) locate() map[honeyant.NodeID]entry {
	old := p.record.Members
	if p.record.Colony != p.survey.Colony {
		old = nil
	}
	now := map[honeyant.NodeID]entry{}
	taken := map[string]bool{}
	for _, m := range p.survey.Members {
		e := old[m.ID]
		name, sure := p.nodeOf(m, e.Node)
		e.Sure = sure || e.Sure && e.Node == name
		e.Node = name
		now[m.ID] = e
		taken[name] = taken[name] || e.Sure
	}
	maps.DeleteFunc(now, func(_ honeyant.NodeID, e entry) bool { return e.Node == "" || taken[e.Node] && !e.Sure })
	return now
}

// nodeOf trusts an address alone only while the member answers there and the Node is ready, since
// providers reuse addresses.
func (p *planner) nodeOf(m placement.RelianceMember, recorded string) (_ string, sure bool) {
	host, _, _ := net.SplitHostPort(m.Address)
	var byAddress, byName string
	for _, name := range slices.Sorted(maps.Keys(p.nodes)) {
		n := p.nodes[name]
		named, there := kubeapi.MemberName(name) == m.Name, slices.Contains(n.addresses, host)
		switch {
		case named && there:
			return name, true
		case named:
			byName = name
		case there && m.Fit && n.ready:
			byAddress = name
		}
	}
	return cmp.Or(byAddress, recorded, byName), false
}

// guard decides on a member's guard, and reports whether a drain may be waiting for it.
func (p *planner) guard(m member) (waits bool) {
	name := p.plan.record.Members[m.ID].Node
	switch {
	case !m.keeps(), m.drained():
		return false
	case !m.node.hasGuard && !m.node.ready: // a new one would not start
		return false
	case !m.node.cordoned:
		p.plan.guards[name] = notCordoned
		return false
	}
	need := p.survey.Need(m.ID, p.away)
	switch {
	case need != "":
		p.plan.guards[name] = fmt.Sprintf("The colony cannot spare this node: %s. %s", need, p.advice(m))
	case !m.away():
		p.plan.guards[name] = ""
	} // else it goes: a budget lets no pod go that is not ready
	return need != ""
}

// advice says what ends the wait of a member's drain.
func (p *planner) advice(m member) string {
	var drained, unfit []string
	for _, other := range p.members {
		switch {
		case other.ID == m.ID || !other.keeps():
		case other.drained() && !other.deleted && !other.Draining:
			drained = append(drained, other.Name)
		case !other.Fit && !other.deleted:
			unfit = append(unfit, other.Name)
		}
	}
	switch {
	case len(drained) > 0:
		return fmt.Sprintf("It waits for %s to be uncordoned or deleted, or for more nodes.", strings.Join(drained, ", "))
	case len(unfit) > 0:
		return fmt.Sprintf("It waits for %s to work again, or to be deleted.", strings.Join(unfit, ", "))
	case p.staying(m, true) == 0:
		return "It waits for another node that stores and is not cordoned."
	}
	return "It waits for copies or votes to move; honeyant status shows how that goes."
}

// staying counts the other machines that can take data and votes.
func (p *planner) staying(m member, uncordoned bool) (count int) {
	for _, other := range p.survey.Members {
		cordoned := p.nodes[p.plan.record.Members[other.ID].Node].cordoned
		takes := other.Fit && other.Stores && !other.Draining && !slices.Contains(p.away, other.ID)
		if other.ID != m.ID && takes && !(uncordoned && cordoned) {
			count++
		}
	}
	return count
}

// relieve moves data and votes off a machine that may leave, but only if it must (D3).
func (p *planner) relieve(m member, waiting bool) {
	if m.State != honeyant.NodeUp || !p.survey.Counted {
		return
	}
	others := p.staying(m, false)
	inTheWay := (m.deleted || m.drained() && waiting) && others >= enough
	// The others keep two copies of everything else, unless the colony has only one other.
	single := p.survey.HasSingleCopies(m.ID) && others >= min(2, p.count(func(o placement.RelianceMember) bool { return o.Stores })-1)
	emptying := slices.ContainsFunc(p.plan.steps, func(s step) bool { return s.action == empty }) // it changes the counts
	if (inTheWay || single) && m.Stores && !m.Draining && !emptying && p.survey.CanEmpty(m.RelianceMember, p.away) {
		e := p.plan.record.Members[m.ID]
		e.Emptied = true
		p.plan.record.Members[m.ID] = e
		p.do(empty, m)
	}
	// One without a vote resigns too, or it might get that of the next.
	if inTheWay || m.drained() && m.Draining && others >= enough || m.Role == honeyant.RoleVoter && p.mirrorCanTakeOver() {
		p.do(resign, m)
	}
}

func (p *planner) count(has func(placement.RelianceMember) bool) (count int) {
	for _, m := range p.survey.Members {
		if has(m) {
			count++
		}
	}
	return count
}

// mirrorCanTakeOver reports whether the colony has one voter, and a mirror that stays.
func (p *planner) mirrorCanTakeOver() bool {
	stays := func(m member) bool { return m.Role == honeyant.RoleLearner && m.Fit && !m.away() && !m.node.cordoned }
	return p.count(func(m placement.RelianceMember) bool { return m.Role != honeyant.RoleNone }) == 2 && slices.ContainsFunc(p.members, stays)
}

// replace has a silent machine without a Node replaced at once. It is locked out only when the
// colony has made up for it (D4).
func (p *planner) replace(m member) {
	switch {
	case m.State != honeyant.NodeOut:
		p.do(markOut, m)
	case !p.survey.Healing && p.survey.Need(m.ID, nil) == "":
		p.do(remove, m)
	}
}
