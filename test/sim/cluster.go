package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc/memnet"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// Options of a Cluster. Zero values mean the defaults.
type Options struct {
	Nodes    int                    // 3
	Capacity int64                  // bytes of each node's store; 2 GiB
	Tune     func(*config.Config)   // changes the configuration of each node before it is founded or joins
	Buckets  http.RoundTripper      // the S3 server, if the test has one
	JobCalls maintenance.JobWrapper // stands between the background jobs and what they call
	Seed     uint64                 // 0: seedtest chooses
	Level    wire.Level             // of the formats at the start; 0: the newest
	NAT      []honeyant.NodeID      // these machines are behind NAT, and know it
	Log      slog.Handler           // also gets what the nodes log, with the node in the attribute "at"
	Planted  bool                   // the test makes replicas of the metadata differ; else that fails it
}

// Cluster is a colony in one bubble. Its methods are for the test's own goroutine unless
// they say otherwise.
type Cluster struct {
	TB    testing.TB
	World *memnet.World
	Rand  *rand.Rand // for the test's own goroutine
	Seed  uint64

	o      Options
	log    *slog.Logger
	root   string
	hosts  map[honeyant.NodeID]*Host
	clones int

	ports     ports
	distances distances
	ending    sync.WaitGroup // nodes that died and end in the background
}

// Run founds a colony in a bubble of its own, runs the test and takes all down.
func Run(t *testing.T, o Options, test func(c *Cluster)) {
	t.Helper()
	seed := o.Seed
	if seed == 0 {
		seed = seedtest.One(t)
	}
	defer nameLeftovers()
	synctest.Test(t, func(t *testing.T) { test(newCluster(t, o, seed)) })
}

// newCluster founds a colony, which ends with the test.
func newCluster(tb testing.TB, o Options, seed uint64) *Cluster {
	c := &Cluster{TB: tb, World: memnet.New(), Rand: rand.New(rand.NewPCG(seed, 7)), Seed: seed, o: o,
		log: logger(tb, o.Planted), root: tb.TempDir(), hosts: map[honeyant.NodeID]*Host{}}
	if o.Log != nil {
		c.log = slog.New(slog.NewMultiHandler(c.log.Handler(), o.Log))
	}
	c.o.Nodes = cmp.Or(c.o.Nodes, 3)
	c.o.Capacity = cmp.Or(c.o.Capacity, 2<<30)
	tb.Cleanup(c.end)
	c.found()
	return c
}

// nameLeftovers adds to a panic what every goroutine is at: one that outlives its node ends the
// bubble so, and who catches that panic sees no stacks.
func nameLeftovers() {
	if r := recover(); r != nil {
		stacks := make([]byte, 1<<20)
		panic(fmt.Sprintf("%v\n%s", r, stacks[:runtime.Stack(stacks, true)]))
	}
}

// logger returns the nodes' log. It fails the test for a panic that a leader has caught, and
// for replicas that differ, unless that is planted.
func logger(tb testing.TB, planted bool) *slog.Logger {
	var level slog.Level
	var to io.Writer = os.Stderr
	if level.UnmarshalText([]byte(os.Getenv("HONEYANT_TEST_LOG"))) != nil {
		level, to = slog.LevelError, io.Discard
	}
	return slog.New(slog.NewTextHandler(to, &slog.HandlerOptions{Level: level, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == "stack" {
			tb.Errorf("a leader has caught a panic:\n%s", a.Value)
		}
		if a.Key == "odd" && !planted {
			tb.Errorf("a comparison has found differing metadata: %s", a.Value)
		}
		return a
	}}))
}

// found makes the colony: node 1 founds it, the others join one after another.
func (c *Cluster) found() {
	first := c.newHost(1)
	defer c.Heal()
	c.check(first.init())
	c.Start(1)
	for id := honeyant.NodeID(2); int(id) <= c.o.Nodes; id++ {
		c.awaitStores()
		c.Join()
	}
	c.Settle()
}

// awaitStores lets the stores be numbered in the order of their hosts, as tests assume. If one does
// not come, Settle says so.
func (c *Cluster) awaitStores() {
	want := 0
	for _, h := range c.hosts {
		want += h.stores
	}
	for end := time.Now().Add(time.Minute); time.Now().Before(end); Sleep(time.Millisecond) {
		if m := c.Leader().Node().Map(); m != nil && len(m.Stores) >= want {
			return
		}
	}
}

// Join lets one more machine join, and starts it.
func (c *Cluster) Join() *Host {
	c.TB.Helper()
	h, err := c.TryJoin()
	c.check(err)
	return h
}

// TryJoin is Join for a machine that may be refused.
func (c *Cluster) TryJoin() (*Host, error) {
	c.TB.Helper()
	return c.joinWith(api.TokenRequest{})
}

// JoinClient is Join for a machine that only uses files.
func (c *Cluster) JoinClient() *Host {
	c.TB.Helper()
	h, err := c.joinWith(api.TokenRequest{Client: true})
	c.check(err)
	h.stores = 0
	c.Eventually("the client to hear the leader", time.Minute, func() bool { return h.Command("store.ls", nil, nil) == nil })
	return h
}

func (c *Cluster) joinWith(token api.TokenRequest) (*Host, error) {
	c.TB.Helper()
	id := honeyant.NodeID(len(c.hosts) + 1)
	var join api.Join
	c.check(c.Leader().Command("token.create", token, &join))
	h := c.newHost(id)
	if err := h.join(join); err != nil {
		return nil, err
	}
	return c.Start(id), nil
}

// Host returns the machine of a node.
func (c *Cluster) Host(id honeyant.NodeID) *Host { return c.hosts[id] }

// Hosts are all machines by their IDs.
func (c *Cluster) Hosts() []*Host {
	var list []*Host
	for id := honeyant.NodeID(1); int(id) <= len(c.hosts); id++ {
		list = append(list, c.hosts[id])
	}
	return list
}

// Start starts a node that is not running.
func (c *Cluster) Start(id honeyant.NodeID) *Host {
	c.TB.Helper()
	h := c.hosts[id]
	if err := h.start(); err != nil {
		c.TB.Fatalf("start %v: %v", id, err)
	}
	return h
}

// TryStart is Start for a node that may refuse.
func (c *Cluster) TryStart(id honeyant.NodeID) error { return c.hosts[id].start() }

// linkTime is what a message takes from one node to another.
const linkTime = 300 * time.Microsecond

// Heal undoes all cuts and delays of the network.
func (c *Cluster) Heal() {
	c.World.HealAll()
	c.ports.heal()
	c.distances.roundTrips.Clear()
	for a := range c.hosts {
		for b := range c.hosts {
			c.World.Delay(a, b, linkTime)
		}
	}
}

// Move gives the machine of a stopped node another address.
func (c *Cluster) Move(id honeyant.NodeID, addr string) {
	c.TB.Helper()
	h := c.hosts[id]
	cfg, err := config.Load(h.dir)
	c.check(err)
	h.Addr, cfg.Listen = addr, addr
	c.check(config.Write(h.dir, cfg))
}

// Advertise changes that setting of a stopped node.
func (c *Cluster) Advertise(id honeyant.NodeID, address string) {
	c.TB.Helper()
	cfg, err := config.Load(c.hosts[id].dir)
	c.check(err)
	cfg.Advertise = address
	c.check(config.Write(c.hosts[id].dir, cfg))
}

// Stop ends a node as SIGTERM does.
func (c *Cluster) Stop(id honeyant.NodeID) {
	c.TB.Helper()
	if err := c.hosts[id].stop(); err != nil {
		c.TB.Errorf("stop %v: %v", id, err)
	}
}

// TryStop is Stop for a node that may have lost writes to report.
func (c *Cluster) TryStop(id honeyant.NodeID) error { return c.hosts[id].stop() }

// Promote makes a node that is not running the only voter, as the command does, and tells
// what a person is shown before.
func (c *Cluster) Promote(id honeyant.NodeID) *daemon.Promotion {
	c.TB.Helper()
	h := c.hosts[id]
	plan, err := daemon.InspectPromotion(h.dir, h.parts())
	c.check(err)
	c.check(daemon.Promote(h.dir, h.parts()))
	return plan
}

// Kill ends nodes as kill -9 does: what they wrote is there, peers see connections reset.
func (c *Cluster) Kill(ids ...honeyant.NodeID) { c.fell(true, ids) }

// PowerOff cuts the power of nodes at one moment: what they had not synced may be lost, peers hear
// nothing.
func (c *Cluster) PowerOff(ids ...honeyant.NodeID) { c.fell(false, ids) }

func (c *Cluster) fell(process bool, ids []honeyant.NodeID) {
	for _, id := range ids {
		c.hosts[id].dead.Store(true)
	}
	for _, id := range ids {
		if process {
			c.World.Kill(id)
		} else {
			c.World.PowerOff(id)
		}
	}
	for _, id := range ids {
		c.hosts[id].fall(process)
	}
}

// Leader waits for a node that leads and that knows the whole map.
func (c *Cluster) Leader() *Host {
	c.TB.Helper()
	found, _ := c.LeaderStatus()
	return found
}

// LeaderStatus is Leader with the status by which the leader was known.
func (c *Cluster) LeaderStatus() (found *Host, status api.Status) {
	c.TB.Helper()
	c.Eventually("a leader", time.Minute, func() bool {
		found = nil
		for _, h := range c.Hosts() {
			n := h.Node()
			if n == nil || !n.Leads() {
				continue
			}
			var s api.Status
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			err := api.StatusMethod.Query(ctx, n.Command, &s)
			cancel()
			if err == nil && s.Leader == h.ID.String() {
				found, status = h, s
			}
		}
		return found != nil
	})
	return found, status
}

// Settle waits until all running nodes are up and the quorum is as the colony wants it.
func (c *Cluster) Settle() {
	c.TB.Helper()
	why := ""
	defer func() {
		if why != "" {
			c.TB.Log(why)
		}
	}()
	c.Eventually("a settled colony", 3*time.Minute, func() bool { why = c.unsettled(); return why == "" })
	Sleep(time.Nanosecond) // time passes only after what began at this instant, such as the leader's jobs
}

func (c *Cluster) unsettled() string {
	running, storing := 0, 0
	for _, h := range c.Hosts() {
		if h.Node() != nil {
			running++
			storing += h.stores
		}
	}
	lead, s := c.LeaderStatus()
	voters, up, stores := 0, 0, 0
	for _, one := range s.Nodes {
		if one.State == "up" && one.LastHeartbeatOK {
			up++
			if one.Voter {
				voters++
			}
		}
	}
	m := lead.Node().Map()
	for _, st := range m.Stores {
		if !st.IsBucket() && m.StoreUp(st.ID) && (st.Available > 0 || st.Used > 0 || st.State == honeyant.StoreFailing) {
			stores++
		}
	}
	want := 1
	if running >= 3 {
		want = 3
	}
	switch {
	case up < running || stores < storing:
		return fmt.Sprintf("%d of %d nodes, %d stores are up", up, running, stores)
	case voters != want:
		return fmt.Sprintf("%d voters, not %d", voters, want)
	case running == 2 && slices.ContainsFunc(s.Findings, func(f api.Finding) bool { return f.Effect != "" && !strings.HasPrefix(f.Key, "loss/") }):
		return "the mirror is not in sync"
	}
	return ""
}

// Eventually waits in fake time until ok says yes.
func (c *Cluster) Eventually(what string, within time.Duration, ok func() bool) {
	c.TB.Helper()
	end := time.Now().Add(within)
	for !ok() {
		if time.Now().After(end) {
			c.TB.Fatalf("not within %v: %s", within, what)
		}
		Sleep(50 * time.Millisecond)
	}
}

// Sleep lets fake time pass. Safe for concurrent use.
func Sleep(d time.Duration) { <-time.After(d) }

func (c *Cluster) check(err error) {
	c.TB.Helper()
	if err != nil {
		c.TB.Fatal(err)
	}
}

// end takes all down.
func (c *Cluster) end() {
	c.Heal()
	for _, h := range c.Hosts() {
		h.Disk.Undo()
	}
	c.compareReplicas()
	var wg sync.WaitGroup
	for _, h := range c.Hosts() {
		wg.Go(func() {
			if err := h.stop(); err != nil && !errors.Is(err, honeyant.Unavailable) && !c.TB.Failed() {
				c.TB.Errorf("stop %v: %v", h.ID, err)
			}
		})
	}
	wg.Wait()
	c.ending.Wait()
}

func (c *Cluster) path(id honeyant.NodeID, life int) string {
	return filepath.Join(c.root, fmt.Sprintf("%v-%d", id, life))
}
