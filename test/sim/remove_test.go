package sim_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/test/sim"
)

// While one of three voters is down, the removal of another is refused: it is locked out at once,
// and the one that is left could not even commit that there are fewer voters now (rule 31).
func TestRemoveKeepsTheQuorum(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 3}, func(c *sim.Cluster) {
		made := fill(c, 1, "f", 3, 100_000)
		leader := c.Leader()
		down, other := leader.ID%3+1, (leader.ID+1)%3+1
		c.PowerOff(down)
		sim.Sleep(15 * time.Second)
		err := leader.Command("node.remove", api.RemoveRequest{Node: other.String(), Force: true}, nil)
		if !errors.Is(err, honeyant.Conflict) {
			t.Errorf("the removal of %v while %v is down: %v", other, down, err)
		}
		sim.Sleep(15 * time.Second)
		same(c, leader.ID, made)
		if err := leader.Command("node.remove", api.RemoveRequest{Node: down.String(), Force: true}, nil); err != nil {
			t.Errorf("the removal of the one that is down: %v", err)
		}
		sim.Sleep(15 * time.Second)
		same(c, leader.ID, made)
	})
}

// A third machine joins, so that all three are to vote, and one of them is removed just then. It
// must not get a vote any more: it is locked out, and the others would be no majority.
func TestRemoveWhileVotersChange(t *testing.T) {
	for i := range 12 {
		if testing.Short() && i%4 != 2 {
			continue
		}
		sim.Run(t, sim.Options{Nodes: 2}, func(c *sim.Cluster) {
			made := fill(c, 1, "f", 3, 100_000)
			other := 3 - c.Leader().ID
			c.Join()
			sim.Sleep(time.Duration(i) * 250 * time.Millisecond)
			c.Eventually("the machine is removed or may not be", time.Minute, func() bool {
				err := c.Leader().Command("node.remove", api.RemoveRequest{Node: other.String(), Force: true}, nil)
				return err == nil || errors.Is(err, honeyant.Conflict)
			})
			sim.Sleep(10 * time.Second)
			same(c, c.Leader().ID, made)
			fill(c, c.Leader().ID, "g", 1, 100_000)
		})
	}
}

func TestAMachineLearnsThatItWasRemovedWhileOff(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 3, Seed: 1}, func(c *sim.Cluster) {
		c.PowerOff(1)
		sim.Sleep(15 * time.Second)
		if err := c.Leader().Command("node.remove", api.RemoveRequest{Node: "n1"}, nil); err != nil {
			t.Fatal(err)
		}
		sim.Sleep(5 * time.Second) // until all refuse it, it could still get the new map
		h := c.Start(1)
		c.Eventually("it stops", 10*time.Second, func() bool { return h.Node().Fault() != nil })
		if err := h.Node().Fault(); !errors.Is(err, config.ErrRemoved) || !daemon.Lasting(err) || !config.WasRemoved(h.Dir()) {
			t.Errorf("it stops with %v", err)
		}
		c.Stop(1)
		if m, err := cluster.LoadMap(config.Layout(h.Dir()).MapFile()); err != nil || m.Nodes[0].State == honeyant.NodeRemoved {
			t.Fatalf("it has learnt that from a map: %v", err)
		}

		// Silence is no answer.
		c.PowerOff(2, 3)
		c.Start(1)
		sim.Sleep(30 * time.Second)
		if err := h.Node().Fault(); err != nil || config.WasRemoved(h.Dir()) {
			t.Errorf("while nobody answers: %v", err)
		}
	})
}

// The owner has removed a dead machine in order to upgrade, and it returns with this program.
func TestAMachineOfAnOlderColonyLearnsThatItWasRemoved(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 3, Seed: 1}, func(c *sim.Cluster) {
		c.PowerOff(1)
		sim.Sleep(15 * time.Second)
		succeed(c, c.Leader().Command("node.remove", api.RemoveRequest{Node: "n1"}, nil))
		sim.Sleep(5 * time.Second)
		h := c.Host(1)
		file := config.Layout(h.Dir()).MapFile()
		m, err := cluster.LoadMap(file)
		succeed(c, err)
		m.FeatureLevel = 7
		succeed(c, cluster.SaveMap(file, m))
		if err := h.TryStart(); !errors.Is(err, config.ErrRemoved) || !config.WasRemoved(h.Dir()) {
			t.Errorf("it stops with %v", err)
		}
	})
}

// The only voter hands over to its mirror.
func TestTheLeaderOfTwoIsRemoved(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 2, Seed: 1}, func(c *sim.Cluster) {
		made := fill(c, 1, "f", 3, 100_000)
		c.Settle()
		c.Eventually("it is removed", time.Minute, func() bool {
			return c.Host(2).Command("node.remove", api.RemoveRequest{Node: "n1"}, nil) == nil
		})
		c.PowerOff(1)
		sim.Sleep(15 * time.Second)
		same(c, 2, made)
		fill(c, 2, "g", 1, 100_000)
	})
}

func TestARemovedMachinesTokensEnd(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		makers := func() map[string]int {
			var list []api.TokenStatus
			succeed(c, c.Host(2).Command("token.ls", nil, &list))
			count := map[string]int{}
			for _, token := range list {
				count[token.Maker]++
			}
			return count
		}
		succeed(c, keeperOn(c, 3).Save(c.TB.Context()))
		succeed(c, c.Host(4).Command("token.create", api.TokenRequest{}, nil))
		held := map[string]string{"users/anna": "S3 keys, and", "passwords/db": "databases", "links/1": "links to", "later/1": "under later"}
		for key := range held {
			succeed(c, c.Host(2).Command("registry.put", map[string]any{"key": key, "value": []byte("{}")}, nil))
		}
		before := makers()
		c.PowerOff(4)
		var r api.RemoveReply
		succeed(c, c.Host(2).Command("node.remove", api.RemoveRequest{Node: "n4"}, &r))
		if after := makers(); before["n4"] != 1 || before[""] != 0 || after["n4"] != 0 || after["n1"] != before["n1"] || len(r.Revoked) != 1 {
			t.Errorf("tokens by maker: %v, then %v; revoked %q", before, after, r.Revoked)
		}
		for key, want := range held {
			if advice := fmt.Sprint(r.Replace); !strings.Contains(advice, want) || strings.Contains(advice, "DNS") {
				t.Errorf("%s: %s", key, advice)
			}
		}
		if advice := fmt.Sprint(r.Replace); !strings.Contains(advice, "users on n3.") || strings.Contains(advice, "bucket") {
			t.Error(advice)
		}
	})
}
