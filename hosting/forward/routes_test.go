package forward_test

import (
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant/hosting/forward"
)

func TestARefreshNeedsNoHeartbeat(t *testing.T) {
	withColony(t, func(c *colony) {
		m := c.machines[1]
		want := func(when, address string) {
			synctest.Wait()
			if got, err := m.Address(route); got != address || err != nil {
				c.Fatalf("%s: %q, %v", when, got, err)
			}
		}
		c.routes.Store(new([]forward.Listing))
		m.Hear(0)
		want("the pause", "")
		c.routes.Store(&[]forward.Listing{{Route: route}})
		m.Refresh()
		want("its end", address)
		c.routes.Store(new([]forward.Listing))
		m.Hear(0)
		want("a removal before the next heartbeat", "")
	})
}
