package sim_test

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/sim"
)

// Promise 4 has no room for a second wait for the same machine.
func TestReadsDoNotWaitForADeadLeaderAgain(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		ctx, leader := context.Background(), c.Leader().ID
		mountAll(c)
		setPolicy(c, "/", "copies=3")
		data := bytes.Repeat([]byte("row"), 50_000)
		for i := range 5 {
			mustAll(c, sim.Files{Host: c.Host(leader)}.Put(ctx, fmt.Sprint(i), data))
		}
		sim.Sleep(2 * time.Second)
		c.PowerOff(leader)
		reader := sim.Files{Host: c.Host(4)}
		_, err := reader.Stat(ctx, "0")
		mustAll(c, err)
		began := time.Now()
		for i := range 5 {
			if got, err := reader.Get(ctx, fmt.Sprint(i)); err != nil || !bytes.Equal(got, data) {
				t.Fatalf("file %d has %d bytes: %v", i, len(got), err)
			}
		}
		if took := time.Since(began); took >= time.Second {
			t.Errorf("after the election, the reads took %v", took)
		}
	})
}
