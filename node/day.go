package node

import (
	"context"
	"encoding/json"
	"os"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/alerts"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/rpc"
)

// methodDay asks a node what its machine did in the last day: alerts.Day as JSON.
const methodDay = cluster.MethodFree + 4

const (
	// dayFile keeps the last day over a restart.
	dayFile = "day.json"
	// dayDeadline bounds the wait for the other machines' answers.
	dayDeadline = 3 * time.Second
	// dayEvery is the sampling interval, and daySaved the interval for saving the samples.
	dayEvery = 10 * time.Second
	daySaved = 10 * time.Minute
)

// monitorDay samples the machine's usage.
func (n *Node) monitorDay(ctx context.Context) {
	var r alerts.Recorder
	if text, err := os.ReadFile(n.marker(dayFile)); err == nil {
		_ = json.Unmarshal(text, &r.Day) // a damaged one is begun anew
	}
	saved := time.Now()
	tick := time.NewTicker(dayEvery)
	defer tick.Stop()
	for {
		if r.Add(time.Now(), n.parts.Facts(n.path)) {
			text, err := json.Marshal(r.Day)
			n.day.Store(&text)
			if err == nil && time.Since(saved) >= daySaved {
				saved = time.Now()
				err = config.WriteFile(n.marker(dayFile), text, 0o600)
			}
			if err != nil {
				n.log.Debug("cannot save today's usage samples", "error", err)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

func (n *Node) serveDay(context.Context, honeyant.NodeID, rpc.Method, []byte) ([]byte, error) {
	if text := n.day.Load(); text != nil {
		return *text, nil
	}
	return []byte("{}"), nil
}

// days returns the last day's usage of each machine that answers, by ID.
func (n *Node) days(ctx context.Context, _ admin.None) (map[string]alerts.Day, error) {
	ctx, cancel := context.WithTimeout(ctx, dayDeadline)
	defer cancel()
	all := map[string]alerts.Day{}
	var mu sync.Mutex // guards all
	var asked sync.WaitGroup
	m := n.agent.Map()
	if m == nil {
		return all, nil
	}
	for _, one := range m.Nodes {
		if one.State == honeyant.NodeRemoved || one.State == honeyant.NodeOut {
			continue
		}
		asked.Go(func() {
			var day alerts.Day
			answer, err := []byte(nil), error(nil)
			if one.ID == n.identity.Self() {
				answer, err = n.serveDay(ctx, one.ID, methodDay, nil)
			} else {
				answer, err = n.calls.control.Call(ctx, one.ID, methodDay, nil)
			}
			if err != nil || json.Unmarshal(answer, &day) != nil { // it is down, or older
				return
			}
			mu.Lock()
			defer mu.Unlock()
			all[one.ID.String()] = day
		})
	}
	asked.Wait()
	return all, nil
}
