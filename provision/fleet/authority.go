// This file compares the gateways' acme_ca, since one without it would order from a public
// authority. Up copies no configuration between machines, because it would run there as root.

package fleet

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/dist"
)

// compareAuthorities warns of each such gateway.
func (c *consent) compareAuthorities(ctx context.Context) {
	servesSites := func(h *host) bool { return slices.Contains(h.allow, "sites") }
	if !slices.ContainsFunc(c.hosts, servesSites) {
		return
	}
	own := make([]bool, len(c.hosts))
	c.each(func(h *host) error {
		said, _ := h.doGateway(ctx, "authority", dist.GatewayConfig) // it is only for advice
		own[slices.Index(c.hosts, h)] = said != ""
		return nil
	})
	first := slices.Index(own, true)
	for i, h := range c.hosts {
		if first >= 0 && !own[i] && h.err == nil && servesSites(h) {
			c.say(h, "WARNING: %s has acme_ca in %s, but this machine does not, so it asks a public authority. Copy those options to it, and run there: honeyant gateway reload",
				c.hosts[first].name, dist.GatewayConfig)
		}
	}
}
