package clones

// A refused connection looks like a fault of the network. So a daemon asks the members whether its
// identity is taken. They judge the question as they would a connection (doc/format/identity.md).

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
)

const (
	questionWait = 2 * probeWait // the member may probe
	mostAsked    = 8             // members
	mostMessage  = 1 << 10       // bytes
)

// Serve answers probes and questions in the background, until the guard's work ends.
func (g *Guard) Serve() {
	l := g.Port.Listen(rpc.ProtoInstance)
	g.start(func() {
		defer context.AfterFunc(g.ctx, func() { l.Close() })()
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			g.start(func() { g.reply(c) })
		}
	})
}

func (g *Guard) reply(c rpc.Conn) {
	defer c.Close()
	ctx, cancel := context.WithTimeout(g.ctx, questionWait)
	defer cancel()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if receive(c, &struct{}{}) != nil {
		return // a probe needs only the handshake
	}
	_ = json.NewEncoder(c).Encode(g.judge(ctx, c.Peer(), rpc.InstanceOf(c), hostOf(c))) // it asks again
}

func receive(c rpc.Conn, message any) error {
	return json.NewDecoder(io.LimitReader(c, mostMessage)).Decode(message)
}

// ask returns the worst answer of the members, or no verdict if none has answered.
func (g *Guard) ask(ctx context.Context) answer {
	ctx, cancel := context.WithTimeout(ctx, questionWait)
	defer cancel()
	members := g.toAsk()
	answers := make([]answer, len(members)+1)
	var all sync.WaitGroup
	for i, id := range members {
		all.Go(func() { answers[i] = g.askOne(ctx, id) })
	}
	answers[len(members)] = g.askOriginal(ctx)
	all.Wait()
	for _, v := range []decision{taken, undecided, free} {
		if i := slices.IndexFunc(answers, func(a answer) bool { return a.Verdict == v }); i >= 0 {
			return answers[i]
		}
	}
	if len(members) == 0 {
		return answer{Verdict: free}
	}
	return answer{}
}

// toAsk lists members that can be dialled, the voters first: one of them hears all heartbeats. A
// client's word would count for nothing.
func (g *Guard) toAsk() (ids []honeyant.NodeID) {
	m := cmp.Or(g.o.Map(), &honeyant.Map{})
	for _, voters := range []bool{true, false} {
		for _, n := range m.Nodes {
			skip := n.ID == g.o.Self || n.State == honeyant.NodeRemoved || n.BehindNAT() || n.Client || m.IsLaptop(n)
			if !skip && (n.Role == honeyant.RoleVoter) == voters {
				ids = append(ids, n.ID)
			}
		}
	}
	return ids[:min(len(ids), mostAsked)]
}

// votesAlone reports whether this node is the only voter, and has members to ask. Each copy of it
// can lead without them, so their refusal alone would not stop one.
func (g *Guard) votesAlone() bool {
	m := cmp.Or(g.o.Map(), &honeyant.Map{})
	self, _ := m.Node(g.o.Self)
	another := func(n honeyant.Node) bool { return n.ID != g.o.Self && n.Role == honeyant.RoleVoter }
	return self.Role == honeyant.RoleVoter && !slices.ContainsFunc(m.Nodes, another) && len(g.toAsk()) > 0
}

// askOriginal looks for another instance at this node's own address. That works among older
// programs too.
func (g *Guard) askOriginal(ctx context.Context) answer {
	there, answers := g.probe(ctx, g.o.Self)
	if !answers || there == g.o.Instance {
		return answer{}
	}
	g.askOne(ctx, g.o.Self) // so that it reports this one
	return answer{Verdict: taken, Other: g.addressOf(g.o.Self)}
}

func (g *Guard) askOne(ctx context.Context, id honeyant.NodeID) (a answer) {
	c, err := g.Port.Dial(ctx, g.addressOf(id), id, rpc.ProtoInstance)
	if err != nil {
		return answer{}
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if json.NewEncoder(c).Encode(struct{}{}) != nil || receive(c, &a) != nil {
		return answer{}
	}
	return a
}
