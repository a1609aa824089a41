package sim_test

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/test/sim"
)

// All machines are told to stop within moments, as when somebody shuts the colony down, just after
// programs have closed files without fsync. That takes no quorum away from anybody who still has
// something to write: all is there afterwards, and it does not take long.
func TestStopAll(t *testing.T) {
	for _, nodes := range []int{1, 2, 3, 4} {
		if testing.Short() && nodes != 3 {
			continue
		}
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			sim.Run(t, sim.Options{Nodes: nodes}, func(c *sim.Cluster) {
				for round := range 2 {
					files := fmt.Sprint("f", round, "-%d-%d")
					stopAll(c, files)
					for _, h := range c.Hosts() {
						c.Start(h.ID)
					}
					c.Settle()
					for _, h := range c.Hosts() {
						for n := range 40 {
							name := fmt.Sprintf(files, h.ID, n)
							got, err := sim.Files{Host: c.Host(h.ID%honeyant.NodeID(nodes) + 1)}.Get(context.Background(), name)
							if err != nil || !bytes.Equal(got, content(h.ID, n)) {
								c.TB.Fatalf("round %d: %s has %d bytes: %v", round, name, len(got), err)
							}
						}
					}
				}
			})
		})
	}
}

func content(id honeyant.NodeID, n int) []byte {
	return bytes.Repeat([]byte{byte(id), byte(n)}, 1+n*int(id)*1000)
}

// stopAll has each machine make files, and stops all.
func stopAll(c *sim.Cluster, files string) {
	var work, stops sync.WaitGroup
	for _, h := range c.Hosts() {
		work.Go(func() {
			for n := range 40 {
				f := sim.Files{Host: h, Unsynced: true}
				if err := f.Create(context.Background(), fmt.Sprintf(files, h.ID, n), content(h.ID, n)); err != nil {
					c.TB.Error(err)
				}
			}
		})
	}
	work.Wait()
	for _, h := range c.Hosts() {
		after := time.Duration(c.Rand.IntN(20)) * time.Millisecond
		stops.Go(func() {
			sim.Sleep(after)
			began := time.Now()
			c.Stop(h.ID)
			if took := time.Since(began); took > 5*time.Second {
				c.TB.Errorf("node %v took %v to stop", h.ID, took)
			}
		})
	}
	stops.Wait()
}
