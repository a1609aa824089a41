package namespaces_test

import (
	"fmt"
	"sync"
	"testing"
	"time"
)

// TestStopAll: all machines are told to stop in the same moment, as when a provider shuts a rack
// down, just after programs have closed files without fsync. All daemons end soon, and afterwards
// everything is there.
func TestStopAll(t *testing.T) {
	c := newColony(t, plan{mounts: 1})
	for round := range 2 {
		written := make([]*traffic, len(c.machines))
		var programs, stops sync.WaitGroup
		for i, m := range c.machines {
			programs.Go(func() { written[i] = tree(m, fmt.Sprintf("closed%d-%s", round, m.name), 300, 20_000*(i+1)) })
		}
		programs.Wait()
		for _, m := range c.machines {
			stops.Go(func() {
				began := time.Now()
				m.stop()
				took := time.Since(began).Round(10 * time.Millisecond)
				if t.Logf("%s ended after %s", m.name, took); took > 10*time.Second {
					t.Errorf("%s took long to end", m.name)
				}
			})
		}
		stops.Wait()
		for _, m := range c.machines {
			m.launch()
		}
		for i, m := range c.machines {
			m.back()
			written[(i+1)%len(written)].whole(t, m)
		}
	}
}
