package handlers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/meta"
)

// failoverVoters is how many machines must be able to vote for any one to fail.
const failoverVoters = 3

// machineName returns a machine's ID, with its name if the map has one.
func machineName(m *honeyant.Map, id honeyant.NodeID) string {
	one, _ := m.Node(id)
	return human.Machine(id.String(), one.Name)
}

// mayVote lists the machines that can keep the metadata, with or without those that are out.
func mayVote(m *honeyant.Map, withOut bool) (names []string) {
	for _, id := range cluster.EligibleVoters(m) {
		if one, _ := m.Node(id); withOut || one.State != honeyant.NodeOut {
			names = append(names, machineName(m, id))
		}
	}
	return names
}

func hasFailover(m *honeyant.Map) bool { return len(mayVote(m, true)) >= failoverVoters }

// failoverEnd returns a warning if a colony survives the failure of any machine by itself under
// one map, and not under the other.
func failoverEnd(before, after *honeyant.Map) string {
	if leader, _ := before.Node(before.Leader); leader.Far { // a restore has made it the only voter
		return ""
	}
	for _, withOut := range []bool{true, false} {
		if left := mayVote(after, withOut); len(mayVote(before, withOut)) >= failoverVoters && len(left) < failoverVoters {
			return fmt.Sprintf("This ends automatic fail-over: it takes three near machines, and only %s can still vote. "+
				"If one fails, the colony and its services may stop until you run `honeyant node promote` on a survivor. "+
				"Add a near machine; a small one in the zone \"witness\" will do.", strings.Join(left, " and "))
		}
	}
	holders := func(m *honeyant.Map) []honeyant.NodeID { return honeyant.Policy{}.On(m).Holders }
	if left := holders(after); hasFailover(before) && len(holders(before)) > 1 && len(left) == 1 {
		return fmt.Sprintf("This ends automatic fail-over: only %s is left to hold the near copies of files. Add a near machine with a store.", machineName(after, left[0]))
	}
	return ""
}

// newWitnesses returns a warning if a change lets machines that only mount keep the metadata.
func newWitnesses(before, after *honeyant.Map) string {
	var names []string
	were := cluster.EligibleVoters(before)
	for _, id := range cluster.EligibleVoters(after) {
		if !slices.Contains(were, id) && !cluster.HasStore(after, id) {
			names = append(names, machineName(after, id))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "This lets " + strings.Join(names, " or ") + " become a witness, which has the colony's keys and the contents of small files."
}

func cloneMap(m *honeyant.Map) *honeyant.Map {
	own := *m
	own.Nodes, own.Stores = slices.Clone(m.Nodes), slices.Clone(m.Stores)
	return &own
}

// tryNode tells on the leader what a change of a machine would end. It changes nothing.
func (tr *treeReport) tryNode(ctx context.Context, req api.NodeChange) (w api.Warning, err error) {
	one, before, err := (&roster{tracker: tr.tracker}).find(req.Node)
	if err != nil {
		return w, err
	}
	policies, err := meta.Policies(tr.state.View(), honeyant.MainVolume)
	if err != nil {
		return w, err
	}
	var places []honeyant.FarPlace
	for _, p := range policies {
		if !slices.Contains(places, p.Policy.Far) {
			places = append(places, p.Policy.Far)
		}
	}
	after := cloneMap(before)
	changed := &after.Nodes[slices.IndexFunc(after.Nodes, func(n honeyant.Node) bool { return n.ID == one.ID })]
	if req.Zone != "" {
		changed.Zone = req.Zone
	}
	if req.Remove {
		changed.State = honeyant.NodeRemoved
	}
	for i := range after.Stores {
		if s := &after.Stores[i]; s.Node == one.ID && req.Remove {
			s.State = honeyant.StoreRemoved
		} else if s.Node == one.ID && req.Drain && s.Stays() {
			s.State = honeyant.StoreDraining
		}
	}
	after.MarkFar(places)
	w.Warning = cmp.Or(failoverEnd(before, after), newWitnesses(before, after))
	if !req.Remove {
		return w, nil
	}
	points := pointsEnd(ctx, applied{tr.state}, before, one.ID)
	w.Warning = strings.TrimSpace(w.Warning + "\n" + points)
	return w, nil
}
