package sim

// Most tests read through one leader, and would not notice a replica that has gone its own way. So
// every test ends with a comparison of the replicas that still run.

import (
	"time"

	"github.com/honeyant/honeyant/api"
)

// lastLeaderWait is how long a colony gets to elect a leader at the end. Some tests leave it
// without a quorum.
const lastLeaderWait = 10 * time.Second

func (c *Cluster) compareReplicas() {
	for end := time.Now().Add(lastLeaderWait); time.Now().Before(end) && !c.TB.Failed(); Sleep(time.Second) {
		running := 0
		for _, h := range c.Hosts() {
			n := h.Node()
			if n == nil || n.Fault() != nil {
				continue
			}
			running++
			var report api.FsckReport
			if !n.Leads() || h.Command("fsck.compare", nil, &report) != nil {
				continue
			}
			if len(report.Faults) > 0 {
				c.TB.Errorf("the replicas differ at the end: %q", report.Faults)
			}
			return
		}
		if running < 2 {
			return
		}
	}
}
