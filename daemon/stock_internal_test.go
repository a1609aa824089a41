package daemon

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/handlers"
)

func TestStockIsAskedForUntilItIsTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		s := &inventoryClient{known: always(colonyOf("s", "sd")), usage: always([]cluster.StoreUsage{{ID: 1}})}
		s.ask = func(_ context.Context, _ string, params, result any) error {
			if req := params.(handlers.StockRequest); req.Age > time.Since(began) || !slices.Equal(req.Stores, []honeyant.StoreID{1}) {
				t.Errorf("it asks for %+v", req)
			}
			result.(*handlers.StockReply).Pending = time.Since(began) < time.Minute
			return nil
		}
		if !s.await(t.Context()) || time.Since(began) < time.Minute || time.Since(began) > time.Minute+2*stockMost {
			t.Errorf("done after %v", time.Since(began))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if s.usage = always([]cluster.StoreUsage{{ID: 2}}); s.await(ctx) {
			t.Error("a store that is down counts as compared")
		}
	})
}

func TestARemovedStoreIsNotAwaited(t *testing.T) {
	m := colonyOf("s", "s")
	m.Stores[1].State = honeyant.StoreRemoved
	s := &inventoryClient{known: always(m), usage: always([]cluster.StoreUsage{{ID: m.Stores[1].ID}})}
	if !s.stocked(t.Context(), time.Now()) {
		t.Error("the machine stays in doubt until its next start")
	}
}
