//go:build linux && !desk

// This file tells `upgrade` on another machine the level and the members of this machine's colony.

package main

import (
	"os"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/config"
)

func printStoredColony(dir string) error {
	self, m, err := cluster.StoredMembership(config.Layout(dir))
	if err != nil {
		return err
	}
	stored := api.StoredColony{Self: self.String()}
	if m == nil {
		return command.PrintJSON(os.Stdout, stored)
	}
	stored.Level, stored.Age = max(m.FeatureLevel, 1), []uint64{uint64(m.Incarnation), m.Epoch, m.Version}
	for _, n := range m.Nodes {
		if n.State != honeyant.NodeRemoved {
			off := n.State != honeyant.NodeUp && (n.Client || m.IsLaptop(n))
			stored.Members = append(stored.Members, api.StoredMember{Node: n.ID.String(), Name: n.Name, Off: off})
		}
	}
	return command.PrintJSON(os.Stdout, stored)
}
