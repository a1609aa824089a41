package sim_test

import (
	"errors"
	"math"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/test/sim"
)

// A leader that nobody can reach does not give a healthy machine's lock to its own programs.
func TestUnreachableLeaderEndsNoSession(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		lock := lockable(c)
		leader := c.Leader().ID
		if err := lock(leader%3 + 1); err != nil {
			t.Fatal(err)
		}
		c.BreakPort(leader, sim.PortClosed)
		for began := time.Now(); time.Since(began) < 30*time.Second; sim.Sleep(50 * time.Millisecond) {
			if err := lock(leader); !errors.Is(err, honeyant.Conflict) {
				t.Fatalf("%v after the port closed: %v", time.Since(began), err)
			}
		}
	})
}

// When the leader's port opens again, the machines reconnect one by one. The first one's return
// does not cost the last one its lock.
func TestReopenedPortEndsNoSession(t *testing.T) {
	for _, closed := range []time.Duration{2500 * time.Millisecond, 3 * time.Second, 3500 * time.Millisecond} {
		t.Run(closed.String(), func(t *testing.T) {
			sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
				lock := lockable(c)
				leader := c.Leader().ID
				holder, first := leader%3+1, (leader+1)%3+1
				if err := lock(holder); err != nil {
					c.TB.Fatal(err)
				}
				contend := func(span time.Duration) {
					for began := time.Now(); time.Since(began) < span; sim.Sleep(50 * time.Millisecond) {
						if err := lock(leader); !errors.Is(err, honeyant.Conflict) {
							c.TB.Fatalf("the leader asks for the lock: %v", err)
						}
					}
				}
				c.BreakPort(leader, sim.PortClosed)
				contend(closed)
				c.Heal()
				c.World.Cut(holder, leader)
				c.World.Break(first, leader) // it dials again at once
				contend(2 * time.Second)
				c.Heal()
				c.World.Break(holder, leader)
				contend(10 * time.Second)
			})
		})
	}
}

// lockable makes a file that all machines know, and returns a function that tries to lock it.
func lockable(c *sim.Cluster) func(honeyant.NodeID) error {
	ctx := c.TB.Context()
	fill(c, 1, "f", 1, 10)
	var ino honeyant.Ino
	for _, h := range c.Hosts() {
		attr, err := sim.Files{Host: h}.Stat(ctx, "f0")
		if err != nil {
			c.TB.Fatal(err)
		}
		ino = attr.Ino
	}
	return func(id honeyant.NodeID) error {
		return c.Host(id).Volume().SetLock(ctx, ino, filelock.Lock{Kind: filelock.Posix, Write: true, Owner: uint64(id), End: math.MaxInt64}, false)
	}
}
