package sim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/sim"
)

func TestDfCountsNoReserveAsUsed(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		const written, slack = 8 << 20, 1 << 20
		for _, want := range []uint64{0, written} {
			sim.Sleep(10 * time.Second)
			s, err := c.Host(1).Volume().StatFS(c.TB.Context())
			if used := s.TotalBytes - s.FreeBytes; err != nil || used < want || used > want+slack || s.AvailBytes >= s.FreeBytes {
				t.Errorf("%d bytes are written, and %d used: %+v, %v", want, used, s, err)
			}
			fill(c, 1, fmt.Sprint("a", want), 1, written)
		}
	})
}
