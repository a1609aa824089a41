package namespaces_test

import (
	"testing"
	"time"
)

// addresses tells where the colony believes its machines to be, by name.
func (c *colony) addresses(ask *machine) map[string]string {
	s, _ := ask.status()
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
			c.t.Logf("%s knows %v", ask.name, c.addresses(ask))
		}
	}()
	c.until(limit, "all machines at their addresses", func() bool {
		s, err := ask.status()
		right := 0
		for _, n := range s.Nodes {
			for _, m := range c.machines {
				if n.Name == m.name && n.State == "up" && n.Address == m.address()+":7268" {
					right++
				}
			}
		}
		return err == nil && right == len(c.machines)
	})
}

// TestDockerComes: somebody installs Docker, so that each machine has the same private address on a
// bridge of its own, and restarts the machines one by one. All stay where they were.
func TestDockerComes(t *testing.T) {
	c := newColony(t, plan{found: true})
	for i := range c.machines {
		ns := c.net.namespace(i)
		check(t, ip("-n "+ns+" link add docker0 type bridge"))
		check(t, ip("-n "+ns+" addr add 172.17.0.1/16 dev docker0"))
		check(t, ip("-n "+ns+" link set docker0 up"))
	}
	for i := len(c.machines) - 1; i >= 0; i-- {
		c.machines[i].stop()
		c.machines[i].start()
		c.settled(c.machines[i], 30*time.Second)
	}
	c.healthy(c.machines[0], 60*time.Second)
}

// TestAddressChanges: a machine gets another address while it runs, as from DHCP. The colony finds
// it there.
func TestAddressChanges(t *testing.T) {
	c := newColony(t, plan{found: true})
	m := c.machines[2]
	ns := c.net.namespace(m.index)
	check(t, ip("-n "+ns+" addr del "+m.address()+"/24 dev eth0")) // first: others of its network would go with it
	check(t, ip("-n "+ns+" addr add 203.0.113.77/24 dev eth0"))
	m.moved = "203.0.113.77"
	for _, ask := range c.machines {
		c.settled(ask, 90*time.Second)
	}
	c.healthy(c.machines[0], 60*time.Second)
}
