package daemon

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/wait"
)

// membership is this node's contact with the colony. Consensus and the port run before it is open,
// and their goroutines already ask. Until join it knows no map and reaches nobody.
type membership struct {
	ready   chan struct{} // closed by join; all parts of the node that lead are there then
	agent   memberAgent
	control rpc.Caller
}

// memberAgent is the part of cluster.Agent that the node's parts use.
type memberAgent interface {
	Map() *honeyant.Map
	Resolve(honeyant.NodeID) (string, bool)
	Leader() honeyant.NodeID
	Heard() time.Time
	Fresh() error
	Wake()
}

func newMembership() *membership { return &membership{ready: make(chan struct{})} }

// join must be called once.
func (m *membership) join(a memberAgent, control rpc.Caller) {
	m.agent, m.control = a, control
	close(m.ready)
}

func (m *membership) joined() bool { return wait.Over(m.ready) }

// Map returns the newest map, or nil.
func (m *membership) Map() *honeyant.Map {
	if !m.joined() {
		return nil
	}
	return m.agent.Map()
}

// resolve finds a node's address in the newest map.
func (m *membership) resolve(id honeyant.NodeID) (string, bool) {
	if !m.joined() {
		return "", false
	}
	return m.agent.Resolve(id)
}

// Call implements rpc.Caller for the control protocol.
func (m *membership) Call(ctx context.Context, id honeyant.NodeID, method rpc.Method, req []byte) ([]byte, error) {
	if !m.joined() {
		return nil, honeyant.E("node.Call", honeyant.Unavailable, id.String(), nil)
	}
	return m.control.Call(ctx, id, method, req)
}

// The methods below need join.

func (m *membership) leader() honeyant.NodeID { return m.agent.Leader() }
func (m *membership) heard() time.Time        { return m.agent.Heard() }
func (m *membership) fresh() error            { return m.agent.Fresh() }
func (m *membership) wake()                   { m.agent.Wake() }
