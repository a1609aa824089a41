package clustertest_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/clustertest"
	"github.com/honeyant/honeyant/internal/util/faultpoint"
	"github.com/honeyant/honeyant/internal/util/faultpoint/faulttest"
)

// Each fault point strikes by itself, and files stay linearizable.
func TestEachFaultPoint(t *testing.T) {
	for _, p := range faultpoint.Points {
		t.Run(p.String(), func(t *testing.T) {
			clustertest.Run(t, clustertest.Options{}, func(c *clustertest.Cluster) {
				useRegisters(c, func() {
					defer faulttest.On(c.TB, c.Seed, p)()
					_, before := p.Counts()
					for range 20 {
						restartOne(c) // pools are made at the start
						clustertest.Sleep(10 * time.Second)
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
	faulttest.MustReach(t)
	clustertest.Run(t, clustertest.Options{}, func(c *clustertest.Cluster) {
		points := faulttest.Random(c.Seed)
		c.TB.Logf("fault points: %v", points)
		useRegisters(c, func() {
			defer faulttest.On(c.TB, c.Seed, points...)()
			restartOne(c)
			trouble(c, 8)
		})
	})
}

func restartOne(c *clustertest.Cluster) {
	id := c.Hosts()[c.Rand.IntN(len(c.Hosts()))].ID
	c.Kill(id)
	c.Start(id)
}
