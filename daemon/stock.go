package daemon

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/wait"
)

// The pause between two questions of await doubles from stockFirst to stockMost.
const (
	stockFirst = 50 * time.Millisecond
	stockMost  = 3 * time.Second
)

// inventoryClient asks the leader for an inventory of this node's stores.
type inventoryClient struct {
	known func() *honeyant.Map // this node's newest map
	usage func() []cluster.StoreUsage
	ask   func(ctx context.Context, name string, params, result any) error
}

// await has the leader compare this node's stores with the metadata, and waits for that. A
// disk may have been rolled back, and its missing replicas count as copies until then.
func (s *inventoryClient) await(ctx context.Context) bool {
	began := time.Now()
	for pause := stockFirst; !s.stocked(ctx, began); pause = wait.Next(pause, stockFirst, stockMost) {
		if wait.For(ctx, pause) != nil {
			return false
		}
	}
	return true
}

func (s *inventoryClient) stocked(ctx context.Context, since time.Time) bool {
	req, m := handlers.StockRequest{Age: time.Since(since)}, s.known()
	for _, u := range s.usage() {
		if store, _ := m.Store(u.ID); store.State == honeyant.StoreRemoved {
			continue // it was given up, and its disk came back while the daemon ran
		}
		if !m.StoreUp(u.ID) {
			return false // an inventory would skip it
		}
		req.Stores = append(req.Stores, u.ID)
	}
	if len(req.Stores) == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, stockMost)
	defer cancel()
	var reply handlers.StockReply
	err := handlers.StockMethod.Call(ctx, s.ask, req, &reply)
	return err == nil && !reply.Pending
}
