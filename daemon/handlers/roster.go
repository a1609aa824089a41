package handlers

import (
	"context"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/internal/wait"
)

// roster is the leader's list of nodes and stores.
type roster struct {
	tracker tracker
	known   func() *honeyant.Map // this node's newest map
}

// find finds a node by ID or name in the leader's map.
func (ro *roster) find(text string) (honeyant.Node, *honeyant.Map, error) {
	m := ro.tracker.Map()
	if m == nil {
		return honeyant.Node{}, nil, errNewLeader(text)
	}
	one, err := FindNode(m.Nodes, text)
	return one, m, err
}

// await reports whether the leader's map meets a condition in time.
func (ro *roster) await(ctx context.Context, met func(*honeyant.Map) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, mapTimeout)
	defer cancel()
	ro.tracker.Refresh()
	for {
		if m := ro.known(); m != nil && met(m) {
			return true
		}
		if wait.For(ctx, mapPoll) != nil {
			return false
		}
	}
}

// storesOf lists the stores of a node, of all nodes for 0.
func (ro *roster) storesOf(m *honeyant.Map, id honeyant.NodeID) []api.StoreStatus {
	list := []api.StoreStatus{}
	if m == nil {
		return list
	}
	paths := map[honeyant.StoreID]string{}
	for _, r := range ro.tracker.Reports() {
		for _, u := range r.Report.Stores {
			paths[u.ID] = u.Path
		}
	}
	for _, s := range m.Stores {
		if s.State == honeyant.StoreRemoved || id != 0 && s.Node != id {
			continue
		}
		list = append(list, api.StoreStatus{ID: s.ID.String(), Node: s.Node.String(), Path: paths[s.ID], State: stateText(&s),
			CapacityBytes: s.Capacity, UsedBytes: s.Used, AvailableBytes: s.Available})
	}
	return list
}

// nodeStatus is one node of a map; with the last heartbeat's facts on the leader.
func (ro *roster) nodeStatus(m *honeyant.Map, one honeyant.Node, found verdicts) api.NodeStatus {
	s := api.NodeStatus{ID: one.ID.String(), Name: one.Name, Address: one.Address, Zone: one.Zone, Far: one.Far, State: one.State.String(),
		Voter: one.Role == honeyant.RoleVoter, Role: one.Role.String(), Leader: m.Leader == one.ID, Laptop: m.IsLaptop(one), Client: one.Client}
	for _, st := range m.Stores {
		if st.Node == one.ID && st.State != honeyant.StoreRemoved {
			s.CapacityBytes += st.Capacity
			s.UsedBytes += st.Used
			s.AvailableBytes += st.Available
		}
	}
	if v, judged := found[one.ID]; judged && !(s.Laptop && v.Fault == health.Silent) {
		s.Fitness, s.Fault, s.Reason = v.Word(), string(v.Fault), strings.TrimSpace(v.Cause+" "+v.Do)
		if v.Fault == health.None && v.Doubt != "" {
			s.Reason = "It " + v.Doubt + "."
		}
	}
	reports := ro.tracker.Reports()
	if i := slices.IndexFunc(reports, func(r cluster.NodeReport) bool { return r.Node == one.ID }); i >= 0 {
		s.SilentSeconds, s.Version, s.LastHeartbeatOK = reports[i].Silent.Seconds(), reports[i].Report.Version, reports[i].Heard
		s.Outdated = reports[i].Outdated
	}
	return s
}
