// This file decides which machines may keep the metadata. Such a machine has the colony's keys
// and all small files, so no failure or policy may make one of a server that only mounts.

package cluster

import (
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
)

// WitnessZone is the zone by which a person lets a machine without a store vote.
const WitnessZone = "witness"

// seats is how many voters automatic fail-over takes.
const seats = 3

// EligibleVoters lists the machines that keep the metadata or may get it, also while they are down
// or out. doc/guides/layouts.md has the rule.
func EligibleVoters(m *honeyant.Map) []honeyant.NodeID {
	var chosen, others []honeyant.NodeID
	storing, taken := 0, 0
	for _, one := range m.Nodes {
		if one.State == honeyant.NodeRemoved || one.Client || m.Roams(one) {
			continue
		}
		stores := HasStore(m, one.ID)
		if stores {
			storing++
		}
		switch {
		case one.Far:
		case stores, strings.EqualFold(one.Zone, WitnessZone):
			chosen = append(chosen, one.ID)
			taken++
		case one.Role != honeyant.RoleNone:
			chosen = append(chosen, one.ID)
			if one.State != honeyant.NodeOut { // else another of its kind may follow it
				taken++
			}
		default:
			others = append(others, one.ID)
		}
	}
	if storing < seats && taken < seats {
		chosen = append(chosen, others...)
	}
	slices.Sort(chosen)
	return chosen
}

// HasStore reports whether a machine has a store.
func HasStore(m *honeyant.Map, id honeyant.NodeID) bool {
	return slices.ContainsFunc(m.Stores, func(s honeyant.Store) bool { return s.Node == id && s.State != honeyant.StoreRemoved })
}
