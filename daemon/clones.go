package daemon

// An image of a member must not act as that member (package clones). It is found out before the
// stores, the metadata and the mounts are opened.

import (
	"cmp"
	"context"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cluster/clones"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc"
)

// openPort listens on the node's port. stored is its last map, or nil.
func (n builder) openPort(stored *honeyant.Map) (*clones.Guard, error) {
	port, err := n.parts.Listen(n.cfg, n.identity, rpc.Options{Log: n.log, Instance: n.instance})
	if err != nil {
		return nil, err
	}
	known := func() *honeyant.Map { return cmp.Or(n.colony.Map(), stored) }
	return clones.New(n.ctx, clones.Options{Self: n.identity.Self(), Instance: n.instance, Port: port, Map: known, Log: n.log}), nil
}

// refuseClone fails if this machine is a copy of one that runs. A restart asks nobody.
func (n builder) refuseClone(ctx context.Context) error {
	n.instance = n.parts.Instance(n.path)
	if clones.Checked(n.dir.Layout, n.instance) {
		return nil
	}
	stored, err := cluster.LoadMap(n.dir.MapFile())
	if err != nil {
		return err
	}
	guard, err := n.openPort(stored)
	if err != nil {
		return err
	}
	err = guard.Check(ctx, n.dir.Layout, n.cfg.OutAfter)
	return errors.Join(err, guard.Close())
}

// monitorClone stops a daemon that turns out to be a clone after its start.
func (n builder) monitorClone(ctx context.Context) {
	if err := n.guard.Monitor(ctx, n.dir.Layout, clones.Colony{Fresh: n.colony.fresh, Heard: n.colony.heard}); err != nil {
		n.fault.set(err)
	}
}

// cloneFacts lists the copies of machines and of stores that this node refuses, or returns nil.
func cloneFacts(self honeyant.NodeID, guard *clones.Guard, s *stores) *[]alerts.Clone {
	var list []alerts.Clone
	for _, one := range guard.Sightings() {
		list = append(list, alerts.Clone{Node: one.Node, Clone: one.Clone, Original: one.Original})
	}
	for _, one := range s.copies {
		list = append(list, alerts.Clone{Node: self, Store: true, Clone: one.path, Original: one.of})
	}
	if len(list) == 0 {
		return nil
	}
	return &list
}

// SetAsideClone is SetAsideRemoved for a machine that was refused as a copy of a member. It also
// drops an advertised address, which is the original's.
func SetAsideClone(path string) (made []string, err error) {
	if config.RefusedAsClone(path) == nil {
		return nil, nil
	}
	return setAside(path, func(c *config.Config) error {
		if c.Advertise == "" || c.Advertise == honeyant.NAT {
			return nil
		}
		c.Advertise = ""
		return config.Write(path, c)
	})
}
