package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/worker"
)

// methodPeers exchanges node addresses. Request and reply are a peersCall in JSON.
const methodPeers = cluster.MethodFree + 3

const (
	seekEvery  = 3 * time.Second  // between two rounds while no leader is heard
	seekSeldom = 15 * time.Second // while only some node is missing
	meetWait   = 3 * time.Second  // for one node
)

// peersCall is what two nodes tell each other. Unknown keys are ignored.
type peersCall struct {
	Address string            `json:"address,omitempty"` // of the one that speaks
	Peers   map[string]string `json:"peers,omitempty"`   // where it reaches others
	Reach   string            `json:"reach,omitempty"`   // asks: does who speaks answer there?
	Reached bool              `json:"reached,omitempty"` // the answer
}

// peers exchanges addresses with the other nodes, for when the map has wrong ones.
type peers struct {
	self      honeyant.NodeID
	log       *slog.Logger
	net       rpc.Network
	port      rpc.Network // dials only the address that it is given
	book      *cluster.AddressBook
	control   rpc.Caller
	known     func() *honeyant.Map // this node's newest map
	tracked   func() *honeyant.Map // nil unless this node leads
	fresh     func() error         // fails while no leader is heard
	wake      func()               // sends a heartbeat
	address   func() string
	leaderNow func() honeyant.NodeID
}

// seek asks the reachable nodes for addresses when too many in the map are wrong.
func (p *peers) seek(ctx context.Context) {
	var last time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-worker.After(seekEvery):
		}
		if err := p.book.Save(); err != nil {
			p.log.Warn("cannot save the other nodes' addresses", "error", err)
		}
		alone := p.fresh() != nil
		if !alone && (!p.book.Lost(p.known()) || time.Since(last) < seekSeldom) {
			continue
		}
		last = time.Now()
		p.askAround(ctx, alone)
	}
}

// askAround asks the leader where the others are, or all while this node hears none.
func (p *peers) askAround(ctx context.Context, alone bool) {
	var g errgroup.Group
	g.SetLimit(16)
	if alone {
		for _, door := range p.book.Doors() {
			g.Go(func() error {
				_, err := p.meet(ctx, door)
				return err
			})
		}
	}
	if m := p.known(); m != nil {
		leader := p.leaderNow()
		for _, one := range m.Nodes {
			if one.ID != p.self && one.State != honeyant.NodeRemoved && (alone || one.ID == leader) {
				g.Go(func() error { return p.tellPeer(ctx, one.ID) })
			}
		}
	}
	if err := g.Wait(); err != nil {
		p.log.Debug("cannot ask all nodes for addresses", "error", err)
	}
}

// tellPeer exchanges addresses with one node.
func (p *peers) tellPeer(ctx context.Context, id honeyant.NodeID) error {
	answer, err := p.callPeer(ctx, id, peersCall{Address: p.address(), Peers: p.knownPeers()})
	if err != nil {
		return err
	}
	p.hearPeers(id, answer.Peers)
	return nil
}

func (p *peers) callPeer(ctx context.Context, id honeyant.NodeID, req peersCall) (answer peersCall, err error) {
	ctx, cancel := context.WithTimeout(ctx, meetWait)
	defer cancel()
	raw, err := json.Marshal(req)
	if err == nil {
		raw, err = p.control.Call(ctx, id, methodPeers, raw)
	}
	if err != nil {
		return answer, err
	}
	return answer, json.Unmarshal(raw, &answer)
}

// serve answers methodPeers.
func (p *peers) serve(ctx context.Context, peer honeyant.NodeID, _ rpc.Method, raw []byte) ([]byte, error) {
	var req peersCall
	if err := json.Unmarshal(raw, &req); err != nil {
		return nil, honeyant.E("node.Peers", honeyant.Invalid, peer.String(), err)
	}
	if req.Reach != "" {
		return json.Marshal(peersCall{Reached: p.dialExactly(ctx, peer, req.Reach) == nil})
	}
	p.book.Hear(peer, req.Address)
	p.hearPeers(peer, req.Peers)
	return json.Marshal(peersCall{Address: p.address(), Peers: p.knownPeers()})
}

func (p *peers) knownPeers() map[string]string {
	list := map[string]string{}
	for id, address := range p.book.Known() {
		list[id.String()] = address
	}
	return list
}

func (p *peers) hearPeers(from honeyant.NodeID, list map[string]string) {
	m := p.known()
	if honeyant.IsClient(m, from) {
		return // it speaks only for itself
	}
	for name, address := range list {
		id, err := honeyant.ParseNodeID(name)
		if _, member := m.Node(id); err == nil && member && id != p.self {
			p.book.Hear(id, address)
		}
	}
}

// dialExactly fails unless the given node answers at the address.
func (p *peers) dialExactly(ctx context.Context, id honeyant.NodeID, address string) error {
	conn, err := p.port.Dial(ctx, address, id, rpc.ProtoControl)
	if err != nil {
		return err
	}
	return conn.Close()
}

// reaches is cluster.TrackerOptions.Reaches. This node can always reach itself, so it asks another
// node to check its own address.
func (p *peers) reaches(ctx context.Context, id honeyant.NodeID, address string) error {
	if id != p.self {
		return p.dialExactly(ctx, id, address)
	}
	m := p.tracked()
	if m == nil {
		return honeyant.E("node.Reach", honeyant.NotLeader, address, nil)
	}
	asked := 0
	for _, one := range m.Nodes {
		if one.ID == id || one.State != honeyant.NodeUp {
			continue
		}
		answer, err := p.callPeer(ctx, one.ID, peersCall{Reach: address})
		if err != nil { // also one of a version that cannot look
			continue
		}
		if answer.Reached {
			return nil
		}
		asked++
	}
	if asked > 0 {
		return honeyant.E("node.Reach", honeyant.Unavailable, address, fmt.Errorf("%d others do not reach this node there", asked))
	}
	return nil
}

// meet finds out which member answers at an address, and tells it where this node is.
func (p *peers) meet(ctx context.Context, address string) (honeyant.NodeID, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*meetWait)
	defer cancel()
	conn, err := p.net.Dial(ctx, address, 0, rpc.ProtoControl)
	if err != nil {
		return 0, err
	}
	id := conn.Peer()
	conn.Close()
	if id == p.self {
		return id, honeyant.E("node.Meet", honeyant.Invalid, address, errors.New("that is this machine itself; give the address of another machine of the colony"))
	}
	p.book.Answered(id, address)
	for {
		err = p.tellPeer(ctx, id)
		if err == nil || errors.Is(err, honeyant.Unsupported) { // a version that only listens to heartbeats
			return id, nil
		}
		select { // calls may still wait for a connection to where it was before
		case <-ctx.Done():
			return id, err
		case <-time.After(meetWait / 10):
		}
	}
}

// MeetRequest names an address at which another machine of the colony answers.
type MeetRequest struct {
	Address string `json:"address"`
}

// MeetReply names the node that answered.
type MeetReply struct {
	Node string `json:"node"`
	Name string `json:"name"`
}

// meetCommand implements `honeyant node meet`.
func (p *peers) meetCommand(ctx context.Context, req MeetRequest) (MeetReply, error) {
	address, err := config.ParseAddress(req.Address, config.DefaultPort)
	if err != nil {
		return MeetReply{}, err
	}
	id, err := p.meet(ctx, address)
	if err != nil {
		return MeetReply{}, err
	}
	p.book.AddDoor(address)
	p.wake()
	one, _ := p.known().Node(id)
	return MeetReply{Node: id.String(), Name: one.Name}, nil
}
