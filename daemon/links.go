package daemon

import (
	"maps"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/storage/placement"
)

// linkFigure is measured the way chunks travel: over TLS on the colony's port.
const linkFigure = "net.tls.8"

// links keeps the newest measurement of each link from this node, for placement.
type links struct {
	mu       sync.Mutex
	newest   placement.Links // replaced, never changed
	measured map[honeyant.NodeID]time.Time
}

func (l *links) rates() placement.Links {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.newest
}

// note takes the links from self out of a run. Runs may arrive in any order.
func (l *links) note(self honeyant.NodeID, run *bench.Run) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range run.Results {
		if r.Name != linkFigure || r.Tainted || r.Peer == nil || r.Peer.FromNode != self.String() {
			continue
		}
		to, err := honeyant.ParseNodeID(r.Peer.ToNode)
		if err != nil || run.Began.Before(l.measured[to]) {
			continue
		}
		if l.measured == nil {
			l.newest, l.measured = placement.Links{}, map[honeyant.NodeID]time.Time{}
		}
		l.newest = maps.Clone(l.newest)
		l.newest[to], l.measured[to] = r.Median, run.Began
	}
}
