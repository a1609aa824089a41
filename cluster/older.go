// This file keeps a node of an older colony waiting until no older program can be harmed.

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/wait"
)

// SilenceBeforeRaise is how long a member must be silent before the level rises without it. An
// older daemon that only restarts is back sooner.
const SilenceBeforeRaise = 30 * time.Second

// stage is the request and the reply of MethodStage. It tells of the sender.
type stage struct {
	Knows   wire.Level
	Level   wire.Level // of its map
	Waiting bool       // it is in AwaitUpgrade
}

func (s *stage) fields(c *wire.Codec) {
	wire.Uint(c, &s.Knows)
	wire.Uint(c, &s.Level)
	c.Bool(&s.Waiting)
}

func (a *Agent) onStage(context.Context, honeyant.NodeID, rpc.Method, []byte) ([]byte, error) {
	own := stage{Knows: wire.Newest, Level: a.Level()}
	return wire.First.Marshal(own.fields), nil
}

// UpgradeOptions configure AwaitUpgrade.
type UpgradeOptions struct {
	Self    honeyant.NodeID
	Member  Member
	Map     *honeyant.Map // the last one that the node has stored
	Network rpc.Network
	RPC     rpc.Options
	Report  func() Report
	// Tell gets the reason for the wait about once a second. An error ends the wait.
	Tell func(reason string) error
}

// AwaitUpgrade returns when a node whose map is below wire.Oldest may open its metadata. That is
// when the level has risen without it, or when a majority of the voters runs this program and no
// older program is alive. Until then the node neither votes nor stores anything, so the others
// take it for down, and it can get its older program back.
func AwaitUpgrade(ctx context.Context, o UpgradeOptions) error {
	ctx, cancel := context.WithCancel(ctx)
	c := &census{o: o, began: time.Now(), heard: map[honeyant.NodeID]memberReport{}}
	c.calls = rpc.NewClient(o.Network, c.resolve, rpc.ProtoControl, o.RPC)
	var work sync.WaitGroup
	defer c.calls.Close()
	defer work.Wait()
	defer cancel()
	listener := o.Network.Listen(rpc.ProtoControl)
	work.Go(func() { _ = rpc.Serve(ctx, listener, c.serve, o.RPC) }) // it fails only with the port
	for _, n := range c.others() {
		if n.BehindNAT() {
			continue // no relay runs yet, but it calls here
		}
		work.Go(func() {
			for ctx.Err() == nil {
				c.ask(ctx, n)
				_ = wait.For(ctx, DefaultEvery) // the loop checks ctx
			}
		})
	}
	for c.obstacle(time.Now()) != "" {
		if err := wait.For(ctx, DefaultEvery); err != nil {
			return err
		}
		if reason := c.obstacle(time.Now()); reason != "" {
			if err := o.Tell(reason); err != nil {
				return err
			}
		}
	}
	return nil
}

// census finds out which program each member runs.
type census struct {
	o     UpgradeOptions
	calls *rpc.Client
	began time.Time

	mu     sync.Mutex // guards the fields below
	heard  map[honeyant.NodeID]memberReport
	leader honeyant.NodeID // an older leader that has had a heartbeat of this node
}

// memberReport is what a member said last. Knows is 0 if its program is too old to tell.
type memberReport struct {
	stage
	at time.Time
}

func (c *census) others() (list []honeyant.Node) {
	for _, n := range c.o.Map.Nodes {
		if n.ID != c.o.Self && n.State != honeyant.NodeRemoved {
			list = append(list, n)
		}
	}
	return list
}

func (c *census) resolve(id honeyant.NodeID) (string, bool) {
	n, ok := c.o.Map.Node(id)
	return n.Address, ok
}

func (c *census) own() []byte {
	own := stage{Knows: wire.Newest, Level: wire.LevelOf(c.o.Map), Waiting: true}
	return wire.First.Marshal(own.fields)
}

func (c *census) note(id honeyant.NodeID, s stage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.heard[id] = memberReport{s, time.Now()}
}

// serve hears the members that this node cannot call, such as those behind NAT. It never answers
// Unsupported, which would make an older daemon exit.
func (c *census) serve(_ context.Context, peer honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
	var s stage
	var b beat
	switch {
	case m == MethodStage && wire.Receive(req, s.fields) == nil:
		c.note(peer, s)
		return c.own(), nil
	case m == MethodBeat && wire.Receive(req, b.fields) == nil:
		c.note(peer, stage{Knows: wire.Level(b.Report.Feature), Level: b.Report.Level})
	}
	return nil, honeyant.E("cluster.Upgrade", honeyant.Unavailable, c.o.Self.String(), errors.New("the machine waits until all others are upgraded"))
}

func (c *census) ask(ctx context.Context, n honeyant.Node) {
	ctx, cancel := context.WithTimeout(ctx, beatWait)
	defer cancel()
	var s stage
	answer, err := c.calls.Call(ctx, n.ID, MethodStage, c.own())
	switch {
	case err == nil && wire.Receive(answer, s.fields) == nil:
		c.note(n.ID, s)
	case errors.Is(err, honeyant.Unsupported), errors.Is(err, honeyant.NotPermitted):
		c.note(n.ID, stage{Level: c.levelAt(ctx, n)})
	}
}

// levelAt returns the level in the map of an older program, or 0. Only the reply to a heartbeat
// shows that. A leader gets just one, since it would go on counting this node as up.
func (c *census) levelAt(ctx context.Context, n honeyant.Node) wire.Level {
	c.mu.Lock()
	asked := c.leader == n.ID
	c.mu.Unlock()
	if asked || n.Client {
		return 0
	}
	b := beat{Address: c.o.Member.Address, Zone: c.o.Member.Zone, Report: c.o.Report()}
	var reply beatReply
	answer, err := c.calls.Call(ctx, n.ID, MethodBeat, wire.LevelOf(c.o.Map).Marshal(b.fields))
	if err != nil || wire.Receive(answer, reply.fields) != nil {
		return 0
	}
	level := wire.LevelOf(reply.Map)
	if reply.Leading && level < wire.Oldest {
		c.mu.Lock()
		c.leader = n.ID
		c.mu.Unlock()
	}
	return level
}

// obstacle says why the node must wait and what to do, or returns "".
func (c *census) obstacle(now time.Time) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var older, silent []string
	var voters, ready int
	begun := false
	if self, _ := c.o.Map.Node(c.o.Self); self.Role == honeyant.RoleVoter {
		voters, ready = 1, 1
	}
	for _, n := range c.others() {
		s, name := c.heard[n.ID], human.Machine(n.ID.String(), n.Name)
		if n.Role == honeyant.RoleVoter {
			voters++
		}
		switch {
		case s.Level >= wire.Oldest && !n.Client:
			return ""
		case now.Sub(s.at) >= SilenceBeforeRaise:
			silent = append(silent, name)
		case s.Knows < wire.Newest:
			older = append(older, name)
		case n.Role == honeyant.RoleVoter:
			ready++
			fallthrough
		default:
			begun = begun || !s.Waiting && !n.Client
		}
	}
	switch {
	case len(older) > 0:
		return fmt.Sprintf("an older honeyant still runs on %s. Install this version on all machines and restart them, "+
			"or put the older version back here", strings.Join(older, ", "))
	case begun, len(silent) == 0:
		return ""
	case 2*ready <= voters:
		return fmt.Sprintf("too few voters answer; missing are %s. Start this version there. "+
			"If they are lost for good, see: honeyant help disaster", strings.Join(silent, ", "))
	case now.Sub(c.began) < SilenceBeforeRaise:
		return fmt.Sprintf("no answer from %s; after %v it goes on without", strings.Join(silent, ", "), SilenceBeforeRaise)
	}
	return ""
}

// StoredMembership returns who the node in dir is, and its last map or nil. It needs neither the
// disk key nor the directory's lock.
func StoredMembership(dir config.Layout) (honeyant.NodeID, *honeyant.Map, error) {
	text, err := os.ReadFile(filepath.Join(dir.Identity(), fileCert))
	if err != nil {
		return 0, nil, err
	}
	cert, err := parseCert(text)
	if err != nil {
		return 0, nil, err
	}
	self, noNode := rpc.NodeOf(cert)
	m, noMap := LoadMap(dir.MapFile())
	return self, m, errors.Join(noNode, noMap)
}
