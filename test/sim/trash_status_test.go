package sim_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/test/sim"
)

func TestStatusNamesTheTrashThatFillsTheStores(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 1, Capacity: 64 << 20}, func(c *sim.Cluster) {
		const advice = "honeyant trash empty"
		awaitTrash(c)
		change(t, c, alerts.SetRequest{Set: []string{"disk=60%"}}) // at the usual 90 %, the trash gives way
		made := fill(c, 1, "f", 20, 2<<20)
		sim.Sleep(2 * time.Minute)
		if s := status(c); !says(s, "full") || says(s, advice) {
			t.Errorf("with an empty trash: %q", s.Summary)
		}
		for name := range made {
			mustAll(c, sim.Files{Host: c.Host(1)}.Remove(c.TB.Context(), name))
		}
		sim.Sleep(time.Minute)
		if s := status(c); !says(s, advice) {
			t.Errorf("with %+v: %q", s.Bytes, s.Summary)
		}
	})
}
