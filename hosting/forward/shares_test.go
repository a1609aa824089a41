package forward_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/hosting/forward"
)

func TestOneServiceCannotTakeAllConnections(t *testing.T) {
	fromBoth(t, func(c *colony, from int) {
		other := forward.Route{Path: "/cache", Port: 6379}
		c.define(route, other)
		c.run(1, echo)
		c.machines[1].Offer(other, time.Hour)
		c.listen(1, other.Port, echo)
		for range most + 1200 { // more than may wait
			_, err := c.machines[from].Connect(c.Context(), "127.0.0.7:16379")
			c.must(err)
		}
		time.Sleep(time.Second)
		for range most / 8 {
			c.echoes(c.connect(from))
		}
		for range 2 { // full is not down
			c.isReset(c.connect(3), 30*time.Second, 30*time.Second)
		}
	})
}

func TestNobodyWaitsForAServiceThatIsDown(t *testing.T) {
	fromBoth(t, func(c *colony, from int) {
		c.isReset(c.connect(from), 30*time.Second, 30*time.Second)
		for range 5 {
			c.isReset(c.connect(from), 0, time.Second/2)
			time.Sleep(40 * time.Second)
		}
		c.run(1, echo)
		c.echoes(c.connect(from))
		c.machines[1].Offer(route, 0)
		c.isReset(c.connect(from), 30*time.Second, 30*time.Second) // as in a fail-over
	})
}
