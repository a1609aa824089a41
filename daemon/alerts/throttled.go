package alerts

import "github.com/honeyant/honeyant"

// stalledDisk is the share of time that all programs wait for the disk from which it counts as
// throttled. That is how spent disk credits look from inside a machine.
const stalledDisk = 0.5

// Throttled lists the machines whose processors or disks were throttled at the last look.
func (w *Watcher) Throttled() (nodes []honeyant.NodeID) {
	if p := w.seen.Load(); p != nil {
		for i := range p.snapshot.Machines {
			if m := &p.snapshot.Machines[i]; m.Facts != nil && (m.Habits.Stolen >= stolenBegin || m.Facts.DiskStall >= stalledDisk) {
				nodes = append(nodes, m.ID)
			}
		}
	}
	return nodes
}
