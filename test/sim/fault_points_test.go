package sim_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/failpoint"
	"github.com/honeyant/honeyant/internal/failpoint/failpointtest"
	"github.com/honeyant/honeyant/test/sim"
)

// Each fault point strikes by itself, and files stay linearizable.
func TestEachFaultPoint(t *testing.T) {
	for _, p := range failpoint.Points {
		t.Run(p.String(), func(t *testing.T) {
			sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
				useRegisters(c, func() {
					defer failpointtest.On(c.TB, c.Seed, p)()
					_, before := p.Counts()
					for range 20 {
						restartOne(c) // pools are made at the start
						sim.Sleep(10 * time.Second)
						if _, struck := p.Counts(); struck > before {
							return
						}
					}
					c.TB.Errorf("the fault point %q never struck", p)
				})
			})
		})
	}
}

// Files stay linearizable under a random set of fault points, while machines die and links are cut.
func TestFaultPointsInTrouble(t *testing.T) {
	failpointtest.MustReach(t)
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		points := failpointtest.Random(c.Seed)
		c.TB.Logf("fault points: %v", points)
		useRegisters(c, func() {
			defer failpointtest.On(c.TB, c.Seed, points...)()
			restartOne(c)
			trouble(c, 8)
		})
	})
}

func restartOne(c *sim.Cluster) {
	id := c.Hosts()[c.Rand.IntN(len(c.Hosts()))].ID
	c.Kill(id)
	c.Start(id)
}
