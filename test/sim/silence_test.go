package sim_test

import (
	"context"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/sim"
)

// A machine is called down after ten seconds of silence, but status does not count on it for so
// long.
func TestSilentMachineIsNotCountedOn(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		fill(c, 1, "f", 1, 100_000)
		sim.Sleep(5 * time.Second)
		if s := status(c); s.CanLose != 1 {
			t.Fatalf("may lose %d: %q", s.CanLose, s.Summary)
		}
		victim := c.Leader().ID%3 + 1
		c.PowerOff(victim)
		sim.Sleep(4 * time.Second)
		if s := status(c); s.CanLose != 0 || s.Health != "degraded" || !says(s, " has been silent for ") {
			t.Errorf("may lose %d: %q", s.CanLose, s.Summary)
		}
	})
}

// Promise 4 holds for a whole save: who has waited for a new leader does not then wait for the dead
// one's store.
func TestWritesAvoidTheStoreOfADeadLeader(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		dead := c.Leader().ID
		writer := c.Host(dead%3 + 1)
		copiesAtFsync(c, writer, "before")
		c.PowerOff(dead)
		if err := (sim.Files{Host: writer}).Put(context.Background(), "empty", nil); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		for _, name := range []string{"a", "b", "c", "d", "e", "f", "g", "h"} {
			if copies := copiesAtFsync(c, writer, name); copies != 2 {
				t.Errorf("%s has %d copies", name, copies)
			}
		}
		if took := time.Since(began); took > time.Second {
			t.Errorf("the writes after the election took %v", took)
		}
	})
}
