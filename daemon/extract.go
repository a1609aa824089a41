package daemon

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/daemon/extract"
	"github.com/honeyant/honeyant/internal/syncx"
)

// newPointServer returns what serves `backup extract`.
func (n builder) newPointServer() *extract.Server {
	names := func(ctx context.Context) (map[string]honeyant.StoreID, error) {
		configs, err := buckets.Load(ctx, n.doer)
		ids := map[string]honeyant.StoreID{}
		for _, c := range configs {
			ids[c.Name] = c.Store
		}
		return ids, err
	}
	return &extract.Server{Self: n.identity.Self(), Map: n.agent.Map, Meta: n.doer, Chunks: n.chunks, Buckets: names, Reading: syncx.New(1)}
}
