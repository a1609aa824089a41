package daemon

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
)

// everyoneDeadline bounds the wait for the other machines' answers.
const everyoneDeadline = 3 * time.Second

// askEveryone calls a method that answers JSON on all machines of a map, and own on this one. It
// returns the answers by ID, without those of machines that are down. It needs no leader.
func askEveryone[T any](ctx context.Context, self honeyant.NodeID, m *honeyant.Map, control rpc.Caller, method rpc.Method, own rpc.Handler) map[string]T {
	ctx, cancel := context.WithTimeout(ctx, everyoneDeadline)
	defer cancel()
	all := map[string]T{}
	if m == nil {
		return all
	}
	var mu sync.Mutex // guards all
	var asked sync.WaitGroup
	for _, one := range m.Nodes {
		if one.State == honeyant.NodeRemoved || one.State == honeyant.NodeOut {
			continue
		}
		asked.Go(func() {
			var said T
			answer, err := []byte(nil), error(nil)
			if one.ID == self {
				answer, err = own(ctx, one.ID, method, nil)
			} else {
				answer, err = control.Call(ctx, one.ID, method, nil)
			}
			if err != nil || json.Unmarshal(answer, &said) != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			all[one.ID.String()] = said
		})
	}
	asked.Wait()
	return all
}
