package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

// errDown ends the wait for a store whose node went down during a write. Without that, a write that
// begins just before the map learns of a hung disk would still wait for all of Patience (P4).
var errDown = errors.New("its node went down")

// untilDown returns a context that ends with errDown once the node of one of the stores is no
// longer up. A write that takes less than Silence never looks at the map again.
func (w *writing) untilDown(ctx context.Context, stores ...honeyant.StoreID) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	c, began := w.c, w.began // a stopped timer lingers, and must not keep w's data in memory
	watch := time.AfterFunc(c.o.Silence, func() {
		for !slices.ContainsFunc(stores, func(id honeyant.StoreID) bool { return c.wentDown(began, id) }) {
			select {
			case <-ctx.Done():
				return
			case <-time.After(c.o.Silence / 4):
			}
		}
		cancel(errDown)
	})
	return ctx, func() { watch.Stop(); cancel(nil) }
}

// wentDown reports whether a store's node was up in the map began, and is not now.
func (c *Client) wentDown(began *honeyant.Map, id honeyant.StoreID) bool {
	up := func(m *honeyant.Map) bool {
		s, _ := m.Store(id)
		n, _ := m.Node(s.Node)
		return n.State == honeyant.NodeUp
	}
	return up(began) && !up(c.o.Map())
}

// remote sends the chunk through a chain. If one node goes down, the others are tried again.
func (w *writing) remote(ctx context.Context, chain []hop) []outcome {
	stores := make([]honeyant.StoreID, len(chain))
	for i, h := range chain {
		stores[i] = h.store
	}
	ctx, stop := w.untilDown(ctx, stores...)
	defer stop()
	all := w.c.putChain(ctx, &w.r, chain, &memorySource{data: w.data, crcs: w.crcs})
	for i, o := range all {
		switch {
		case o.err == nil || context.Cause(ctx) != errDown:
		case w.c.wentDown(w.began, o.store):
			all[i].err = unavailable("replica.Put", chain[i].node, errDown)
		default:
			all[i].err = unknown()
		}
	}
	return all
}
