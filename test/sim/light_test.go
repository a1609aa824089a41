package sim_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/test/sim"
)

// What TCP and TLS add, which the simulated network leaves out. Measured between real daemons.
const (
	packetBytes    = 66 // also that of an acknowledgement
	recordBytes    = 22
	handshakeBytes = 3500 // sent by each end
)

// sentBy returns a function that tells how many bytes a machine has sent so far.
func sentBy(c *sim.Cluster, h *sim.Host) func() int64 {
	var sent atomic.Int64
	for _, other := range c.Hosts() {
		c.World.Tap(h.ID, other.ID, func(_ rpc.Proto, b []byte) []byte {
			sent.Add(int64(len(b)) + packetBytes + recordBytes)
			return b
		})
		c.World.Tap(other.ID, h.ID, func(_ rpc.Proto, b []byte) []byte {
			sent.Add(packetBytes / 2) // the others ride on an answer
			return b
		})
	}
	return func() int64 { return sent.Load() + handshakeBytes*h.Handshakes() }
}

func TestALogLineASecondIsCheapForTheLeader(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 20}, func(c *sim.Cluster) {
		w := newWear(c)
		w.save("log", 5000)
		w.log("log", 20) // until it has its connections to the stores
		lead := c.Leader()
		sent := sentBy(c, lead)
		before := sent()
		w.log("log", 30)
		busy := (sent() - before) / 30
		sim.Sleep(15 * time.Second)
		before = sent()
		sim.Sleep(30 * time.Second)
		idle := (sent() - before) / 30
		if t.Logf("%d bytes a second, and %d when idle", busy, idle); busy > 2*idle || !lead.Node().Leads() {
			t.Error("that is too much")
		}
	})
}

// Nobody asks for the status, and no program uses the sick machine.
func TestUnfitMachineIsNoticedUnderLightUse(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 5}, func(c *sim.Cluster) {
		lead, w := c.Leader(), newWear(c)
		w.at.Host = lead
		for i, with := range sicknesses {
			if with.fault == "disk-full" {
				continue // the map does not show that
			}
			sick := c.Host(honeyant.NodeID(5 - i%3)) // voters too
			state := func() honeyant.NodeState {
				one, _ := lead.Node().Map().Node(sick.ID)
				return one.State
			}
			name := fmt.Sprint("log", i)
			w.save(name, 1) // it stays in the metadata
			w.log(name, 10+c.Rand.IntN(3))
			began := time.Now()
			for with.begin(c, sick); state() == honeyant.NodeUp; w.log(name, 1) {
				if time.Since(began) >= noticed {
					t.Fatalf("%s on %v was not noticed", with.name, sick.ID)
				}
			}
			t.Logf("%s on %v: down after %v", with.name, sick.ID, time.Since(began))
			sick.Disk.Undo()
			c.Heal()
			awaitSafe(c)
		}
	})
}

// Each sync writes a page of 4 KiB. The count includes merging and deleting the lines' chunks.
func TestALogLineASecondIsCheapForTheDisks(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		const lines, rest = 100, 4 * time.Minute
		w := newWear(c)
		w.save("log", 5000)
		sim.Sleep(2 * time.Minute)
		during := func(work func()) (pages int64) {
			for _, sign := range []int64{-1, 1} {
				for _, h := range c.Hosts() {
					pages += sign * (h.Disk.Syncs() + h.Disk.Chunks().Steps()/2) // a write and a sync
				}
				if sign < 0 {
					work()
					sim.Sleep(rest)
				}
			}
			return pages
		}
		pages := during(func() { w.log("log", lines) })
		if s := status(c).Chunks; s.Total > 2 || s.Dead > 0 {
			t.Fatalf("the lines' chunks are still there: %+v", s)
		}
		each := (pages - during(func() {})) * 4096 / lines
		if t.Logf("%d bytes a line", each); each > 40_000 {
			t.Error("that is too much")
		}
	})
}
