package handlers

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/storage/placement"
)

// pollDeadline bounds the check of which nodes are reachable.
const pollDeadline = 2 * time.Second

// outage is what a node knows while no leader answers.
type outage struct {
	m       *honeyant.Map // the last one
	answers map[honeyant.NodeID]bool
	locked  map[honeyant.NodeID]bool // of those that do not answer: it waits for its disk key
	unfit   verdicts                 // of those that answer
	since   time.Time                // a leader was heard last; zero: not since this daemon began
}

// outageReport stands in for the status of a leader that does not answer.
type outageReport struct {
	self    honeyant.NodeID
	cluster string
	known   func() *honeyant.Map // this node's newest map
	heard   func() time.Time     // when a leader answered last
	examine func(context.Context, honeyant.NodeID) (health.Report, error)
	locked  func(honeyant.NodeID) bool
	roster  *roster
}

// gather collects what can be known without a leader.
func (or *outageReport) gather(ctx context.Context) outage {
	o := outage{m: or.known(), since: or.heard(), locked: map[honeyant.NodeID]bool{}}
	o.answers, o.unfit = or.poll(ctx, o.m)
	if o.m != nil {
		for _, one := range o.m.Nodes {
			o.locked[one.ID] = !o.answers[one.ID] && or.locked(one.ID)
		}
	}
	return o
}

// aloneStatus returns what a node can say when no leader answers.
func (or *outageReport) aloneStatus(ctx context.Context, cause error) api.Status {
	o := or.gather(ctx)
	s := api.Status{Cluster: or.cluster, Nodes: []api.NodeStatus{}}
	tell(&s, alerts.Sum(alerts.Judge(&alerts.Snapshot{Now: time.Now(), Outage: o.facts(cause), Machines: o.machines()}, &alerts.Settings{}, nil), alerts.Spare{}))
	if o.m == nil {
		return s
	}
	for _, one := range o.m.Nodes {
		if one.State == honeyant.NodeRemoved {
			continue
		}
		st := or.roster.nodeStatus(o.m, one, o.unfit)
		st.Leader, st.LastHeartbeatOK, st.State = false, false, honeyant.NodeDown.String()
		if o.answers[one.ID] {
			st.State = honeyant.NodeUp.String()
		}
		s.Nodes = append(s.Nodes, markLocked(st, o.locked[one.ID]))
		s.Bytes.Used += st.UsedBytes
	}
	s.Bytes.Capacity, _ = placement.Room(o.m, honeyant.Policy{}) // nothing is available now
	s.Bytes.Used /= int64(honeyant.Policy{}.On(o.m).Copies)
	return s
}

// look describes an outage for its alert. Of the machines that answer and have the metadata, the
// first one sends it.
func (or *outageReport) look(ctx context.Context) (s *alerts.Snapshot, sends bool) {
	o := or.gather(ctx)
	sends = o.m == nil || !slices.ContainsFunc(o.m.Nodes, func(one honeyant.Node) bool {
		return one.ID < or.self && one.Role != honeyant.RoleNone && o.answers[one.ID] && !o.unfit[one.ID].Unfit()
	})
	if self, ok := o.m.Node(or.self); ok && o.m.IsLaptop(self) { // it may have voted once, and kept the channels
		sends = false
	}
	return &alerts.Snapshot{Now: time.Now(), Outage: o.facts(errNoLeader), Machines: o.machines()}, sends
}

var errNoLeader = errors.New("none was elected in half a minute")

// poll checks which nodes are reachable, and what they say of themselves. Any answer counts.
func (or *outageReport) poll(ctx context.Context, m *honeyant.Map) (there map[honeyant.NodeID]bool, unfit verdicts) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pollDeadline)
	defer cancel()
	there, unfit = map[honeyant.NodeID]bool{or.self: true}, verdicts{}
	if m == nil {
		return there, unfit
	}
	var mu sync.Mutex // guards there and unfit
	var asked sync.WaitGroup
	for _, one := range m.Nodes {
		if one.State == honeyant.NodeRemoved {
			continue
		}
		asked.Go(func() {
			report, err := or.examine(ctx, one.ID)
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			there[one.ID] = true
			if v := health.Judge(health.Facts{Node: one, Heard: true, Report: report}); v.Unfit() {
				unfit[one.ID] = v
			}
		})
	}
	asked.Wait()
	return there, unfit
}

// machines lists those that answer and are unfit.
func (o *outage) machines() (list []alerts.Machine) {
	for _, id := range slices.Sorted(maps.Keys(o.unfit)) {
		one, _ := o.m.Node(id)
		list = append(list, alerts.Machine{ID: id, Name: one.Name, Verdict: o.unfit[id]})
	}
	return list
}

// facts describes the outage for the alert rules.
func (o *outage) facts(cause error) *alerts.Outage {
	a := &alerts.Outage{Since: o.since, Reason: honeyant.Plain(cause)}
	if o.m == nil {
		return a
	}
	voters, abstain := 0, 0
	for _, one := range o.m.Nodes {
		name := human.Machine(one.ID.String(), one.Name)
		voter := one.Role == honeyant.RoleVoter
		switch {
		case one.State == honeyant.NodeRemoved, o.m.IsLaptop(one):
			continue
		case !o.answers[one.ID]:
			a.Silent = append(a.Silent, name)
			if o.locked[one.ID] {
				a.Locked = append(a.Locked, name)
			} else if one.State != honeyant.NodeUp {
				a.Earlier = append(a.Earlier, name)
			}
			if voter {
				a.Keepers = append(a.Keepers, name)
			}
		case o.unfit[one.ID].Fault == health.Past:
			if voter {
				abstain++
			}
		case one.Role != honeyant.RoleNone:
			a.Heirs = append(a.Heirs, name)
		}
		if voter {
			voters++
		}
	}
	a.Relays = o.missedRelays()
	if voters > 0 {
		need := max(0, voters/2+1-(voters-len(a.Keepers)-abstain))
		a.Missed, a.Blocked = min(need, len(a.Keepers)), need > len(a.Keepers)
	}
	return a
}

// missedRelays names the machines that are not behind NAT, if none of them answers and this node
// therefore cannot ask a voter that is.
func (o *outage) missedRelays() (names []string) {
	cutOff := false
	for _, one := range o.m.Nodes {
		switch {
		case one.State == honeyant.NodeRemoved, o.m.IsLaptop(one):
		case one.BehindNAT():
			cutOff = cutOff || one.Role == honeyant.RoleVoter && !o.answers[one.ID]
		case o.answers[one.ID]:
			return nil
		default:
			names = append(names, human.Machine(one.ID.String(), one.Name))
		}
	}
	if !cutOff {
		return nil
	}
	return names
}
