// This file decides whether a container may be replaced to close its ports. One with data outside
// its volumes is not; the packet filter closes its ports instead.

package supervisor

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
)

// published returns the ports that are to stay as the project's files have them.
func (l *launch) published(ctx context.Context, named spec.Opening) (spec.Opening, error) {
	bound, err := l.project().OuterPorts(ctx)
	if err != nil || !slices.ContainsFunc(bound.Ranges(), func(r spec.PortRange) bool { return !named.Covers(r) }) {
		return named, err
	}
	r, err := l.Load(ctx)
	if err != nil {
		return named, err
	}
	ctx, cancel := context.WithTimeout(ctx, rescueDeadline)
	defer cancel()
	layers, err := l.protect(l.project(), r).Layers(ctx)
	if err != nil || len(layers) == 0 {
		return named, err
	}
	l.Say("its containers have data outside their volumes, so they stay, and a firewall rule closes their ports")
	return named.With(bound), nil
}
