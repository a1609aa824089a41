package namespaces_test

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

func ip(args string) error { return localcluster.Run("ip", strings.Fields(args)...) }

// addresses tells where the colony believes its machines to be, by name.
func (c *colony) addresses(ask *machine) map[string]string {
	s, _ := ask.Status()
	list := map[string]string{}
	for _, n := range s.Nodes {
		list[n.Name] = n.Address
	}
	return list
}

// settled waits until all machines are up at their addresses.
func (c *colony) settled(ask *machine, limit time.Duration) {
	c.t.Helper()
	defer func() {
		if c.t.Failed() {
			c.t.Logf("%s knows %v", ask.Name, c.addresses(ask))
		}
	}()
	c.Until(limit, "all machines at their addresses", func() bool {
		s, err := ask.Status()
		right := 0
		for _, n := range s.Nodes {
			for _, m := range c.Machines {
				if n.Name == m.Name && n.State == "up" && n.Address == m.Address {
					right++
				}
			}
		}
		return err == nil && right == len(c.Machines)
	})
}

// TestDockerComes: somebody installs Docker, so that each machine has the same private address on a
// bridge of its own, and restarts the machines one by one. All stay where they were.
func TestDockerComes(t *testing.T) {
	c := newColony(t, plan{found: true})
	for _, m := range c.Machines {
		ns := m.Namespace()
		check(t, ip("-n "+ns+" link add docker0 type bridge"))
		check(t, ip("-n "+ns+" addr add 172.17.0.1/16 dev docker0"))
		check(t, ip("-n "+ns+" link set docker0 up"))
	}
	for i := len(c.Machines) - 1; i >= 0; i-- {
		c.Machines[i].Stop()
		c.Machines[i].Start()
		c.settled(c.Machines[i], 30*time.Second)
	}
	c.healthy(c.Machines[0], 60*time.Second)
}

// TestAddressChanges: a machine gets another address while it runs, as from DHCP. The colony finds
// it there.
func TestAddressChanges(t *testing.T) {
	c := newColony(t, plan{found: true})
	m := c.Machines[2]
	ns := m.Namespace()
	check(t, ip("-n "+ns+" addr del "+strings.TrimSuffix(m.Address, ":7268")+"/24 dev eth0")) // first: others of its network would go with it
	check(t, ip("-n "+ns+" addr add 203.0.113.77/24 dev eth0"))
	m.Address = "203.0.113.77:7268"
	for _, ask := range c.Machines {
		c.settled(ask, 90*time.Second)
	}
	c.healthy(c.Machines[0], 60*time.Second)
}
