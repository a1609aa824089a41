package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/howto"
)

// NodeOptions holds the options of init and join. Empty fields mean the default.
type NodeOptions struct {
	Dir       string
	Name      string
	Listen    string
	Advertise string
	Zone      string
	Capacity  int64  // bytes; 0: all but a reserve
	NoStore   bool   // only mount
	Memory    int64  // bytes
	KeyFile   string // encrypts what the machine stores
	Parts     Parts
}

// SeenAddress, as the Advertise option of a joining machine, means its source address as the colony
// sees it. A machine behind NAT does not know that address.
const SeenAddress = "seen"

// Config returns the configuration that Init and Join would write, and stores nothing.
func (p NodeOptions) Config() (*config.Config, error) { return p.configure() }

// configure makes the configuration of a new node, or adds to the one that is there already.
func (p *NodeOptions) configure() (*config.Config, error) {
	c, err := config.Load(p.Dir)
	if err != nil {
		return nil, err
	}
	set := func(to *string, value string) {
		if value != "" {
			*to = value
		}
	}
	set(&c.Name, p.Name)
	if p.Listen != "" {
		if c.Listen, err = config.ParseAddress(p.Listen, config.DefaultPort); err != nil {
			return nil, err
		}
	}
	if p.Advertise == SeenAddress {
		return nil, honeyant.E("node.Init", honeyant.Invalid, p.Advertise, errors.New("the first machine needs an explicit address, such as --advertise 10.0.0.1:7268"))
	}
	if p.Advertise != "" {
		_, port, _ := net.SplitHostPort(c.Listen)
		if c.Advertise, err = config.ParseAdvertise(p.Advertise, port); err != nil {
			return nil, err
		}
	}
	set(&c.Zone, p.Zone)
	if p.KeyFile != "" {
		if c.KeyFile, err = filepath.Abs(p.KeyFile); err != nil {
			return nil, err
		}
	}
	if p.Parts.key, err = loadKey(c.KeyFile); err != nil {
		return nil, err
	}
	if p.Memory > 0 {
		c.Memory = config.Size(p.Memory)
	}
	switch {
	case p.NoStore:
		c.Stores = []config.Store{}
	case p.Capacity > 0 && len(c.Stores) > 0:
		c.Stores[0].Capacity = config.Size(p.Capacity)
	}
	if err := c.Validate(); err != nil {
		return nil, err
	}
	return c, nil
}

// prepare locks the directory, refuses one that belongs to a colony already, and writes the
// configuration.
func (p *NodeOptions) prepare() (*config.Config, error) {
	dir, err := config.OpenDir(p.Dir)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	c, err := p.configure()
	if err != nil {
		return nil, err
	}
	id, err := cluster.LoadEncryptedIdentity(dir.Identity(), p.Parts.key)
	if errors.Is(err, honeyant.Permission) {
		return nil, err
	}
	if err == nil && !id.Founding() {
		return nil, honeyant.E("node.Init", honeyant.Exist, p.Dir, fmt.Errorf("this directory is node %s of a colony already; start it with %s, or choose another --dir", id.Self(), howto.StartFor(p.Dir)))
	}
	return c, config.Write(p.Dir, c)
}

// joinDeadline bounds a join, which waits for the other machine.
const joinDeadline = time.Minute

// Init creates a colony in p.Dir and returns the address and token for joining it. It can be
// repeated after an interruption. Kinds: Exist if the directory belongs to a colony, Invalid.
func Init(ctx context.Context, p NodeOptions) (api.Join, error) {
	if c, err := p.configure(); err == nil && c.Advertise == honeyant.NAT { // prepare reports errors
		return api.Join{}, honeyant.E("node.Init", honeyant.Invalid, c.Advertise,
			errors.New("no machine could join one behind NAT; run init on a machine that the others can reach, and join this one with --advertise nat"))
	}
	if _, err := p.prepare(); err != nil {
		return api.Join{}, err
	}
	if _, err := cluster.InitEncrypted(config.Layout(p.Dir).Identity(), p.Parts.key); err != nil && !errors.Is(err, honeyant.Exist) {
		return api.Join{}, err
	}
	n, err := Open(ctx, p.Dir, Options{Quiet: true, Parts: p.Parts})
	if err != nil {
		return api.Join{}, err
	}
	join, err := n.firstToken(ctx)
	return join, errors.Join(err, n.Close())
}

// firstToken waits until the stores are registered, so that a colony is whole from its start.
func (n *Node) firstToken(ctx context.Context) (api.Join, error) {
	ctx, cancel := context.WithTimeout(ctx, foundDeadline)
	defer cancel()
	if err := n.stores.register(ctx, n.agent); err != nil {
		return api.Join{}, err
	}
	return n.commands.CreateToken(ctx, api.TokenRequest{})
}

// Join makes the machine of p.Dir a member of the colony that join names. Interrupted at any
// step it can be repeated. Kinds: Exist, Invalid, Permission (token), Unavailable.
func Join(ctx context.Context, p NodeOptions, join api.Join) (JoinReply, error) {
	seen := p.Advertise == SeenAddress
	if seen {
		p.Advertise = ""
	}
	c, err := p.prepare()
	if err != nil {
		return JoinReply{}, err
	}
	peer, err := config.ParseAddress(join.Address, config.DefaultPort)
	if err != nil {
		return JoinReply{}, err
	}
	_, port, err := net.SplitHostPort(c.Listen)
	if err != nil {
		return JoinReply{}, honeyant.E("node.Join", honeyant.Invalid, c.Listen, err)
	}
	address := net.JoinHostPort("", port) // who is asked fills the host in
	if !seen {
		if address, err = c.JoinAddress(ctx, peer); err != nil {
			return JoinReply{}, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, joinDeadline)
	defer cancel()
	layout := config.Layout(p.Dir)
	id, first, err := cluster.Join(ctx, cluster.JoinOptions{
		Dir: layout.Identity(), Address: peer, Token: join.Token, Dial: p.Parts.DialJoin, DiskKey: p.Parts.key,
		Member: cluster.Member{Name: c.Name, Address: address, Zone: c.Zone},
	})
	if err != nil {
		return JoinReply{}, err
	}
	self, _ := first.Node(id.Self())
	if seen {
		c.Advertise = self.Address
	}
	if self.Client {
		c.Stores = []config.Store{}
	}
	if seen || self.Client {
		if err := config.Write(p.Dir, c); err != nil {
			return JoinReply{}, err
		}
	}
	if err := cluster.SaveMap(layout.MapFile(), first); err != nil {
		return JoinReply{}, err
	}
	if err := cluster.SaveDoor(layout.PeersFile(), peer); err != nil {
		return JoinReply{}, err
	}
	return JoinReply{Node: id.Self().String(), Cluster: id.Cluster(), Client: self.Client, Earlier: sameAddress(first, id.Self())}, nil
}

// sameAddress returns the newest other member that has a node's address.
func sameAddress(m *honeyant.Map, id honeyant.NodeID) (other string) {
	self, ok := m.Node(id)
	for _, n := range m.Nodes {
		if ok && n.ID != id && n.State != honeyant.NodeRemoved && n.Address == self.Address && !n.BehindNAT() {
			other = n.ID.String()
		}
	}
	return other
}
