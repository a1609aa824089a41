package drain

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/provision/kubeapi"
	"github.com/honeyant/honeyant/test/sim"
)

// patience is simulated time, and less than out_after.
const patience = 5 * time.Minute

// pool is a simulated colony on the Nodes of an apiServer.
type pool struct {
	*sim.Cluster
	api     *apiServer
	home    atomic.Pointer[sim.Host] // of the controller and the application
	stop    func()                   // the controller
	files   []string
	emptied atomic.Bool // the controller has drained a store
}

func runPool(t *testing.T, nodes int, test func(*pool)) {
	sim.Run(t, sim.Options{Nodes: nodes}, func(c *sim.Cluster) {
		p := &pool{Cluster: c, api: &apiServer{nodes: map[string]bool{}, guards: map[string]*pod{}}}
		for _, h := range c.Hosts() {
			p.api.nodes[h.ID.String()] = false
		}
		p.home.Store(c.Host(1))
		p.start()
		defer func() { p.stop() }()
		p.write("")
		p.Eventually("the guards", patience, func() (all bool) {
			p.api.do(func() { all = len(p.api.guards) == nodes })
			return all
		})
		test(p)
		for _, name := range p.files {
			got, err := sim.Files{Host: p.home.Load()}.Get(p.TB.Context(), name)
			if err != nil || !bytes.Equal(got, content(name)) {
				t.Fatalf("%s has %d bytes: %v", name, len(got), err)
			}
		}
	})
}

func (p *pool) start() {
	ctx, cancel := context.WithCancel(context.Background())
	c := &Controller{API: &kubeapi.API{URL: "http://api", Namespace: "ns", HTTP: &http.Client{Transport: p.api}, TokenFile: os.DevNull},
		Log: slog.New(slog.NewTextHandler(p.TB.Output(), nil)),
		Call: func(_ context.Context, method string, params, result any) error {
			if method == "node.drain" {
				p.emptied.Store(true)
			}
			return p.home.Load().Command(method, params, result)
		}}
	var running sync.WaitGroup
	running.Go(func() { c.Run(ctx) })
	p.stop = func() { cancel(); running.Wait() }
}

func (p *pool) must(err error) {
	p.TB.Helper()
	if err != nil {
		p.TB.Fatal(err)
	}
}

// content is too large for the metadata.
func content(name string) []byte { return bytes.Repeat([]byte(name), 10_000) }

// write stores enough files for all pairs of machines to have some.
func (p *pool) write(dir string) {
	for range 6 {
		name := fmt.Sprint(dir, "f", len(p.files))
		p.must(sim.Files{Host: p.home.Load()}.Create(context.Background(), name, content(name)))
		p.files = append(p.files, name)
	}
}

// writeWith fills the directory one, which gets a policy.
func (p *pool) writeWith(policy ...string) {
	p.must(sim.Files{Host: p.Host(1)}.Mkdir(context.Background(), "one"))
	p.must(p.Host(1).Command("policy.set", handlers.PolicyRequest{Path: "/one", InVolume: true, Set: policy}, nil))
	p.write("one/")
}

func (p *pool) setCordon(on bool, nodes ...honeyant.NodeID) {
	for _, id := range nodes {
		p.api.do(func() { p.api.nodes[id.String()] = on })
	}
}

// add returns when the node has a guard. The controller is evicted, and starts there.
func (p *pool) add() {
	h := p.Join()
	p.setCordon(false, h.ID)
	p.moveTo(h.ID)
	p.awaitGuard(h.ID)
}

func (p *pool) awaitGuard(id honeyant.NodeID) {
	p.Eventually("a guard", patience, func() (has bool) {
		p.api.do(func() { has = p.api.guards[id.String()] != nil })
		return has
	})
}

func (p *pool) moveTo(id honeyant.NodeID) {
	p.stop()
	p.home.Store(p.Host(id))
	p.start()
}

// drain returns the first of the nodes whose drain ends. The application writes until then.
func (p *pool) drain(nodes ...honeyant.NodeID) (drained honeyant.NodeID) {
	p.TB.Helper()
	p.setCordon(true, nodes...)
	p.Eventually("a drain to end", patience, func() bool {
		for _, id := range nodes {
			if !p.api.evict(id.String()) {
				continue
			}
			if drained != 0 {
				p.TB.Fatalf("%v and %v are drained together", drained, id)
			}
			drained = id
		}
		return drained != 0
	})
	p.write("")
	return drained
}

// waits checks that a drain does not end, and says why.
func (p *pool) waits(id honeyant.NodeID, why string) {
	p.TB.Helper()
	p.setCordon(true, id)
	for range 15 {
		if p.api.evict(id.String()) {
			p.TB.Fatalf("the drain of %v has ended", id)
		}
		sim.Sleep(time.Second)
	}
	p.api.do(func() {
		if !strings.Contains(fmt.Sprint(p.api.events), why) {
			p.TB.Errorf("the events are %q", p.api.events)
		}
	})
}

func (p *pool) destroy(nodes ...honeyant.NodeID) {
	p.PowerOff(nodes...)
	for _, id := range nodes {
		p.api.do(func() { delete(p.api.nodes, id.String()); delete(p.api.guards, id.String()) })
	}
}

// awaitMembers waits until the colony is whole, and has only so many machines.
func (p *pool) awaitMembers(count int) {
	p.TB.Helper()
	p.Eventually("a whole colony", patience, func() bool {
		var s api.Status
		err := p.home.Load().Command("status", nil, &s)
		down := slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool { return n.State != "up" })
		return err == nil && len(s.Nodes) == count && !down && s.Heal.Current && s.Chunks.UnderReplicated == 0
	})
}

func TestAPoolIsReplacedAsFastAsPossible(t *testing.T) {
	for _, size := range []int{1, 3} { // one grows to two on the way
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			runPool(t, size, func(p *pool) {
				old := ids{1, 2, 3}[:size]
				for len(old) > 0 {
					p.add()
					gone := p.drain(old...)
					p.destroy(gone)
					old = slices.DeleteFunc(old, func(id honeyant.NodeID) bool { return id == gone })
				}
				p.awaitMembers(size)
			})
		})
	}
}

func TestAPoolIsDeletedOnlyAfterAllDrains(t *testing.T) {
	runPool(t, 3, func(p *pool) {
		for range 3 {
			p.add()
		}
		p.setCordon(true, 1, 2, 3)
		for _, id := range (ids{1, 2, 3}) {
			p.drain(id)
		}
		p.destroy(1, 2, 3)
		p.awaitMembers(3)
	})
}

func TestRebootsMoveNoData(t *testing.T) {
	for size := honeyant.NodeID(2); size <= 3; size++ {
		runPool(t, int(size), func(p *pool) {
			for id := honeyant.NodeID(1); id <= size; id++ {
				next := id%size + 1
				p.moveTo(next)
				p.drain(id)
				p.Stop(id)
				p.waits(next, "waits for "+id.String())
				p.setCordon(false, next)
				p.write("")
				p.Start(id)
				p.setCordon(false, id)
				p.awaitGuard(id)
			}
			if p.emptied.Load() {
				t.Error("a store was drained")
			}
		})
	}
}

func TestSingleCopiesMoveFirst(t *testing.T) {
	runPool(t, 3, func(p *pool) {
		p.writeWith("copies=1")
		p.moveTo(2)
		p.drain(1)
		p.write("one/")
		p.destroy(1)
		p.awaitMembers(2)
	})
}

func TestADeletedNodeWithTheLastCopiesMayReturn(t *testing.T) {
	runPool(t, 3, func(p *pool) {
		p.writeWith("copies=1", "placement=pinned:s3")
		p.destroy(3)
		p.Eventually("the node to be out", patience, func() bool {
			var shown api.ShowReply
			err := p.Host(1).Command("node.show", api.Target{Node: "3"}, &shown)
			return err == nil && shown.Node.State == "out"
		})
		err := p.Host(1).Command("node.out", api.Target{Node: "2"}, nil)
		if !errors.Is(err, honeyant.Conflict) {
			t.Errorf("a node that is up was declared out: %v", err)
		}
		sim.Sleep(30 * time.Second)
		p.Start(3)
		p.setCordon(false, 3)
		p.awaitMembers(3)
	})
}

func TestGuardsOutliveTheBudget(t *testing.T) {
	runPool(t, 3, func(p *pool) {
		p.api.do(func() { p.api.guards["n1"].Metadata.OwnerReferences[0].UID = "the budget's, as in 0.5.0" })
		p.Eventually("the ConfigMap to own all guards", patience, func() bool {
			owned := 0
			p.api.do(func() {
				for _, g := range p.api.guards {
					if g.Metadata.OwnerReferences[0].UID == recordUID {
						owned++
					}
				}
			})
			return owned == 3
		})
		p.api.do(func() { p.api.noBudget = true })
		p.add()
		p.waits(1, "budget spare is missing")
		p.api.do(func() { p.api.noBudget = false })
		p.drain(1)
		p.destroy(1)
		p.awaitMembers(3)
	})
}
