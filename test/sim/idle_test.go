package sim_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/test/sim"
)

// The leader of an idle colony loses power. A change to a file that another node has cached ends
// within promise 4, and that node sees it.
func TestFailOverFromIdle(t *testing.T) {
	for i := range 3 {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
				lead := c.Leader()
				writer, reader := sim.Files{Host: c.Host(lead.ID%3 + 1)}, sim.Files{Host: c.Host((lead.ID+1)%3 + 1)}
				exchange := func(text string) {
					if err := writer.Put(context.Background(), "f", []byte(text)); err != nil {
						t.Fatal(err)
					}
					if got, err := reader.Get(context.Background(), "f"); err != nil || string(got) != text {
						t.Fatalf("read %q, want %q: %v", got, text, err)
					}
				}
				lead.Volume() // its successor has to wait for this session's leases
				exchange("old")
				sim.Sleep(100 * time.Second) // rest needs format level 2
				var raft, all atomic.Int32
				c.World.Tap(lead.ID, reader.Host.ID, func(p rpc.Proto, b []byte) []byte {
					if all.Add(1); p == rpc.ProtoRaft {
						raft.Add(1)
					}
					return b
				})
				sim.Sleep(10*time.Second + time.Duration(i)*250*time.Millisecond)
				if raft.Load() > 0 || all.Load() > 70 {
					t.Errorf("%d messages to an idle node in 10 s, %d of them from raft", all.Load(), raft.Load())
				}
				began := time.Now()
				c.PowerOff(lead.ID)
				exchange("new")
				took := time.Since(began)
				if t.Logf("fail-over took %v", took); took >= 5*time.Second {
					t.Error("that breaks promise 4")
				}
			})
		})
	}
}
