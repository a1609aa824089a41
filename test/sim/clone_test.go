package sim_test

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/test/sim"
)

// cloneFinding returns what status says about copies of a machine.
func cloneFinding(c *sim.Cluster, of honeyant.NodeID) (api.Finding, bool) {
	_, s := c.LeaderStatus()
	i := slices.IndexFunc(s.Findings, func(f api.Finding) bool { return f.Key == "clone/"+of.String() })
	if i < 0 {
		return api.Finding{}, false
	}
	return s.Findings[i], true
}

func hostPart(h *sim.Host) string {
	host, _, _ := net.SplitHostPort(h.Addr)
	return host
}

func mustBeRefused(c *sim.Cluster, clone *sim.Host, when string) {
	c.TB.Helper()
	if err := clone.TryStart(); !errors.Is(err, config.ErrClone) {
		c.TB.Fatalf("%s, the image starts with: %v", when, err)
	}
}

// startUnseen starts a clone behind a firewall, so that it can ask nobody.
func startUnseen(c *sim.Cluster, clone *sim.Host) {
	c.TB.Helper()
	for _, h := range c.Hosts() {
		c.World.Cut(clone.Link(), h.ID)
	}
	if err := clone.TryStart(); err != nil {
		c.TB.Fatal(err)
	}
}

// originals are the kinds of machines, each in a colony of its own.
var originals = []struct {
	name string
	nat  []honeyant.NodeID
	pick func(c *sim.Cluster) *sim.Host
}{
	{"voter", nil, func(c *sim.Cluster) *sim.Host { return c.Host(c.Leader().ID%3 + 1) }},
	{"leader", nil, (*sim.Cluster).Leader},
	{"client", nil, (*sim.Cluster).JoinClient},
	{"behind NAT", []honeyant.NodeID{3}, func(c *sim.Cluster) *sim.Host { return c.Host(3) }},
	{"unreachable client", nil, func(c *sim.Cluster) *sim.Host {
		h := c.JoinClient()
		c.World.Hide(h.ID, true)
		return h
	}},
}

// The original keeps its lock and its address, whether the image asks first or simply connects.
func TestCloneIsRefused(t *testing.T) {
	for _, kind := range originals {
		t.Run(kind.name, func(t *testing.T) {
			sim.Run(t, sim.Options{NAT: kind.nat}, func(c *sim.Cluster) {
				original := kind.pick(c)
				lock := lockable(c)
				if err := lock(original.ID); err != nil {
					c.TB.Fatal(err)
				}
				was, _ := c.Leader().Node().Map().Node(original.ID)
				image := original.Image()

				asks := original.Clone(image)
				mustBeRefused(c, asks, "beside the original")
				f, found := cloneFinding(c, original.ID)
				if !found || !strings.Contains(f.Cause, hostPart(original)) || !strings.Contains(f.Cause, hostPart(asks)) || !strings.Contains(f.Do, "honeyant join") {
					c.TB.Errorf("status says %+v", f)
				}

				connects := original.Clone(image)
				startUnseen(c, connects)
				n := connects.Node()
				mounted := make(chan error)
				go func() { // a mount ends its machine's earlier sessions
					_, err := n.Volume(c.TB.Context())
					mounted <- err
				}()
				c.Heal()
				c.Eventually("the image to stop", time.Minute, func() bool { return errors.Is(n.Fault(), config.ErrClone) })
				connects.Delete()
				if err := <-mounted; err == nil {
					c.TB.Error("the image could mount")
				}

				if err := lock(original.ID%3 + 1); !errors.Is(err, honeyant.Conflict) {
					c.TB.Errorf("another machine asks for the lock: %v", err)
				}
				if err := (sim.Files{Host: original}).Append(c.TB.Context(), "f0", []byte("more")); err != nil {
					c.TB.Errorf("the lock's holder writes: %v", err)
				}
				if is, _ := c.Leader().Node().Map().Node(original.ID); is.Address != was.Address {
					c.TB.Errorf("its address is %s", is.Address)
				}
				c.Eventually("the finding to end", 3*time.Minute, func() bool {
					sim.Sleep(10 * time.Second)
					_, found := cloneFinding(c, original.ID)
					return !found
				})
			})
		})
	}
}

// Restarts, reboots and elections give a refused image no chance, and do not delay the original.
func TestCloneDoesNotSlipIn(t *testing.T) {
	for _, kind := range originals {
		t.Run(kind.name, func(t *testing.T) {
			sim.Run(t, sim.Options{NAT: kind.nat}, func(c *sim.Cluster) {
				original := kind.pick(c)
				clone := original.Clone(original.Image())
				mustBeRefused(c, clone, "beside the original")
				writes := func(name string, within time.Duration) {
					c.TB.Helper()
					began := time.Now()
					c.Start(original.ID)
					err := sim.Files{Host: original}.Create(c.TB.Context(), name, nil)
					if took := time.Since(began); err != nil || took > within {
						c.TB.Errorf("%s, the original writes after %v: %v", name, took, err)
					}
				}

				c.Kill(original.ID)
				mustBeRefused(c, clone, "while the daemon is away")
				sim.Sleep(5 * time.Second) // for an election
				writes("after a crash", time.Second)

				c.PowerOff(original.ID)
				sim.Sleep(30 * time.Second)
				mustBeRefused(c, clone, "during a reboot")
				writes("after a reboot", 8*time.Second)

				leader := c.Leader().ID
				c.Stop(leader)
				c.Start(leader)
				mustBeRefused(c, clone, "during an election")
				c.Leader()
				mustBeRefused(c, original.Clone(original.Image()), "under a new leader")
			})
		})
	}
}

// An image that was started too early takes over by itself, or at once without its marker.
func TestCloneReplacesAMachineThatIsGone(t *testing.T) {
	const outAfter = time.Minute
	for _, hurry := range []bool{false, true} {
		t.Run(fmt.Sprint("hurry=", hurry), func(t *testing.T) {
			sim.Run(t, sim.Options{Tune: func(c *config.Config) { c.OutAfter = outAfter }}, func(c *sim.Cluster) {
				original := c.Host(3)
				clone := original.Clone(original.Image())
				mustBeRefused(c, clone, "beside the original")
				c.PowerOff(3)
				gone := time.Now()
				if hurry {
					if err := os.Remove(config.Layout(clone.Dir()).CloneFile()); err != nil {
						c.TB.Fatal(err)
					}
				}
				c.Eventually("the image to start", 2*outAfter, func() bool { return clone.TryStart() == nil })
				if waited := time.Since(gone); hurry == (waited >= outAfter) {
					c.TB.Errorf("it starts after %v", waited)
				}
				c.Eventually("the image to be n3", time.Minute, func() bool {
					n, _ := c.Host(1).Node().Map().Node(3)
					return n.Address == clone.Addr && n.State == honeyant.NodeUp
				})
				// The old machine finds itself at its old address, and learns it from the others.
				n := c.Start(3).Node()
				c.Eventually("the old machine to stop", time.Minute, func() bool { return errors.Is(n.Fault(), config.ErrClone) })
				c.Stop(3)
				mustBeRefused(c, original, "after the move")
			})
		})
	}
}

// An image takes copies while the original is cut off, and is deleted. The original has not
// restarted, and still status counts on it only for what it has.
func TestStoresAreComparedAfterACloneAnswered(t *testing.T) {
	for _, nat := range [][]honeyant.NodeID{nil, {3}} {
		t.Run(fmt.Sprint("nat=", nat), func(t *testing.T) {
			sim.Run(t, sim.Options{NAT: nat}, func(c *sim.Cluster) {
				ctx, original := c.TB.Context(), c.Host(3)
				clone := original.Clone(original.Image())
				c.World.Isolate(3)
				c.World.Cut(3, clone.Link())
				c.Eventually("the image to start", time.Minute, func() bool { return clone.TryStart() == nil })
				c.Eventually("the image to count", time.Minute, func() bool {
					var s api.Status
					return clone.Command("status", nil, &s) == nil && s.CanLose == 1
				})
				data := bytes.Repeat([]byte("honey"), 20_000)
				for i := range 8 {
					if err := (sim.Files{Host: clone}).Create(ctx, fmt.Sprint("f", i), data); err != nil {
						c.TB.Fatal(err)
					}
				}
				clone.Delete()
				c.Heal()
				sim.Sleep(4 * time.Second) // until its death can be known
				c.Eventually("a spare machine", 2*time.Minute, func() bool {
					_, s := c.LeaderStatus()
					return s.CanLose == 1
				})
				for _, victim := range []honeyant.NodeID{1, 2} {
					c.PowerOff(victim)
					for i := range 8 {
						got, err := sim.Files{Host: c.Host(3 - victim)}.Get(ctx, fmt.Sprint("f", i))
						if err != nil || !bytes.Equal(got, data) {
							c.TB.Fatalf("without %v, f%d has %d bytes: %v", victim, i, len(got), err)
						}
					}
					c.Start(victim)
					c.Settle()
				}
			})
		})
	}
}

func TestCloneBecomesANewMember(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		original := c.Host(2)
		c.Stop(2)
		c.Advertise(2, original.Addr)
		c.Start(2)
		clone := original.Clone(original.Image())
		mustBeRefused(c, clone, "beside the original")
		clone.JoinAnew()
		atHome(c)
		if err := config.RefusedAsClone(clone.Dir()); err != nil || clone.ID != 4 {
			c.TB.Errorf("it is %v: %v", clone.ID, err)
		}
	})
}

func TestCopiedStoreIsListedTwice(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		c.Stop(2)
		cfg, err := config.Load(c.Host(2).Dir())
		if err != nil {
			c.TB.Fatal(err)
		}
		c.Host(2).CopyStore()
		first := cfg.Stores[0]
		cfg.Stores = append(cfg.Stores, config.Store{Path: sim.CopiedStore, Capacity: first.Capacity})
		if err := config.Write(c.Host(2).Dir(), cfg); err != nil {
			c.TB.Fatal(err)
		}
		c.Start(2)
		c.Settle()
		sim.Sleep(time.Second) // the leader may have dialled too early, and then backs off
		_, s := c.LeaderStatus()
		if !slices.ContainsFunc(s.Findings, func(f api.Finding) bool {
			return f.Key == "store-clone/n2" && strings.Contains(f.Cause, first.Path+" is also in "+sim.CopiedStore)
		}) {
			c.TB.Errorf("status says %+v", s.Findings)
		}
	})
}

// The leader of two machines needs no vote, so a copy of it always hears a leader: itself.
func TestCloneOfTheOnlyVoterStops(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 2}, func(c *sim.Cluster) {
		original := c.Leader()
		clone := original.Clone(original.Image())
		startUnseen(c, clone)
		n := clone.Node()
		sim.Sleep(30 * time.Second)
		c.Heal()
		c.Eventually("the image to stop", time.Minute, func() bool { return errors.Is(n.Fault(), config.ErrClone) })
		clone.Delete()
		if err := (sim.Files{Host: c.Host(3 - original.ID)}).Create(c.TB.Context(), "f", nil); err != nil {
			c.TB.Error(err)
		}
	})
}

func TestTheOnlyVoterIsRefusedAfterItsMove(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 2}, func(c *sim.Cluster) {
		old := c.Leader()
		other := c.Host(3 - old.ID)
		c.PowerOff(old.ID)
		moved := old.Clone(old.Image())
		c.Eventually("the image to start", time.Minute, func() bool { return moved.TryStart() == nil })
		c.Eventually("the new address", time.Minute, func() bool {
			n, _ := other.Node().Map().Node(old.ID)
			return n.Address == moved.Addr
		})
		mustBeRefused(c, old, "after the move")
	})
}
