package clones

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/syncx"
)

const (
	// Grace is how long a silent instance keeps its place against one at another address.
	Grace = 10 * time.Second

	probeWait  = 2 * time.Second // for an answer at a node's address
	inFlight   = 3 * time.Second // bytes that come so soon after a rival may be a dead daemon's
	remembered = time.Minute     // a rival, after its last attempt
	mostRivals = 16              // of one node
)

// decision says whether an instance may act as its node.
type decision string

const (
	free      decision = "free"
	undecided decision = "undecided" // the other one has only just fallen silent
	taken     decision = "taken"
)

// answer is a verdict, with the other instance's address if that is taken.
type answer struct {
	Verdict decision `json:"verdict"`
	Other   string   `json:"other,omitempty"`
}

// Options configure a Guard.
type Options struct {
	Self     honeyant.NodeID
	Instance uint64
	Port     Port
	Map      func() *honeyant.Map // this node's newest; may return nil
	Log      *slog.Logger
}

// Guard is a Port that refuses clones. Safe for concurrent use.
type Guard struct {
	Port
	o      Options
	ctx    context.Context
	cancel context.CancelFunc
	work   sync.WaitGroup

	mu     sync.Mutex // guards all below, and the fields of members and rivals
	closed bool
	nodes  map[honeyant.NodeID]*member
}

// member is the instance that counts for a node.
type member struct {
	instance uint64       // 0: an older program
	heard    atomic.Int64 // the syncx.Instant of its last bytes
	replaced atomic.Bool  // by another instance
	host     string       // where its line comes from, if it is behind NAT
	conns    map[*conn]struct{}
	rivals   map[uint64]*rival

	successor uint64        // the instance that was last told that this one is gone
	missed    syncx.Instant // when
}

// rival is another instance of the same node.
type rival struct {
	host        string
	first, last syncx.Instant
	other       string // the member's address, once both are known to live
}

// New guards a port, which it owns from now on. Its work ends with ctx, or with Close.
func New(ctx context.Context, o Options) *Guard {
	g := &Guard{Port: o.Port, o: o, nodes: map[honeyant.NodeID]*member{}}
	g.ctx, g.cancel = context.WithCancel(ctx)
	g.seat(o.Self, o.Instance)
	return g
}

// Close closes the port and waits.
func (g *Guard) Close() error {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	g.cancel()
	err := g.Port.Close()
	g.work.Wait()
	return err
}

// start runs f in the background. After Close its calls fail at once, so it runs in place.
func (g *Guard) start(f func()) {
	g.mu.Lock()
	closed := g.closed
	if !closed {
		g.work.Go(f)
	}
	g.mu.Unlock()
	if closed {
		f()
	}
}

// seat makes an instance the one that counts, and cuts off the one before. The caller holds mu.
func (g *Guard) seat(node honeyant.NodeID, instance uint64) *member {
	old := g.nodes[node]
	if old != nil && old.instance == instance {
		return old
	}
	if old != nil && !g.closed {
		old.replaced.Store(true)
		for c := range old.conns { // not under mu: a tunnel closes the connection that carries it
			g.work.Go(func() { c.Close() })
		}
	}
	m := &member{instance: instance, conns: map[*conn]struct{}{}, rivals: map[uint64]*rival{}}
	m.heard.Store(int64(syncx.NowInstant()))
	g.nodes[node] = m
	return m
}

// addressOf returns a node's address in the map, or "" if it cannot be dialled there.
func (g *Guard) addressOf(node honeyant.NodeID) string {
	n, _ := g.o.Map().Node(node)
	if n.BehindNAT() {
		return ""
	}
	return n.Address
}

// probe finds out which instance of a node answers at its address.
func (g *Guard) probe(ctx context.Context, node honeyant.NodeID) (instance uint64, answers bool) {
	address := g.addressOf(node)
	if address == "" {
		return 0, false
	}
	ctx, cancel := context.WithTimeout(ctx, probeWait)
	defer cancel()
	c, err := g.Port.Dial(ctx, address, node, rpc.ProtoInstance)
	if err != nil { // an older program lacks that protocol
		c, err = g.Port.Dial(ctx, address, node, rpc.ProtoControl)
	}
	if err != nil {
		return 0, false
	}
	defer c.Close()
	return rpc.InstanceOf(c), true
}

// judge decides whether an instance, seen at host, may act as its node (I2). A question
// alone gives it no place: a clone that waits asks all the time.
func (g *Guard) judge(ctx context.Context, node honeyant.NodeID, instance uint64, host string) answer {
	address := g.addressOf(node)
	there, answers := g.o.Instance, true
	if node != g.o.Self {
		there, answers = g.probe(ctx, node)
	}
	if address != g.addressOf(node) { // the probe went to where the node was
		return answer{Verdict: undecided}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	m := g.nodes[node]
	switch {
	case answers:
		m = g.seat(node, there)
	case ctx.Err() != nil: // the probe was cut short
		return answer{Verdict: undecided}
	case m == nil:
		return answer{Verdict: free}
	case m.gone(instance):
		m.successor, m.missed = instance, syncx.NowInstant()
		return answer{Verdict: free}
	}
	if m.instance == instance {
		return answer{Verdict: free}
	}
	r := m.note(instance, host)
	if !answers && syncx.Instant(m.heard.Load()) < r.first.Add(inFlight) {
		return answer{Verdict: undecided}
	}
	known := r.other != ""
	r.other = cmp.Or(address, m.behindNAT())
	if !known {
		g.o.Log.Warn("refusing a copy of a machine that still runs", "node", node, "copy", host, "original", r.other)
	}
	return answer{Verdict: taken, Other: r.other}
}

// gone reports whether the member gives way to an instance. An upgrade or a rollback changes the
// number of a daemon that only restarts, and must not wait: then its connections count.
func (m *member) gone(instance uint64) bool {
	if syncx.Instant(m.heard.Load()).Age() >= Grace {
		return true
	}
	if m.instance != 0 && instance != 0 {
		return false
	}
	for c := range m.conns {
		if c.incoming { // nobody reads an idle outgoing one, so its end goes unnoticed
			return false
		}
	}
	return true
}

// yields reports whether an instance needs no probe: it has just been told that the member is gone.
func (m *member) yields(instance uint64) bool {
	return m.instance == instance || m.successor == instance && m.missed.Age() < Grace && m.gone(instance)
}

func (m *member) behindNAT() string {
	if m.host == "" {
		return "an address behind NAT"
	}
	return m.host + " (behind NAT)"
}

// note books an attempt of a rival. One beyond mostRivals is refused like them, but not remembered.
func (m *member) note(instance uint64, host string) *rival {
	maps.DeleteFunc(m.rivals, func(_ uint64, r *rival) bool { return r.last.Age() >= remembered })
	r := cmp.Or(m.rivals[instance], &rival{first: syncx.NowInstant()})
	r.host, r.last = host, syncx.NowInstant()
	if len(m.rivals) < mostRivals {
		m.rivals[instance] = r
	}
	return r
}

// RefusedClone is a clone that has been refused within the last minute.
type RefusedClone struct {
	Node            honeyant.NodeID
	Clone, Original string // their addresses
}

// Sightings lists the clones, in the order of their nodes and addresses.
func (g *Guard) Sightings() (list []RefusedClone) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for node, m := range g.nodes {
		for _, r := range m.rivals {
			if r.other != "" && r.last.Age() < remembered {
				list = append(list, RefusedClone{node, r.host, r.other})
			}
		}
	}
	slices.SortFunc(list, func(a, b RefusedClone) int { return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Clone, b.Clone)) })
	return list
}
