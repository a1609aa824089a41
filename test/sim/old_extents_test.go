package sim_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/test/sim"
)

// Healing recalls no lease, so a machine may know only replicas whose machines have died since. It
// must ask for the new ones soon, and not wait for the dead as for a slow disk.
func TestReadAfterAllKnownReplicasDied(t *testing.T) {
	tune := func(c *config.Config) {
		onlyMounts("n1", "n2", "n3")(c)
		c.OutAfter, c.Cache = 30*time.Second, config.NoCapacity
	}
	sim.Run(t, sim.Options{Nodes: 5, Tune: tune}, func(c *sim.Cluster) {
		made := fill(c, 5, "f", 12, 300_000)
		for _, id := range []honeyant.NodeID{2, 3} {
			c.PowerOff(id)
			sim.Sleep(2 * time.Minute)
		}
		for name, want := range made {
			began := time.Now()
			got, err := sim.Files{Host: c.Host(5)}.Get(c.TB.Context(), name)
			if took := time.Since(began); err != nil || !bytes.Equal(got, want) || took >= 5*time.Second {
				t.Errorf("%s: %d bytes after %v: %v", name, len(got), took, err)
			}
		}
	})
}
