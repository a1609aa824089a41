package daemon

import (
	"context"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
)

// mostMeasuring bounds the work of a poll: in a larger colony only this node measures.
const mostMeasuring = 10

// tripReport measures the round trips between the machines for the dashboard.
type tripReport struct {
	self    honeyant.NodeID
	known   func() *honeyant.Map // this node's newest map
	measure func(ctx context.Context, from honeyant.NodeID, to []honeyant.NodeID) roundTrips
}

// trips returns seconds by the IDs of both ends, each pair once, of the machines that answer.
func (tr tripReport) trips(ctx context.Context, _ api.None) (map[string]map[string]float64, error) {
	up := []honeyant.NodeID{tr.self}
	if m := tr.known(); m != nil {
		for _, one := range m.Nodes {
			if one.State == honeyant.NodeUp && one.ID != tr.self {
				up = append(up, one.ID)
			}
		}
	}
	measuring := up[:len(up)-1]
	if len(up) > mostMeasuring {
		measuring = up[:1]
	}
	all := map[string]map[string]float64{}
	var asked sync.WaitGroup
	for i, from := range measuring {
		seconds := map[string]float64{}
		all[from.String()] = seconds
		asked.Go(func() {
			for to, took := range tr.measure(ctx, from, up[i+1:]) {
				seconds[to.String()] = took.Seconds()
			}
		})
	}
	asked.Wait()
	return all, nil
}
