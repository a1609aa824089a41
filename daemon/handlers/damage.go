package handlers

// The leader's commands all take a store's damage from the applied metadata, so that they agree.

import (
	"context"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/storage/maintenance"
)

func damageOf(ctx context.Context, state State, m *honeyant.Map) (map[honeyant.StoreID]maintenance.Damage, error) {
	return maintenance.DamageByStore(ctx, applied{state}, state.View(), m)
}

// recentDamage counts the damaged copies of the stores that no scrub has cleared since.
func recentDamage(ctx context.Context, state State, m *honeyant.Map) (map[honeyant.StoreID]uint64, error) {
	all, err := damageOf(ctx, state, m)
	recent := map[honeyant.StoreID]uint64{}
	for id, d := range all {
		if d.Recent > 0 {
			recent[id] = d.Recent
		}
	}
	return recent, err
}

// unprovenText says why a store may still hold lost data, and what to do.
func unprovenText(m *honeyant.Map, id honeyant.StoreID) string {
	s, _ := m.Store(id)
	one, _ := m.Node(s.Node)
	place := fmt.Sprintf("store %s on %s", id, human.Machine(one.ID.String(), one.Name))
	switch {
	case s.IsBucket():
		return fmt.Sprintf("the bucket %s cannot be read: see honeyant status", id)
	case s.Missing():
		return fmt.Sprintf("%s is missing: bring its disk back, or if that is gone for good, run honeyant store rm %s", place, id)
	case one.State != honeyant.NodeUp:
		return place + " is down: start that machine"
	}
	return place + " gives read errors, which may pass: check its disk with dmesg"
}
