package sim

import (
	"context"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
)

// SetRoundTrip puts two nodes the given round trip apart, until Heal. Unlike World.Delay, it also
// charges each new connection for the handshakes of TCP and TLS.
func (c *Cluster) SetRoundTrip(a, b honeyant.NodeID, d time.Duration) {
	for _, way := range [][2]honeyant.NodeID{{a, b}, {b, a}} {
		c.World.Delay(way[0], way[1], d/2)
		c.distances.roundTrips.Store(way, d)
	}
}

type distances struct{ roundTrips sync.Map }

func (d *distances) handshake(ctx context.Context, from, to honeyant.NodeID) error {
	if trip, far := d.roundTrips.Load([2]honeyant.NodeID{from, to}); far {
		if err := wait.For(ctx, 2*trip.(time.Duration)); err != nil {
			return honeyant.E("sim.Dial", honeyant.Unavailable, to.String(), err)
		}
	}
	return nil
}
