package daemon

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/rpc"
)

// methodDistance asks a node for its round trips to others. The request is a JSON list of nodes,
// and the reply is their roundTrips in JSON. With an empty list it serves as the echo.
const methodDistance = cluster.MethodFree + 12

const (
	echoes   = 3               // the quickest counts, since load delays only some
	echoWait = 3 * time.Second // for all of them
)

// roundTrips holds the times from one node to those that answer it.
type roundTrips map[honeyant.NodeID]time.Duration

// distances measures round trips between nodes, over the connections that exist.
type distances struct {
	self    honeyant.NodeID
	control rpc.Caller
}

func (d *distances) serve(ctx context.Context, peer honeyant.NodeID, _ rpc.Method, raw []byte) ([]byte, error) {
	var to []honeyant.NodeID
	if err := json.Unmarshal(raw, &to); err != nil {
		return nil, honeyant.E("node.Distance", honeyant.Invalid, peer.String(), err)
	}
	return json.Marshal(d.measure(ctx, to))
}

func (d *distances) measure(ctx context.Context, to []honeyant.NodeID) roundTrips {
	ctx, cancel := context.WithTimeout(ctx, echoWait)
	defer cancel()
	times := roundTrips{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, id := range to {
		all.Go(func() {
			if took, ok := d.echo(ctx, id); ok {
				mu.Lock()
				defer mu.Unlock()
				times[id] = took
			}
		})
	}
	all.Wait()
	return times
}

func (d *distances) echo(ctx context.Context, id honeyant.NodeID) (quickest time.Duration, ok bool) {
	if id == d.self {
		return 0, true
	}
	for range echoes {
		began := time.Now()
		if _, err := d.control.Call(ctx, id, methodDistance, []byte("[]")); err != nil {
			break
		}
		if took := time.Since(began); !ok || took < quickest {
			quickest, ok = took, true
		}
	}
	return quickest, ok
}

// from returns the round trips from a node to others, or nil if it does not tell them.
func (d *distances) from(ctx context.Context, id honeyant.NodeID, to []honeyant.NodeID) (times roundTrips) {
	if id == d.self {
		return d.measure(ctx, to)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*echoWait)
	defer cancel()
	raw, err := json.Marshal(to)
	if err == nil {
		raw, err = d.control.Call(ctx, id, methodDistance, raw)
	}
	if err != nil || json.Unmarshal(raw, &times) != nil {
		return nil
	}
	return times
}
