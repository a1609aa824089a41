package rent

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/cloud"
)

// colony is what the daemon of this machine knows of the nodes.
type colony struct {
	api.Status
	at map[string][]netip.Addr // by node ID
}

// findColony asks the daemon here. Without a colony here the answer is nil.
func findColony(ctx context.Context, d Desk) (*colony, error) {
	c := &colony{at: map[string][]netip.Addr{}}
	if err := api.StatusMethod.Query(ctx, d.Client.Call, &c.Status); err != nil {
		if _, missing := os.Stat(config.Layout(d.Dir).Identity()); errors.Is(missing, os.ErrNotExist) && api.Unreachable(err) {
			return nil, nil
		}
		return nil, err
	}
	for _, n := range c.Nodes {
		host, _, err := net.SplitHostPort(n.Address)
		if err != nil {
			continue
		}
		if c.at[n.ID] = cloud.Addresses(host); c.at[n.ID] == nil { // a name
			look, cancel := context.WithTimeout(ctx, 3*time.Second)
			c.at[n.ID], _ = net.DefaultResolver.LookupNetIP(look, "ip", host) // unknown: its name is left to compare
			cancel()
		}
	}
	return c, nil
}

// nodeOf returns the node that runs on a machine: the one with an address of it, or with its name,
// or the host name that AWS gives. Several machines can have one address, behind address
// translation or in private networks that know nothing of each other: then the name decides.
func (c *colony) nodeOf(m cloud.VM) (api.NodeStatus, bool) {
	if c == nil {
		return api.NodeStatus{}, false
	}
	there := func(n api.NodeStatus) bool { return slices.ContainsFunc(c.at[n.ID], m.Has) }
	called := func(n api.NodeStatus) bool {
		return n.Name == m.Name || slices.ContainsFunc(m.Private, func(a netip.Addr) bool { return n.Name == "ip-"+strings.ReplaceAll(a.String(), ".", "-") })
	}
	both := func(n api.NodeStatus) bool { return there(n) && called(n) }
	for _, same := range []func(n api.NodeStatus) bool{both, there, called} {
		if i := slices.IndexFunc(c.Nodes, same); i >= 0 {
			return c.Nodes[i], true
		}
	}
	return api.NodeStatus{}, false
}

// self returns the node of this machine.
func (c *colony) self() (api.NodeStatus, error) {
	if c == nil {
		return api.NodeStatus{}, command.Usagef("this machine is not in a colony; run this on a member, or run honeyant init and honeyant serve first")
	}
	i := slices.IndexFunc(c.Nodes, func(n api.NodeStatus) bool { return n.ID == c.Self })
	if i < 0 || c.Leader == "" {
		return api.NodeStatus{}, honeyant.E("vm", honeyant.Unavailable, "", errors.New("the colony cannot accept new machines now; see honeyant status"))
	}
	return c.Nodes[i], nil
}
