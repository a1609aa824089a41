package sim_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/scaletest"
	"github.com/honeyant/honeyant/test/sim"
)

func TestScaleMachines(t *testing.T) {
	const seconds = 15
	sizes := scaletest.Sizes{Unit: "machines", Short: 3, Full: 3, Synthesised: "the network, the disks and the clock"}
	scaletest.Linear(t, sizes, func(t *testing.T, machines int) scaletest.Costs {
		costs := scaletest.Costs{}
		sim.Run(t, sim.Options{Nodes: machines}, func(c *sim.Cluster) {
			w := newWear(c)
			w.save("log", 5000)
			w.log("log", 10)
			var sent atomic.Int64
			for _, from := range c.Hosts() {
				for _, to := range c.Hosts() {
					c.World.Tap(from.ID, to.ID, func(_ rpc.Proto, b []byte) []byte {
						sent.Add(int64(len(b) + packetBytes + recordBytes))
						return b
					})
				}
			}
			during := func(work func()) float64 {
				sent.Store(0)
				work()
				return float64(sent.Load())
			}
			costs[scaletest.Seconds] = scaletest.Processor(func() {
				costs["bytes sent for a log line"] = during(func() { w.log("log", seconds) }) / seconds
				sim.Sleep(seconds * time.Second)
				costs["bytes sent in an idle second"] = during(func() { sim.Sleep(seconds * time.Second) }) / seconds
				// The leader examines itself without the network, which favours a small colony.
				costs["bytes for status, as if all were remote"] = during(func() { status(c) }) * float64(machines) / float64(machines-1)
			})
		})
		return costs
	})
}
