// This file starts the forwarding of connections to services, which every daemon does. It asks the
// leader only for what a client may know, so members and clients share the code.

package daemon

import (
	"context"
	"path"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/forward"
)

// newForwarder may take half of the memory cap if all its connections are stalled, and a sixteenth
// for loans. Idle ones take a fifth of that half.
func (n builder) newForwarder() *forward.Forwarder {
	return forward.New(forward.Options{
		Self: n.identity.Self(), Network: n.net, Resolve: n.colony.resolve, Loopback: n.parts.Loopback, Log: n.log,
		Most: int(n.cfg.MemoryBytes() / 2 / forward.Bytes), Problems: n.hosting.SetForwarding, Unreached: n.hosting.SetUnreached,
		Endpoints: compose.AllEndpoints, Locate: n.mounts.Locate,
		Owner: func(ctx context.Context, dir string) (owner honeyant.NodeID, err error) {
			err = spec.ServiceOwnerMethod.Call(ctx, n.commands.AskLeader, dir, &owner)
			return owner, err
		},
		Copies: func(ctx context.Context, dir string) (found forward.Targets, err error) {
			err = forward.ServiceCopiesMethod.Call(ctx, n.commands.AskLeader, dir, &found)
			return found, err
		},
		Names: func(ctx context.Context) (map[uint32]string, error) {
			known, err := spec.LoadNeighbours(ctx, registry.Client{Call: n.commands.AskLeader}.List)
			if err != nil {
				return nil, err
			}
			return known.UserNames(), nil
		},
		Routes: func(ctx context.Context) (routes []forward.Listing, err error) {
			err = forward.ServiceRoutesMethod.Query(ctx, n.commands.AskLeader, &routes)
			return routes, err
		},
	})
}

// forwardCommands answer the gateway.
type forwardCommands struct {
	locate    func(local string) (string, error)
	forwarder *forward.Forwarder
}

// address takes a path on a mount.
func (c forwardCommands) address(_ context.Context, r forward.Route) (string, error) {
	dir, err := c.locate(r.Path)
	if err != nil {
		return "", err
	}
	r.Path = path.Clean("/" + dir)
	return c.forwarder.Address(r)
}

// hearServices takes the stamp of the services, which is 0 without any.
func (o *others) hearServices(stamp uint64) {
	o.forwarder.Hear(stamp)
	o.reserved.Hear(stamp != 0)
}
