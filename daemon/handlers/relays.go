package handlers

import (
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cluster/nat"
	"github.com/honeyant/honeyant/daemon/alerts"
)

// countRelays lowers the machines that may fail to what the relays allow. seen is the map without
// the silent machines, fit without the unfit ones too.
func (p *picture) countRelays(seen, fit *honeyant.Map, reports []cluster.NodeReport) (weakest alerts.Path) {
	paths := nat.Paths(seen, reports)
	for _, one := range paths {
		s := api.PathStatus{From: one.From.String(), To: one.To.String(), Kind: string(one.Kind)}
		for _, id := range one.Via {
			s.Via = append(s.Via, id.String())
		}
		p.paths = append(p.paths, s)
	}
	spare, path := nat.Spare(fit, paths)
	if spare < p.spare.Machines {
		p.besidesRelays, p.spare.Machines = p.spare.Machines, spare
	}
	if spare > 0 {
		return weakest
	}
	name := func(id honeyant.NodeID) string { return machineName(seen, id) }
	weakest = alerts.Path{From: name(path.From), To: name(path.To), Broken: path.Kind == nat.None}
	if len(path.Via) > 0 {
		weakest.Relay = name(path.Via[0])
	}
	return weakest
}

// doorOf returns where new machines join: at the leader, unless it is behind NAT.
func doorOf(own func() string, known func() *honeyant.Map) func() string {
	return func() string {
		if address := own(); address != honeyant.NAT {
			return address
		}
		return nat.Door(known(), 0)
	}
}

// mayLoseRelay refuses to remove the last machine that those behind NAT can reach.
func mayLoseRelay(m *honeyant.Map, one honeyant.Node) error {
	hidden := slices.DeleteFunc(slices.Clone(m.Nodes), func(n honeyant.Node) bool { return !n.BehindNAT() || n.State == honeyant.NodeRemoved })
	if len(hidden) == 0 || one.BehindNAT() || nat.Door(m, one.ID) != "" {
		return nil
	}
	return honeyant.E("node.Remove", honeyant.Conflict, one.ID.String(),
		errors.New("the machines behind NAT can reach no other one; first add a machine that they can reach, or remove them"))
}
